package namespace

import (
	"fmt"
	"net"
	"os"
	"runtime"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"
)

// Network is a private network. Each host has its own network namespace and one link to the router. The router is the
// namespace of the test process, so the test reaches all hosts.
type Network struct {
	hosts []*os.File // network namespaces
}

// Test stands for the test process in Cut and Heal.
const Test = -1

// Numbers of the network devices. Each namespace has its own numbers; 1 is the loopback device.
const (
	loopback   = 1
	hostLink   = 2
	routerLink = 10 // plus the number of the host
)

// NewNetwork creates a network. The test process must have its own network namespace: see Rerun. The network ends with
// the process.
func NewNetwork(hosts int) (*Network, error) {
	n := new(Network)
	if err := n.setUp(hosts); err != nil {
		return nil, fmt.Errorf("private network: %w", err)
	}
	return n, nil
}

func (n *Network) setUp(hosts int) error {
	if err := linkUp(loopback); err != nil {
		return err
	}
	if err := os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("1"), 0); err != nil {
		return err
	}
	// The system applies its routing rules in the order of their priorities. At first the rule for local addresses has
	// priority 0. It would come before the rules of Cut, and Cut could not drop packets to the test process. So the
	// rule for local addresses gets priority 1000.
	if err := rule(unix.RTM_NEWRULE, 1000, unix.FR_ACT_TO_TBL); err != nil {
		return err
	}
	if err := rule(unix.RTM_DELRULE, 0, unix.FR_ACT_TO_TBL); err != nil {
		return err
	}
	for i := range hosts {
		if err := n.addHost(i); err != nil {
			return fmt.Errorf("host %d: %w", i, err)
		}
	}
	return nil
}

// AddHost creates one more host, and returns its number. No other call may run at the same time.
func (n *Network) AddHost() (int, error) {
	host := len(n.hosts)
	return host, n.addHost(host)
}

// addHost creates a namespace and its link to the router.
func (n *Network) addHost(i int) error {
	err := onThread(func() error {
		if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
			return err
		}
		host, err := os.Open("/proc/thread-self/ns/net")
		if err != nil {
			return err
		}
		n.hosts = append(n.hosts, host)
		return linkUp(loopback)
	})
	if err != nil {
		return err
	}
	peer := slices.Concat(encode(unix.IfInfomsg{Index: hostLink}), attribute(unix.IFLA_IFNAME, []byte("router\x00")),
		attribute(unix.IFLA_NET_NS_FD, encode(uint32(n.hosts[i].Fd()))))
	const vethPeer = 1 // VETH_INFO_PEER
	err = request(unix.RTM_NEWLINK, unix.NLM_F_CREATE|unix.NLM_F_EXCL, unix.IfInfomsg{Index: int32(routerLink + i)},
		attribute(unix.IFLA_IFNAME, []byte("host"+strconv.Itoa(i)+"\x00")),
		attribute(unix.IFLA_LINKINFO, slices.Concat(attribute(unix.IFLA_INFO_KIND, []byte("veth")),
			attribute(unix.IFLA_INFO_DATA, attribute(vethPeer, peer)))))
	if err != nil {
		return err
	}
	if err := addAddress(routerLink+i, routerIP(i)); err != nil {
		return err
	}
	return n.On(i, func() error {
		if err := addAddress(hostLink, hostIP(i)); err != nil {
			return err
		}
		return request(unix.RTM_NEWROUTE, unix.NLM_F_CREATE|unix.NLM_F_EXCL,
			unix.RtMsg{Family: unix.AF_INET, Table: unix.RT_TABLE_MAIN, Protocol: unix.RTPROT_STATIC, Type: unix.RTN_UNICAST},
			attribute(unix.RTA_GATEWAY, routerIP(i)))
	})
}

// Addresses returns the IP address of each host.
func (n *Network) Addresses() []string {
	addresses := make([]string, len(n.hosts))
	for i := range n.hosts {
		addresses[i] = hostIP(i).String()
	}
	return addresses
}

// On calls a function on a thread in the namespace of a host. Processes and sockets that the function creates in its own
// goroutine belong to this host.
func (n *Network) On(host int, f func() error) error {
	return onThread(func() error {
		if err := unix.Setns(int(n.hosts[host].Fd()), unix.CLONE_NEWNET); err != nil {
			return err
		}
		return f()
	})
}

// Cut drops all packets from one host to another. The hosts get no error: their connections stay open, and the packets
// disappear. Packets in the other direction still arrive. The sender must not be Test.
func (n *Network) Cut(from, to int) error {
	return rule(unix.RTM_NEWRULE, 100, unix.FR_ACT_BLACKHOLE, link(from, to)...)
}

// Heal ends a Cut.
func (n *Network) Heal(from, to int) error {
	return rule(unix.RTM_DELRULE, 100, unix.FR_ACT_BLACKHOLE, link(from, to)...)
}

// Block is like Cut, but only for the packets to one port, as with a firewall. So the other host can still open and use connections.
func (n *Network) Block(from, to int, port uint16) error {
	return rule(unix.RTM_NEWRULE, 101, unix.FR_ACT_BLACKHOLE, linkToPort(from, to, port)...)
}

// Unblock ends a Block.
func (n *Network) Unblock(from, to int, port uint16) error {
	return rule(unix.RTM_DELRULE, 101, unix.FR_ACT_BLACKHOLE, linkToPort(from, to, port)...)
}

func linkToPort(from, to int, port uint16) [][]byte {
	return append(link(from, to), attribute(unix.FRA_DPORT_RANGE, encode([2]uint16{port, port})))
}

func link(from, to int) [][]byte {
	destination := routerIP(from) // the sending host uses this address for the test process
	if to != Test {
		destination = hostIP(to)
	}
	return [][]byte{attribute(unix.FRA_SRC, hostIP(from)), attribute(unix.FRA_DST, destination)}
}

func routerIP(host int) net.IP { return net.IP{10, 0, byte(host + 1), 1} }

func hostIP(host int) net.IP { return net.IP{10, 0, byte(host + 1), 2} }

// linkUp turns on a network device.
func linkUp(device int) error {
	return request(unix.RTM_NEWLINK, 0, unix.IfInfomsg{Index: int32(device), Flags: unix.IFF_UP, Change: unix.IFF_UP})
}

// addAddress gives an IP address to a network device and turns the device on.
func addAddress(device int, ip net.IP) error {
	err := request(unix.RTM_NEWADDR, unix.NLM_F_CREATE|unix.NLM_F_EXCL, unix.IfAddrmsg{Family: unix.AF_INET, Prefixlen: 24, Index: uint32(device)},
		attribute(unix.IFA_LOCAL, ip), attribute(unix.IFA_ADDRESS, ip))
	if err != nil {
		return err
	}
	return linkUp(device)
}

// rule adds or deletes a routing rule. If `link` is empty, the rule is for local addresses. Otherwise `link` has the
// addresses of the sender and the receiver.
func rule(kind uint16, priority uint32, action uint8, link ...[]byte) error {
	header := unix.RtMsg{Family: unix.AF_INET, Type: action}
	if link == nil {
		header.Table = unix.RT_TABLE_LOCAL
	} else {
		header.Src_len, header.Dst_len = 32, 32
	}
	flags := uint16(0)
	if kind == unix.RTM_NEWRULE {
		flags = unix.NLM_F_CREATE | unix.NLM_F_EXCL
	}
	return request(kind, flags, header, append(link, attribute(unix.FRA_PRIORITY, encode(priority)))...)
}

// onThread calls a function on a thread that ends afterwards. So no other goroutine gets the namespace of this thread.
func onThread(f func() error) error {
	result := make(chan error)
	go func() {
		runtime.LockOSThread()
		result <- f()
	}()
	return <-result
}
