package logstore

import "testing"

// A broker that is stopped while it waits for its cluster has not yet judged the logs whose losses the manifest had.
func TestUnfinishedStartKeepsRebuilt(t *testing.T) {
	for _, killed := range []bool{false, true} {
		mem := stoppedLog(t, 3)
		must(t, mem.Remove("/data/"+manifestFile))
		if killed {
			must(t, mem.Remove("/data/"+cleanShutdownFile))
		}
		must(t, sure(openSummarizing(t, mem)).Close())
		for i, want := range []bool{true, true, false} {
			d, _ := openWhole(t, mem)
			if d.Rebuilt() != want {
				t.Errorf("killed %t: rebuilt is %t, want %t", killed, d.Rebuilt(), want)
			}
			if i == 1 {
				must(t, d.SetListed(nil, true))
			}
			must(t, d.Close())
		}
	}
}
