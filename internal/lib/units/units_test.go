package units

import (
	"strings"
	"testing"
)

func TestResolve(t *testing.T) {
	for key, values := range map[string]map[string]string{ // "": refused
		"retention.ms": {
			"7d": "604800000", " 2 w ": "1209600000", "1h30m": "5400000", "1.5h": "5400000", "010s": "10000", "5ms": "5", "0s": "0", "-1": "-1",
			"9223372036854775807": "9223372036854775807", "6M": "", "1y": "", "1GiB": "", "-1d": "", "1,5h": "", "1h30": "", "1m2d": "", "d": "",
			"0.1ms": "", "1 000s": "", "99999999999999w": "", "1s9223372036854775807ms": "", strings.Repeat("0", 100) + "1s": "",
		},
		"retention.bytes": {
			"1GiB": "1073741824", "1GB": "1000000000", "1.5 kib": "1536", "2Gi": "2147483648", "1.001KB": "1001", "1,000,000": "1000000",
			"1,5GB": "", "0,500GB": "", "1.000,5GB": "", "7d": "", "8EiB": "", "GB": "", "1GB5": "", "-1GB": "",
		},
		"producer_byte_rate":                  {"10MiB": "10485760"},
		"log.cleaner.io.max.bytes.per.second": {"1.5E9": "1.5E9", "1MB": "1000000"},
		"flush.messages":                      {"1m": "1m"},
		"ssl.key.password":                    {" 7d": " 7d"},
	} {
		for value, want := range values {
			if got, err := Resolve(key, value); got != want || (err != nil) != (want == "") {
				t.Errorf("%s=%s: got %q and %v, want %q", key, value, got, err, want)
			}
		}
	}
}

func TestShort(t *testing.T) {
	for entry, want := range map[string]string{
		"retention.ms=604800000": "7d", "retention.ms=5400000": "90m", "retention.ms=1001": "", "retention.ms=-1": "", "retention.ms=0": "",
		"segment.bytes=1073741824": "1GiB", "segment.bytes=2000000": "2MB", "max.message.bytes=1048588": "", "flush.messages=1000": "",
	} {
		key, value, _ := strings.Cut(entry, "=")
		if got := Short(key, value); got != want {
			t.Errorf("%s: got %q, want %q", entry, got, want)
		}
	}
}
