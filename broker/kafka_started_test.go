package broker

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"blumfeld/broker/kafkadir"
	"blumfeld/controller/store"
)

// Kafka has run on Blumfeld's directory, and renamed a partition as stray. No command may present that as an empty cluster.
func TestKafkaWasStartedOnOurDirectory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const stray = "orders-0.5f1c-stray"
		for _, ours := range []string{kafkadir.MetadataFolder + "/member", "broker.stamp"} {
			dir, _ := kafkaDirectory(t)
			for _, name := range []string{ours, stray} {
				if err := os.Mkdir(filepath.Join(dir, name), 0o700); err != nil {
					t.Fatal(err)
				}
			}
			err := Run(t.Context(), offlineConfig(t, dir, store.NewMem()))
			if err == nil || !strings.Contains(err.Error(), "*-stray") || strings.Contains(err.Error(), "import") {
				t.Errorf("with %s, Run returned %v; want the stray directories, and no advice to import", ours, err)
			}
			var out strings.Builder
			err = Import(t.Context(), offlineConfig(t, t.TempDir(), store.NewMem()), []string{dir}, &out)
			if err != nil || !strings.Contains(out.String(), stray) {
				t.Errorf("Import returned %v, and must name %s:\n%s", err, stray, &out)
			}
		}
	})
}
