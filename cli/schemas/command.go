package schemas

import (
	"context"
	"net/url"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/sr"

	"blumfeld/cli/call"
	"blumfeld/cli/internal/registryclient"
)

// Command returns the command `schema`.
func Command(c *call.Call) *cobra.Command {
	return call.Family("schema", "List, show, register, check and delete schemas",
		listCommand(c), getCommand(c), registerCommand(c), checkCommand(c), compatibilityCommand(c), modeCommand(c), deleteCommand(c), adoptCommand(c))
}

// withRegistry completes a command whose first operand, if it has one, is a subject.
func withRegistry(c *call.Call, cmd *cobra.Command, run func(ctx context.Context, r *client, args []string) error) *cobra.Command {
	var urls string
	registryclient.AddFlag(cmd, &urls)
	cmd.RunE = c.Run(func(ctx context.Context, args []string) error {
		if len(args) > 0 && (args[0] == "" || args[0] == "." || args[0] == "..") { // these would lead to another path
			return call.Errorf(call.Usage, "invalid subject name %q", args[0]).Try("The subject for a topic's values is TOPIC-value.")
		}
		r, err := newClient(c, urls)
		if err != nil {
			return err
		}
		return r.explain(run(ctx, r, args))
	})
	cmd.ValidArgsFunction = func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveDefault
		}
		return c.Complete(cmd, args, prefix, func(ctx context.Context, _ *kadm.Client) (subjects []string) {
			if r, err := newClient(c, urls); err == nil {
				subjects, _ = r.Subjects(ctx)
			}
			return subjects
		})
	}
	return cmd
}

// versionFlag adds --version. The result returns its value, or `unset`.
func versionFlag(cmd *cobra.Command, usage string) func(unset int) (int, error) {
	version := cmd.Flags().Int32("version", 0, usage)
	return func(unset int) (int, error) {
		if !cmd.Flags().Changed("version") {
			return unset, nil
		}
		if *version < 1 {
			return 0, call.Errorf(call.Usage, "--version must be greater than 0")
		}
		return int(*version), nil
	}
}

func pathOf(subject string) string { return "/subjects/" + url.PathEscape(subject) }

// summary is a version without its text.
type summary struct {
	Subject string `json:"subject,omitempty"`
	Version int    `json:"version,omitempty"`
	ID      int    `json:"id,omitempty"`
	GUID    string `json:"guid,omitempty"`
	Format  string `json:"format"`
	Deleted bool   `json:"deleted,omitempty"`
}

func summarize(s sr.SubjectSchema) summary {
	return summary{Subject: s.Subject, Version: s.Version, ID: s.ID, GUID: s.GUID, Format: formatName(s.Type)}
}

func formatName(t sr.SchemaType) string {
	return map[sr.SchemaType]string{sr.TypeAvro: "avro", sr.TypeProtobuf: "protobuf", sr.TypeJSON: "json"}[t]
}
