package config

import "slices"

// AdvertisedControllerListeners returns the addresses of this node's controller listeners. That of the first one is in the list of voters, if
// there is such a list. A listener on all interfaces without an advertised address gets the host in this list, or none.
func (v Values) AdvertisedControllerListeners(ls Listeners) []Listener {
	protocols, _ := v.protocolMap() // Listeners has checked both keys
	advertised, _ := parseListeners(AdvertisedListeners.Of(v), protocols, false)
	var me Voter
	for _, voter := range v.Voters() {
		if voter.NodeID == int32(NodeID.Of(v)) {
			me = voter
		}
	}
	all := slices.Clone(ls.Controller)
	for i := range all {
		l := &all[i]
		if at := slices.IndexFunc(advertised, func(a Listener) bool { return a.Name == l.Name }); at >= 0 {
			*l = advertised[at]
		}
		if i == 0 && me.Host != "" {
			l.Host, l.Port = me.Host, me.Port
		} else if everyInterface(l.Host) {
			l.Host = me.Host
		}
	}
	return all
}
