package cluster

import (
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"blumfeld/cli/call"
	"blumfeld/cli/internal/registryclient"
	"blumfeld/internal/clusterfile"
	"blumfeld/internal/clusterfile/reconcile"
)

func exportCommand(c *call.Call) *cobra.Command {
	var registry string
	cmd := &cobra.Command{
		Use: "export", Short: "Print the cluster as a file for cluster apply",
		Long: "Print the topics, schemas, users, ACLs, quotas and group settings as a file for cluster apply.\n" +
			"The file contains no passwords or records.",
		Example: "  blumfeld cluster export > cluster.yaml",
		Args:    cobra.NoArgs, ValidArgsFunction: cobra.NoFileCompletions,
		RunE: c.Run(func(ctx context.Context, _ []string) error { return export(ctx, c, registry) }),
	}
	registryclient.AddFlag(cmd, &registry)
	return cmd
}

func export(ctx context.Context, c *call.Call, registry string) error {
	cluster, err := connectForFile(c, registry)
	if err != nil {
		return err
	}
	file, gaps, err := reconcile.Export(ctx, cluster)
	if err != nil {
		return err
	}
	gaps = slices.DeleteFunc(gaps, func(gap error) bool { return errors.Is(gap, registryclient.ErrAbsent) })
	printWarnings(c, file.Warnings)

	err = c.Print(file, func() error {
		text, err := file.YAML()
		if err != nil {
			return err
		}
		for _, gap := range gaps {
			c.Printf("%s: %v\n", clusterfile.IncompleteMarker, gap)
		}
		_, err = c.Out.Write(text)
		return err
	})
	if err != nil || len(gaps) == 0 {
		return err
	}

	for _, gap := range gaps {
		c.Notef("warning: %v\n", gap)
	}
	cause := c.Explain(registryclient.Explain(gaps[0], registry != ""))
	return call.Errorf(cause.Code, "the export is incomplete").Try("%s", cause.Remedy)
}
