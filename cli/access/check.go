package access

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"blumfeld/admin"
	"blumfeld/cli/call"
	"blumfeld/security/acl"
)

type checkResult struct {
	Allowed bool     `json:"allowed"`
	Rule    string   `json:"rule"`
	ACL     *rule    `json:"acl"`
	Unless  []string `json:"unless"`
}

func checkACL(c *call.Call) *cobra.Command {
	var host string
	cmd := &cobra.Command{
		Use: "check USER OPERATION RESOURCE", Short: "Say whether a user may do something, and which rule decides", Args: cobra.ExactArgs(3),
		ValidArgsFunction: call.First(completeUsers(c)),
		Long: "Say whether a user may do something, and which rule decides. The exit code is 6 if it is denied.\n\n" +
			"The command applies Kafka's rules to the ACLs, and to super.users and allow.everyone.if.no.acl.found of the first broker. Apache Kafka\n" +
			"tells only whether these two are set. The answer then says where they could reverse it.",
		Example: `  blumfeld acl check alice write topic:orders
  blumfeld acl check billing read group:billing --host 10.0.0.7
  blumfeld acl check alice alter cluster`,
	}
	cmd.RunE = c.RunAdmin(func(ctx context.Context, a *call.Admin, args []string) error {
		r, err := admin.ParseResource(args[2])
		if err != nil {
			return call.Errorf(call.Usage, "%w", err)
		}
		op, err := admin.ParseOperation(args[1], r.Type)
		if err != nil {
			return call.Errorf(call.Usage, "%w", err)
		}
		if op == acl.All {
			return call.Errorf(call.Usage, "no request asks for all operations").Try("Check one of them.")
		}
		if err := checkHost(cmd, host); err != nil {
			return err
		}
		who := acl.Client{Principal: admin.Principal(args[0]), Host: host}
		v, err := a.Check(ctx, who, op, r)
		if err != nil {
			return err
		}
		if err := printVerdict(c, v); err != nil || v.Allowed {
			return err
		}
		return call.Errorf(call.Denied, "%s may not %s %s", who.Principal, admin.Word(op), args[2])
	})
	cmd.Flags().StringVar(&host, "host", "", "the IP `ADDRESS` of the client")
	return cmd
}

func printVerdict(c *call.Call, v admin.Verdict) error {
	shown := checkResult{Allowed: v.Allowed, Rule: v.Rule, Unless: append([]string{}, v.Unless...)}
	if b := v.ACL; b != nil {
		shown.ACL = new(showACL(*b))
		shown.Rule = fmt.Sprintf("the ACL %s %s %s %s from %s", b.Principal, shown.ACL.Permission, shown.ACL.Operation, resourceWord(*b), b.Host)
	}
	return c.Print(shown, func() error {
		c.Printf("%s: %s\n", map[bool]string{true: "Allowed", false: "Denied"}[v.Allowed], shown.Rule)
		for _, condition := range v.Unless {
			c.Printf("  unless %s\n", condition)
		}
		return nil
	})
}
