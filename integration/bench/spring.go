package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"time"
)

var peakResident = figure{"peak RSS", "MiB", lowerIsBetter}

// springRow runs the same test with @EmbeddedKafka, with and without our jars on the class path.
func springRow() row {
	return row{name: "a test with a Spring context", setup: onSpring, anyJVM: true,
		pairs: 1, overhead: 6 * time.Second, metrics: metrics(duration, peakResident), run: runSpring}
}

// installSpring builds our jars, and the tests for the Spring Boot version that compat/spring/measure uses.
func installSpring(ctx context.Context) error {
	const script = `source compat/report.sh && compat/spring/install "$(listed compat/spring/boots | sed -n 1p)"`
	cmd := exec.CommandContext(ctx, "bash", "-c", script)
	cmd.WaitDelay = 5 * time.Second // after a cancellation, Maven or the compiler can keep the output open
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w\n%s", err, out)
	}
	return nil
}

// embeddedKafka returns a broker without a process.
func embeddedKafka(_ context.Context, work, _ string) (*broker, error) { return onlyProgram("", work) }

func runSpring(ctx context.Context, _ load, b *broker) ([]measured, error) {
	side := map[string]string{blumfeld: "blumfeld", apacheKafka: "kafka"}[b.name]
	cmd := exec.CommandContext(ctx, "compat/spring/measure", side, "cases.ContextTest")
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, err
	}
	var millis, kib float64
	_, err = fmt.Sscan(string(out), &millis, &kib)
	return []measured{duration.is(millis), peakResident.is(kib / 1024)}, err
}
