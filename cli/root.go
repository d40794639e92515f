package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"blumfeld/cli/access"
	"blumfeld/cli/call"
	"blumfeld/cli/cluster"
	"blumfeld/cli/group"
	"blumfeld/cli/kafkatools"
	"blumfeld/cli/records"
	"blumfeld/cli/schemas"
	"blumfeld/cli/terminal"
	"blumfeld/cli/topic"
	"blumfeld/internal/clientmetrics/clientcmd"
	"blumfeld/internal/doctor/doctorcmd"
	"blumfeld/internal/fault/faultcmd"
	"blumfeld/internal/mirror/mirrorcmd"
)

// Run executes the command line of the process and returns the exit code. Under the name of one of Kafka's tools, the program is that tool.
func Run(args []string, stdin *os.File, stdout, stderr io.Writer) int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	// After the first signal, `stop` restores Go's default reaction. So a second signal ends the process immediately.
	context.AfterFunc(ctx, stop)
	cobra.MousetrapHelpText = "" // a double click starts a broker
	execute := kafkatools.Find(os.Args[0])
	if execute == nil {
		execute = Execute
	}
	return execute(ctx, &call.Call{Terminal: terminal.New(stdin, stdout, stderr), Env: os.Environ(), Dial: new(net.Dialer).DialContext}, args)
}

// Execute executes a command line until it is done or ctx ends, and returns the exit code.
func Execute(ctx context.Context, c *call.Call, args []string) int {
	root := newRoot(c, args...)
	root.SetArgs(append([]string{}, args...)) // with nil, cobra would read os.Args
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil {
		return 0
	}
	if err == errLogged {
		return int(call.Failed)
	}
	e, explained := errors.AsType[*call.Error](err)
	switch {
	case !cmd.HasParent() || cmd.GroupID == nodeGroup: // programs rely on one line and the code 1
		e = &call.Error{Code: call.Failed, Err: showInvisible(err)}
	case !explained:
		e = call.Errorf(call.Usage, "%w", err).Try("Usage: %s; see %s --help.", cmd.UseLine(), cmd.CommandPath())
	}
	if word := cmd.Flags().Arg(0); e.Code == call.Usage && hintForWord(cmd, word) != "" {
		e = call.UnknownCommand(cmd, word).Try("Did you mean %s?", hintForWord(cmd, word))
	}
	return c.Report(e)
}

// errLogged ends a node whose log already has the reason.
var errLogged = errors.New("see the log")

// The groups of commands in the help.
const (
	clusterGroup = "cluster"
	nodeGroup    = "node"
)

// clusterCommands returns the commands that talk to a running cluster.
func clusterCommands(c *call.Call) []*cobra.Command {
	var commands []*cobra.Command
	// topics:
	commands = append(commands, topic.Command(c))

	commands = append(commands, records.Commands(c, searchPassword(c))...)
	commands = append(commands, schemas.Command(c))

	// groups:
	commands = append(commands, group.Command(c), clientcmd.Command(c))

	// cluster:
	commands = append(commands, cluster.Command(c), doctorcmd.Command(c), mirrorcmd.Command(c))

	commands = append(commands, faultcmd.Command(c), faultcmd.ResetCommand(c))

	return append(commands, access.Commands(c)...)
}

// onlyStartsBroker reports whether a command line has nothing but the flags of a node and its file of properties.
func onlyStartsBroker(f *flags, args []string) bool {
	for i := 0; i < len(args); i++ {
		name, isFlag := strings.CutPrefix(args[i], "--")
		name, _, hasValue := strings.Cut(name, "=")
		switch flag := f.Lookup(name); {
		case !strings.HasPrefix(args[i], "-") && strings.HasSuffix(args[i], ".properties"):
		case !isFlag || flag == nil:
			return false
		case !hasValue && flag.NoOptDefVal == "":
			i++
		}
	}
	return true
}

// newRoot leaves out the commands if these arguments need none, because they would delay the start of a broker.
func newRoot(c *call.Call, args ...string) *cobra.Command {
	f := newFlags(c.Getenv)
	root := &cobra.Command{
		Use: "blumfeld [server.properties]", Short: "run a broker until SIGINT or SIGTERM", Args: cobra.ArbitraryArgs, Version: versionText(),
		SilenceErrors: true, SilenceUsage: true, SuggestionsMinimumDistance: 2,
		RunE: func(cmd *cobra.Command, args []string) error {
			err := f.takeFile(cmd, args)
			if err == nil {
				err = runBroker(cmd.Context(), c, f)
			}
			if json, _ := f.logsJSON(c.Env); json && err != nil {
				jsonLogger(c.Err, nil).Error("node exiting", "err", showInvisible(err))
				return errLogged
			}
			return err
		},
	}
	root.SetFlagErrorFunc(explainFlag)
	root.SetOut(c.Out)
	root.SetErr(c.Err)
	root.SetVersionTemplate("{{.Version}}\n")
	root.Flags().SortFlags = false
	root.Flags().AddFlagSet(f.FlagSet)
	root.Flags().Bool("version", false, "print the version, commit and matching Apache Kafka version")
	if onlyStartsBroker(f, args) {
		return root
	}
	root.AddGroup(
		&cobra.Group{ID: clusterGroup, Title: "Cluster commands (connect to localhost:9092, -b HOST:PORT or a profile):"},
		&cobra.Group{ID: nodeGroup, Title: "Node commands (pass the same flags that the node runs with):"},
	)
	for _, cmd := range clusterCommands(c) {
		cmd.GroupID = clusterGroup
		root.AddCommand(c.Connects(cmd))
	}
	for _, cmd := range commands() {
		root.AddCommand(cmd.cobra(c, f))
	}
	root.AddCommand(profileCommand(c), versionCommand(c), fillSecretCommand(c))
	usual := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		if cmd == root {
			writeHelp(c.Out, root)
			return
		}
		var help strings.Builder
		cmd.SetOut(&help)
		usual(cmd, args)
		// pflag adds these texts to each switch and each list. The spaces keep the columns.
		io.WriteString(c.Out, strings.NewReplacer("[=true|false]", "             ", " (default [])", "").Replace(help.String()))
	})
	return root
}

func writeHelp(w io.Writer, root *cobra.Command) {
	fmt.Fprintf(w, "Blumfeld, a Kafka broker in one binary.\n\nusage: %-37s %s\n", root.UseLine(), root.Short)
	for _, group := range append(root.Groups(), &cobra.Group{Title: "Other commands:"}) {
		fmt.Fprintf(w, "\n%s\n", group.Title)
		for _, cmd := range root.Commands() {
			if cmd.GroupID != group.ID || cmd.Hidden {
				continue
			}
			line := "blumfeld " + cmd.Use
			if cmd.HasSubCommands() {
				line += " …"
			}
			fmt.Fprintf(w, "  %-38s %s\n", line, strings.ToLower(cmd.Short[:1])+cmd.Short[1:])
		}
	}
	fmt.Fprintf(w, "\nBrokers are configured with Kafka broker properties. Some properties have their own flag:\n\n%s", root.Flags().FlagUsagesWrapped(100))
}
