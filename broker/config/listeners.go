package config

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// Listener is an address to listen on or to advertise.
type Listener struct {
	Name     string // in capitals
	Protocol string // PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL
	Host     string // empty for all interfaces; an IPv6 address has no brackets
	Port     int32
}

func (l Listener) String() string {
	host := l.Host
	if strings.Contains(host, ":") {
		host = "[" + host + "]"
	}
	return fmt.Sprintf("%s://%s:%d", l.Name, host, l.Port)
}

// Listeners holds the listeners that a broker opens and the addresses that it
// advertises.
type Listeners struct {
	// Bound are the listeners that the broker opens, without the controller's listeners.
	Bound []Listener
	// Advertised are the addresses for clients, in the order of the configuration.
	// If Host is empty, each client gets the address to which it has connected. In a cluster with several nodes, Host
	// is never empty.
	Advertised []Listener
	// Controller are the listeners of controller.listener.names, in the order of this key.
	Controller []Listener
	// InterBroker is the name of the listener for connections between brokers.
	InterBroker string
}

// securityProtocols returns the security protocols of Kafka.
func securityProtocols() []string { return []string{"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"} }

// Listeners parses the configuration of listeners. It has the rules and errors of
// Kafka's KafkaConfig and SocketServerConfigs, with two differences:
//
//   - A node that is its own controller needs no controller listener.
//   - A listener on 0.0.0.0 needs no advertised address. Like an empty host, 0.0.0.0 means
//     all interfaces, and each client gets the address to which it has connected.
func (v Values) Listeners() (Listeners, error) {
	var ls Listeners
	protocols, err := v.protocolMap()
	if err != nil {
		return ls, err
	}
	if ls.InterBroker, err = v.interBrokerListener(protocols); err != nil {
		return ls, err
	}
	all, err := parseListeners(ListenersKey.Of(v), protocols, true)
	if err != nil {
		return ls, err
	}
	controller := ControllerListenerNames.Of(v)
	forController := func(l Listener) bool { return slices.Contains(controller, l.Name) }
	for _, l := range all {
		if forController(l) {
			ls.Controller = append(ls.Controller, l)
		} else {
			ls.Bound = append(ls.Bound, l)
		}
	}
	slices.SortStableFunc(ls.Controller, func(a, b Listener) int { return slices.Index(controller, a.Name) - slices.Index(controller, b.Name) })
	ls.Advertised = slices.Clone(ls.Bound)
	for i := range ls.Advertised {
		if everyInterface(ls.Advertised[i].Host) {
			ls.Advertised[i].Host = ""
		}
	}
	if advertised, ok := AdvertisedListeners.Lookup(v); ok {
		if ls.Advertised, err = parseListeners(advertised, protocols, false); err != nil {
			return ls, err
		}
		ls.Advertised = slices.DeleteFunc(ls.Advertised, forController)
	}
	if err := v.checkController(ls); err != nil {
		return ls, err
	}
	if err := v.checkListeners(ls, all); err != nil {
		return ls, err
	}
	return ls, v.reachable(ls.Advertised)
}

// everyInterface reports whether a listener with this host listens on all
// interfaces.
func everyInterface(host string) bool { return host == "" || host == "0.0.0.0" || host == "::" }

func (v Values) checkListeners(ls Listeners, all []Listener) error {
	bound := listenerNames(all)
	if v.HasRole("broker") {
		if err := checkAdvertised(listenerNames(ls.Advertised), bound, ls.InterBroker); err != nil {
			return err
		}
	}
	for _, l := range ls.Advertised {
		if l.Host == "0.0.0.0" {
			return requirement("advertised.listeners cannot use the nonroutable meta-address 0.0.0.0. Use a routable IP address.")
		}
	}
	for _, l := range earlyStartListeners.Of(v) {
		if !slices.Contains(bound, l) && !slices.Contains(ControllerListenerNames.Of(v), l) {
			return errorf("early.start.listeners contains listener %s, but this is not contained in listeners or controller.listener.names", l)
		}
	}
	for _, l := range ls.Bound {
		// With port 0 the operating system chooses a port, as in Kafka.
		if l.Port < 0 || l.Port > 65535 {
			return errorf("listener %s: port %d is not between 0 and 65535", l.Name, l.Port)
		}
	}
	return nil
}

// checkAdvertised checks the names of a broker's advertised listeners.
func checkAdvertised(advertised, bound []string, interBroker string) error {
	if len(advertised) == 0 {
		return requirement("There must be at least one broker advertised listener. Perhaps all listeners appear in controller.listener.names?")
	}
	if !slices.Contains(advertised, interBroker) {
		return requirement("inter.broker.listener.name must be a listener name defined in advertised.listeners. " +
			"The valid options based on currently configured listeners are " + strings.Join(advertised, ","))
	}
	for _, name := range advertised {
		if !slices.Contains(bound, name) {
			return requirement("advertised.listeners listener names must be equal to or a subset of the ones defined in listeners. Found " +
				strings.Join(advertised, ",") + ". The valid options based on the current configuration are " + strings.Join(bound, ","))
		}
	}
	return nil
}

func listenerNames(ls []Listener) []string {
	names := make([]string, len(ls))
	for i, l := range ls {
		names[i] = l.Name
	}
	return names
}

// protocolMap returns listener.security.protocol.map. If this key is not set and
// no listener needs TLS or SASL, the controller's listeners are PLAINTEXT.
func (v Values) protocolMap() (map[string]string, error) {
	key := ListenerSecurityProtocolMap.Name()
	protocols := map[string]string{}
	for _, pair := range pairs(ListenerSecurityProtocolMap.Of(v)) {
		i := strings.LastIndexByte(pair, ':')
		if i < 0 {
			// Kafka has no message of its own for this mistake. It shows the text of a Java exception, which is
			// copied here.
			return nil, errorf("Error parsing configuration property '%s': begin 0, end -1, length %d", key, len(pair))
		}
		name, protocol := listenerName(pair[:i]), strings.ToUpper(strings.TrimSpace(pair[i+1:]))
		if name == "" {
			return nil, errorf("The provided listener name is null or empty string")
		}
		if !slices.Contains(securityProtocols(), protocol) {
			return nil, errorf("Invalid security protocol `%s` defined in %s", strings.TrimSpace(pair[i+1:]), key)
		}
		protocols[name] = protocol
	}
	if _, configured := v.given(key); !configured && !v.secured() {
		for _, name := range ControllerListenerNames.Of(v) {
			if _, ok := protocols[listenerName(name)]; !ok {
				protocols[listenerName(name)] = "PLAINTEXT"
			}
		}
	}
	return protocols, nil
}

// secured reports whether a listener has the name of a protocol with TLS or SASL.
func (v Values) secured() bool {
	return slices.ContainsFunc(ListenersKey.Of(v), func(entry string) bool {
		name, _, _ := strings.Cut(entry, "://")
		return listenerName(name) != "PLAINTEXT" && slices.Contains(securityProtocols(), listenerName(name))
	})
}

func (v Values) interBrokerListener(protocols map[string]string) (string, error) {
	name, ok := InterBrokerListenerName.Lookup(v)
	if !ok {
		return SecurityInterBrokerProtocol.Of(v), nil
	}
	if _, both := v.static[SecurityInterBrokerProtocol.Name()]; both {
		return "", errorf("Only one of inter.broker.listener.name and security.inter.broker.protocol should be set.")
	}
	name = listenerName(name)
	if _, ok := protocols[name]; !ok {
		return "", errorf("Listener with name %s defined in inter.broker.listener.name not found in listener.security.protocol.map.", name)
	}
	return name, nil
}

// listenerName returns the normal form of a listener's name.
func listenerName(name string) string { return strings.ToUpper(strings.TrimSpace(name)) }

// parseListeners parses NAME://host:port entries. If distinctPorts is true, two
// listeners can have the same port only if one listener has an IPv4 address and the
// other listener has an IPv6 address.
func parseListeners(entries []string, protocols map[string]string, distinctPorts bool) ([]Listener, error) {
	shown := "[" + strings.Join(entries, ", ") + "]"
	refuse := func(format string, args ...any) error {
		return errorf("Error creating broker listeners from '%s': %s", shown, fmt.Sprintf(format, args...))
	}
	var ls []Listener
	for _, entry := range entries {
		l, ok := parseListener(entry)
		if !ok {
			return nil, refuse("Unable to parse %s to a broker endpoint", entry)
		}
		if l.Protocol, ok = protocols[l.Name]; !ok {
			return nil, refuse("No security protocol defined for listener %s", l.Name)
		}
		for _, other := range ls {
			if other.Name == l.Name {
				return nil, refuse("Each listener must have a different name, listeners: %s", shown)
			}
		}
		ls = append(ls, l)
	}
	if !distinctPorts {
		return ls, nil
	}
	byPort := map[int32][]Listener{}
	for _, l := range ls {
		if l.Port != 0 {
			byPort[l.Port] = append(byPort[l.Port], l)
		}
	}
	for _, l := range ls {
		same := byPort[l.Port]
		if len(same) < 2 {
			continue
		}
		var v4, v6 int
		for _, l := range same {
			if addr, err := netip.ParseAddr(l.Host); err == nil && addr.Is4() {
				v4++
			} else if err == nil {
				v6++
			}
		}
		switch {
		case v4 == 1 && v6 == 1 && len(same) == 2:
		case v4+v6 > 2:
			return nil, refuse("Each listener must have a different port unless exactly one listener has an IPv4 address and the other IPv6 address, listeners: %s, port: %d", shown, l.Port)
		case v4+v6 == 2:
			return nil, refuse("If you have two listeners on the same port then one needs to be IPv4 and the other IPv6, listeners: %s, port: %d", shown, l.Port)
		default:
			return nil, refuse("Each listener must have a different port, listeners: %s", shown)
		}
	}
	return ls, nil
}

func parseListener(entry string) (Listener, bool) {
	name, addr, ok := strings.Cut(entry, "://")
	if !ok || name == "" {
		return Listener{}, false
	}
	i := strings.LastIndexByte(addr, ':')
	if i < 0 {
		return Listener{}, false
	}
	port, err := strconv.ParseInt(addr[i+1:], 10, 32)
	if err != nil || strings.HasPrefix(addr[i+1:], "+") {
		return Listener{}, false
	}
	host := addr[:i]
	if inner, ok := strings.CutPrefix(host, "["); ok {
		if host, ok = strings.CutSuffix(inner, "]"); !ok {
			return Listener{}, false
		}
	}
	if host != "" && !validHost(host) {
		return Listener{}, false
	}
	return Listener{Name: listenerName(name), Host: host, Port: int32(port)}, true
}

// validHost reports whether s can be a host name or an address. Like Kafka, it
// checks only the characters.
func validHost(s string) bool {
	if s == "" {
		return false
	}
	for i := range len(s) {
		c := s[i]
		if !('0' <= c && c <= '9' || 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || strings.IndexByte("-%._:", c) >= 0) {
			return false
		}
	}
	return true
}
