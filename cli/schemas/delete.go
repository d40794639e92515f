package schemas

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/sr"

	"blumfeld/cli/call"
	"blumfeld/cli/internal/registryclient"
	"blumfeld/cli/terminal"
	"blumfeld/schema/registry"
)

func deleteCommand(c *call.Call) *cobra.Command {
	const all = 0
	cmd := &cobra.Command{
		Use: "delete SUBJECT", Aliases: []string{"rm"}, Short: "Delete a subject or one of its versions", Args: cobra.ExactArgs(1),
		Example: `  blumfeld schema delete orders-value --version 2
  blumfeld schema delete orders-value --permanent --yes`,
	}
	version := versionFlag(cmd, "delete only this version `NUMBER`")
	permanent := cmd.Flags().Bool("permanent", false, "hard-delete the schemas; records that use them can no longer be decoded")
	return withRegistry(c, c.Asks(cmd), func(ctx context.Context, r *client, args []string) error {
		subject := args[0]
		number, err := version(all)
		if err != nil {
			return err
		}
		doomed, err := r.list(ctx, subject, *permanent)
		if err != nil {
			return err
		}
		if doomed = slices.DeleteFunc(doomed, func(v summary) bool { return number != all && v.Version != number }); len(doomed) == 0 {
			return call.Errorf(call.NotFound, "subject %s has no such version", subject).Try("See blumfeld schema list SUBJECT --deleted.")
		}
		what, effect := terminal.Count(len(doomed), "version")+" of "+subject, "Existing records remain readable."
		if *permanent {
			what, effect = what+" permanently", "Records that use these schemas become unreadable, unless another subject has the same schema."
		}
		if err := c.Confirm(ctx, "Delete "+what+"? "+effect, func(out *terminal.Terminal) { printVersions(out, doomed) }); err != nil {
			return err
		}
		remove := func(how sr.DeleteHow) error {
			if number != all {
				return r.DeleteSchema(ctx, subject, number, how)
			}
			_, err := r.DeleteSubject(ctx, subject, how)
			return err
		}
		// A registry deletes permanently only what is deleted already.
		err = remove(sr.SoftDelete)
		if code := registryclient.CodeOf(err); *permanent && (err == nil || code == registry.SubjectSoftDeleted || code == registry.VersionSoftDeleted) {
			if err = remove(sr.HardDelete); err != nil {
				err = fmt.Errorf("soft delete succeeded, but permanent delete failed: %w", r.explain(err))
			}
		}
		if err != nil {
			return err
		}
		for i := range doomed {
			doomed[i].Deleted = true
		}
		return c.Print(doomed, func() error {
			c.Printf("Deleted %s.\n", what)
			return nil
		})
	})
}
