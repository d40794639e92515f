package cli

import (
	"context"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"blumfeld/cli/call"
	"blumfeld/cli/internal/pod"
)

// runBroker runs a broker. In a pod of the Helm chart, package pod decides when it shuts down.
func runBroker(ctx context.Context, c *call.Call, f *flags) error {
	broker := func(ctx context.Context) error { return runNode(ctx, c, f, nil, nil) }
	if c.Getenv(pod.Variable) == "" {
		return broker(ctx)
	}
	json, err := f.logsJSON(c.Env)
	if err != nil {
		return err
	}

	// A kubelet that restarts sends SIGTERM again, which must not end the process during a drain.
	repeated := make(chan os.Signal, 1)
	signal.Notify(repeated, syscall.SIGTERM)
	defer signal.Stop(repeated)
	return pod.Run(ctx, c, newLogger(c.Err, slog.LevelInfo, json), broker)
}

// fillSecretCommand returns the command of the Helm chart's Job. The chart's before-stop script recognizes an image
// that has package pod by the words "Kubernetes Secret" in the help.
func fillSecretCommand(c *call.Call) *cobra.Command {
	return &cobra.Command{
		Use:    "fill-secret CREDENTIALS NAMESPACE NAME KEY…",
		Short:  "generate the missing keys of a Kubernetes Secret",
		Hidden: true,
		Args:   cobra.MinimumNArgs(4),
		RunE: c.Run(func(ctx context.Context, args []string) error {
			return pod.FillSecret(ctx, c, args[0], args[1], args[2], args[3:])
		}),
	}
}
