package schemas

import (
	"context"
	"net/http"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/sr"

	"blumfeld/cli/call"
	"blumfeld/cli/internal/registryclient"
	"blumfeld/schema"
	"blumfeld/schema/registry"
)

func registerCommand(c *call.Call) *cobra.Command {
	var from source
	cmd := &cobra.Command{
		Use: "register SUBJECT FILE", Short: "Register a schema under a subject, unless already registered", Args: cobra.ExactArgs(2),
		Example: `  blumfeld schema register orders-value order.avsc
  blumfeld schema register payments-value payment.proto --reference money.proto=money@1
  echo '"string"' | blumfeld schema register orders-key - --format avro`,
	}
	from.addFlags(cmd)
	return withRegistry(c, cmd, func(ctx context.Context, r *client, args []string) error {
		subject := args[0]
		s, err := from.read(ctx, r, subject, args[1])
		if err != nil {
			return err
		}
		var added sr.SubjectSchema
		err = r.Do(from.params(ctx), http.MethodPost, pathOf(subject)+"/versions", s, &added)
		if err == nil && added.Version == 0 { // older registries answer only with the id
			added, err = r.LookupSchema(from.params(ctx), subject, s)
		}
		if registryclient.CodeOf(err) == registry.InvalidSchema {
			return &call.Error{Code: call.Failed, Err: err, Remedy: from.hint(s)}
		}
		if err != nil {
			return err
		}
		warn(c, s)
		added.Subject, added.Type = subject, s.Type
		return c.Print(summarize(added), func() error {
			c.Printf("The schema is version %d of %s, with ID %d.\n", added.Version, subject, added.ID)
			return nil
		})
	})
}

func checkCommand(c *call.Call) *cobra.Command {
	var from source
	cmd := &cobra.Command{
		Use: "check SUBJECT FILE", Short: "Check a schema's compatibility with a subject; exit with code 1 if incompatible", Args: cobra.ExactArgs(2),
		Example: `  blumfeld schema check orders-value order.avsc`,
	}
	from.addFlags(cmd)
	version := versionFlag(cmd, "check against this version `NUMBER` instead of the versions selected by the compatibility level")
	return withRegistry(c, cmd, func(ctx context.Context, r *client, args []string) error {
		const likeRegister = -2 // for package sr
		subject := args[0]
		number, err := version(likeRegister)
		if err != nil {
			return err
		}
		s, err := from.read(ctx, r, subject, args[1])
		if err != nil {
			return err
		}
		result, err := r.CheckCompatibility(from.params(ctx, sr.Verbose), subject, number, s)
		if err != nil {
			return err
		}
		warn(c, s)
		if _, err := r.SubjectVersions(ctx, subject); registryclient.CodeOf(err) == registry.SubjectNotFound { // a misspelt subject would pass unnoticed
			c.Notef("Subject %s does not exist, so there is nothing to compare with.\n", subject)
		}
		err = c.Print(struct {
			Compatible bool     `json:"compatible"`
			Reasons    []string `json:"reasons"`
		}{result.Is, append([]string{}, result.Messages...)}, func() error {
			if result.Is {
				c.Printf("The schema is compatible with %s.\n", subject)
			}
			for _, reason := range result.Messages {
				c.Printf("%s\n", reason)
			}
			return nil
		})
		if err == nil && !result.Is {
			return call.Errorf(call.Failed, "the schema is not compatible with %s", subject).Try("%s", from.hint(s))
		}
		return err
	})
}

// warn names what a registry accepts although it has no effect. It reads no references, and leaves errors to the registry.
func warn(c *call.Call, s sr.Schema) {
	if parsed, err := schema.Parse(s.Type.String(), s.Schema, nil); err == nil {
		for _, warning := range parsed.Warnings() {
			c.Notef("Warning: %s\n", warning)
		}
	}
}
