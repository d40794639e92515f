package acl

import (
	"iter"
	"net/netip"
	"slices"
)

// Index finds the ACLs of a resource and a principal with a few look-ups, however many ACLs exist. It never changes. The nil Index is empty.
type Index struct {
	patterns map[pattern]map[string][]*entry // by principal
	prefixes [UserType + 1][]int             // the lengths of the prefixes of each resource type, ascending
	ofUser   map[string][]*entry             // by principal
	damaged  *Binding
}

type pattern struct {
	Resource
	prefixed bool
}

type entry struct {
	Binding
	network netip.Prefix // of Host; not valid if Host is no address
}

// NewIndex returns the Index of some ACLs.
func NewIndex(bindings iter.Seq[Binding]) *Index {
	x := &Index{patterns: make(map[pattern]map[string][]*entry), ofUser: make(map[string][]*entry)}
	for _, b := range slices.SortedFunc(bindings, Binding.Compare) { // so that each broker names the same rule
		e := &entry{b, parseNetwork(b.Host)}
		if b.Damaged || b.Validate() != nil {
			x.damaged = &e.Binding
			continue
		}
		p := pattern{b.Resource, b.Pattern == Prefixed}
		if x.patterns[p] == nil {
			x.patterns[p] = make(map[string][]*entry, 1)
		}
		x.patterns[p][b.Principal] = append(x.patterns[p][b.Principal], e)
		x.ofUser[b.Principal] = append(x.ofUser[b.Principal], e)
		if at, found := slices.BinarySearch(x.prefixes[b.Type], len(b.Name)); p.prefixed && !found {
			x.prefixes[b.Type] = slices.Insert(x.prefixes[b.Type], at, len(b.Name))
		}
	}
	return x
}

// parseNetwork reads an address or a CIDR block. Java writes ::1 as 0:0:0:0:0:0:0:1, so the texts cannot be compared.
func parseNetwork(host string) netip.Prefix {
	if ip, err := netip.ParseAddr(host); err == nil {
		ip = ip.Unmap().WithZone("")
		return netip.PrefixFrom(ip, ip.BitLen())
	}
	network, _ := netip.ParsePrefix(host)
	return network
}

// includes reports whether the ACL is for a client at this host.
func (e *entry) includes(host string) bool {
	if e.Host == Wildcard || e.Host == host {
		return true
	}
	ip, _ := netip.ParseAddr(host)
	return e.network.Contains(ip.Unmap().WithZone(""))
}

// covering calls `visit` with the ACLs of each pattern that includes the resource.
func (x *Index) covering(r Resource, visit func(byPrincipal map[string][]*entry)) {
	if x == nil || r.Type < 0 || r.Type > UserType {
		return
	}
	try := func(name string, prefixed bool) {
		if acls := x.patterns[pattern{Resource{r.Type, name}, prefixed}]; acls != nil {
			visit(acls)
		}
	}
	try(r.Name, false)
	for _, n := range x.prefixes[r.Type] {
		if n > len(r.Name) {
			break
		}
		try(r.Name[:n], true)
	}
	try(Wildcard, false)
}
