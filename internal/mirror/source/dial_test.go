package source

import (
	"errors"
	"net/netip"
	"strings"
	"testing"
)

func TestForbiddenAddresses(t *testing.T) {
	for ip := range strings.FieldsSeq(`169.254.169.254 169.254.170.2 ::ffff:169.254.169.254 64:ff9b::a9fe:a9fe fe80::1 ::1%x.example.com
		fd00:ec2::254 fd00:ec2::23 fd20:ce::254 100.100.100.200 ::ffff:100.100.100.200 168.63.129.16 0.0.0.0 :: 224.0.0.1`) {
		for _, allowed := range [][]string{nil, {"*", ip, "kafka"}} {
			if err := permit(allowed, "kafka", "80", netip.MustParseAddr(ip)); !errors.Is(err, ErrNotAllowed) {
				t.Errorf("%s with the list %q: %v", ip, allowed, err)
			}
		}
	}
}

func TestAllowedHosts(t *testing.T) {
	for _, c := range []struct {
		list, host, ip string // no ip: before the lookup
		want           bool
	}{
		{"", "localhost", "127.0.0.1", true},
		{"*", "kafka", "10.0.0.1", true},
		{"*:9093", "kafka", "10.0.0.1", false},
		{"other Kafka:9092", "kafka.", "10.0.0.1", true},
		{"kafka:9093", "kafka", "10.0.0.1", false},
		{"kafka", "other", "", false},
		{"*.example.com", "b1.kafka.example.com", "10.0.0.1", true},
		{"*.example.com", "badexample.com", "10.0.0.1", false},
		{"10.0.*", "10.0.example.com", "192.0.2.1", false},
		{"10.0.0.0/8", "kafka", "", true},
		{"10.0.0.0/8", "kafka", "::ffff:10.1.2.3", true},
		{"10.0.0.0/8", "kafka", "127.0.0.1", false},
		{"10.0.0.1:9092", "kafka", "10.0.0.1", true},
		{"[2001:db8::1]:9092", "2001:db8::1", "2001:db8::1", true},
		{"2001:db8::/32", "kafka", "2001:db8::1", true},
		{"2001:db8::1", "kafka", "2001:db8::2", false},
	} {
		ip, _ := netip.ParseAddr(c.ip)
		if err := permit(strings.Fields(c.list), c.host, "9092", ip); (err == nil) != c.want {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
