package schemas

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/sr"

	"blumfeld/cli/call"
	"blumfeld/cli/internal/registryclient"
	"blumfeld/cli/terminal"
	"blumfeld/schema/registry"
)

// setting is the compatibility or the mode.
type setting struct {
	name   string // of the command, and of the field in PUT
	route  string
	field  string // in the response to GET
	values []string

	global, unset, force bool
}

func compatibilityCommand(c *call.Call) *cobra.Command {
	s := &setting{name: "compatibility", route: "/config", field: "compatibilityLevel",
		values: []string{"BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE", "NONE"}}
	return s.command(c, c.Asks(&cobra.Command{
		Use: "compatibility SUBJECT [LEVEL]", Short: "Show or set a subject's compatibility level",
		Example: `  blumfeld schema compatibility orders-value
  blumfeld schema compatibility orders-value full
  blumfeld schema compatibility --global backward_transitive`,
	}))
}

func modeCommand(c *call.Call) *cobra.Command {
	s := &setting{name: "mode", route: "/mode", field: "mode", values: []string{"READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT"}}
	cmd := &cobra.Command{
		Use: "mode SUBJECT [MODE]", Short: "Show or set a subject's mode, which controls whether it accepts changes",
		Example: `  blumfeld schema mode orders-value readonly
  blumfeld schema mode orders-value --unset`,
	}
	cmd.Flags().BoolVar(&s.force, "force", false, "switch to IMPORT mode even if schemas exist")
	return s.command(c, cmd)
}

func (s *setting) command(c *call.Call, cmd *cobra.Command) *cobra.Command {
	cmd.Long, cmd.Args = cmd.Short+".\nValid values: "+strings.Join(s.values, ", ")+".", cobra.MaximumNArgs(2)
	cmd.Flags().BoolVar(&s.global, "global", false, "select the global default instead of a SUBJECT")
	cmd.Flags().BoolVar(&s.unset, "unset", false, "revert to the default")
	subjects := withRegistry(c, cmd, s.run).ValidArgsFunction
	cmd.ValidArgsFunction = func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
		if len(args) == 0 && !s.global {
			return subjects(cmd, args, prefix)
		}
		return s.values, cobra.ShellCompDirectiveNoFileComp
	}
	return cmd
}

func (s *setting) parse(args []string) (subject, value string, err error) {
	if s.global {
		args = append([]string{""}, args...)
	}
	switch {
	case len(args) == 0 || len(args) > 2:
		return "", "", call.Errorf(call.Usage, "specify either a subject or --global")
	case len(args) == 1:
		return args[0], "", nil
	case s.unset:
		return "", "", call.Errorf(call.Usage, "the %s cannot be both set and unset", s.name)
	}
	if value = strings.ToUpper(strings.ReplaceAll(args[1], "-", "_")); !slices.Contains(s.values, value) {
		return "", "", call.Errorf(call.Usage, "%q is not a valid %s", args[1], s.name).Try("Use one of %s.", strings.Join(s.values, ", "))
	}
	return args[0], value, nil
}

func (s *setting) run(ctx context.Context, r *client, args []string) error {
	subject, value, err := s.parse(args)
	if err != nil {
		return err
	}
	path := strings.TrimSuffix(s.route+"/"+url.PathEscape(subject), "/")
	if s.unset {
		err = s.remove(ctx, r, path)
	} else if value != "" {
		err = s.set(ctx, r, path, value)
	}
	if err != nil {
		return err
	}
	var now map[string]any
	if err := r.Do(sr.WithParams(ctx, sr.DefaultToGlobal), http.MethodGet, path, nil, &now); err != nil {
		if value == "" {
			return err
		}
		now = map[string]any{s.field: value} // the right to change does not include the right to read
	}
	if !registry.IsScope(subject) { // a misspelt subject would pass unnoticed
		if _, err := r.SubjectVersions(ctx, subject); registryclient.CodeOf(err) == registry.SubjectNotFound {
			r.call.Notef("Subject %s has no schema yet.\n", subject)
		}
	}
	effective, _ := now[s.field].(string)
	if value != "" && value != effective {
		r.call.Notef("%s is stored, but is not in effect. See blumfeld schema %s --global.\n", value, s.name)
	}
	return r.call.Print(map[string]string{"subject": subject, s.name: effective}, func() error {
		r.call.Printf("The %s of %s is %s.\n", s.name, cmp.Or(subject, "the registry"), effective)
		return nil
	})
}

func (s *setting) set(ctx context.Context, r *client, path, value string) error {
	if s.force {
		ctx = sr.WithParams(ctx, sr.Force)
	}
	err := r.Do(ctx, http.MethodPut, path, map[string]string{s.name: value}, new(any))
	if registryclient.CodeOf(err) == registry.NotPermitted {
		return call.Errorf(call.Failed, "%v", err).Try("See blumfeld schema mode --help.")
	}
	return err
}

// remove asks if more would go than the setting: a registry deletes a config only as a whole.
func (s *setting) remove(ctx context.Context, r *client, path string) error {
	var own map[string]any
	err := r.Do(ctx, http.MethodGet, path, nil, &own)
	if code := registryclient.CodeOf(err); code == registry.ConfigNotFound || code == registry.ModeNotFound || code == registry.SubjectNotFound {
		return nil
	}
	if delete(own, s.field); err == nil && len(own) > 0 && s.route == "/config" {
		err = r.call.Confirm(ctx, "Unset these too?", func(out *terminal.Terminal) {
			out.Printf("Unsetting the %s also unsets %s.\n", s.name, strings.Join(slices.Sorted(maps.Keys(own)), ", "))
		})
	}
	if err != nil {
		return err
	}
	return r.Do(ctx, http.MethodDelete, path, nil, new(any))
}
