package admin

import (
	"fmt"
	"testing"
	"time"
)

func TestParsePoint(t *testing.T) {
	now := time.Date(2026, 1, 31, 14, 2, 3, 0, time.UTC)
	for text, want := range map[string]string{
		"":                     "0001-01-01 00:00:00",
		"1200":                 "offset 1200",
		"1,569":                "offset 1569",
		"18,402,113":           "offset 18402113",
		"1,5":                  "error",
		"0,500":                "error",
		",569":                 "error",
		"1569,000":             "error",
		"1,569,":               "error",
		"1,-56":                "error",
		"-1,569":               "error",
		"0":                    "offset 0",
		"15m":                  "2026-01-31 13:47:03",
		"13:05":                "2026-01-31 13:05:00",
		"13:05:06":             "2026-01-31 13:05:06",
		"2026-01-02":           "2026-01-02 00:00:00",
		"2026-01-02 03:04":     "2026-01-02 03:04:00",
		"2026-01-02T03:04:05Z": "2026-01-02 03:04:05",
		"-5":                   "error",
		"-5m":                  "error",
		"yesterday":            "2026-01-30 00:00:00",
		"Today":                "2026-01-31 00:00:00",
		"7d":                   "2026-01-24 14:02:03",
		"0d":                   "error",
		"99999999d":            "error",
		"earliest":             "offset 0",
		"latest":               "0001-01-01 00:00:00",
		"0001-01-01":           "error", // not the zero value, which is the end
		"noon":                 "error",
	} {
		from, err := ParsePoint(text, now)
		got := from.Time.Format(time.DateTime)
		if from.IsOffset {
			got = fmt.Sprint("offset ", from.Offset)
		}
		if err != nil {
			got = "error"
		}
		if got != want {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
}

func TestPointsWithUnitsAndZones(t *testing.T) {
	now := time.Date(2026, 1, 31, 14, 0, 0, 0, time.FixedZone("CET", 3600))
	for text, ago := range map[string]time.Duration{ // 0: refused
		"1w": 168 * time.Hour, "1d12h": 36 * time.Hour, "99999w": 0,
		"2026-01-31 12:00:00.000 CET": 2 * time.Hour, "2026-01-31 12:00:00 UTC": time.Hour, "2026-01-31 12:00:00 PST": 0,
	} {
		if p, err := ParsePoint(text, now); (err != nil) != (ago == 0) || err == nil && now.Sub(p.Time) != ago {
			t.Errorf("%s: got %v and %v, want %v ago", text, p.Time, err, ago)
		}
	}
}
