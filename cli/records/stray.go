package records

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/admin"
	"blumfeld/cli/call"
	"blumfeld/cli/internal/strayread"
	"blumfeld/cli/schemas"
	"blumfeld/cli/terminal"
	"blumfeld/internal/kafka/rpc"
)

// strayCommand is one call of `cluster strays read`.
type strayCommand struct {
	*call.Call
	reader        strayread.Reader
	layout        formatFlags
	decoder       schemas.Decoder
	to, partition string
}

// StrayCommand returns `cluster strays read`. `find` returns the broker that an operand names.
func StrayCommand(c *call.Call, find func(context.Context, *admin.Client, string) (int32, error)) *cobra.Command {
	s := &strayCommand{Call: c}
	cmd := &cobra.Command{
		Use:   "read BROKER DIRECTORY",
		Short: "Print the records in a stray directory, or copy them to a topic",
		Long: "Print the records in a stray directory, or copy them to a topic with their keys, headers and timestamps.\n" +
			"The directory is not modified. Aborted transactions are skipped. Transactions with no end marker in the directory\nare also skipped unless you pass --open-transactions.",
		Example: "  blumfeld cluster strays read 3 orders-0.5f1c-stray --json\n" +
			"  blumfeld cluster strays read 3 orders-0.5f1c-stray --to orders",
		Args: cobra.ExactArgs(2),
	}
	flags, q := cmd.Flags(), &s.reader.Query
	flags.Int64Var(&q.From, "from", 0, "start at this `OFFSET`")
	flags.Int64Var(&q.Until, "until", math.MaxInt64, "stop before this `OFFSET`")
	flags.Lookup("until").DefValue = "0" // the help shows no default
	flags.BoolVar(&s.reader.WithOpen, "open-transactions", false, "include transactions with no end marker in the directory")
	flags.StringVar(&s.to, "to", "", "append the records to this `TOPIC`")
	flags.StringVarP(&s.partition, "partition", "p", "", "produce to this partition `NUMBER` instead of the original one; auto partitions by key")
	s.layout.add(cmd)
	s.decoder.AddFlags(cmd)
	for _, printing := range []string{"format", "key-separator", "decode"} {
		cmd.MarkFlagsMutuallyExclusive("to", printing)
	}
	cmd.RegisterFlagCompletionFunc("to", c.Topics)
	cmd.RunE = c.RunAdmin(func(ctx context.Context, a *call.Admin, args []string) error {
		pieces, err := s.layout.pieces(cmd, c)
		switch q.Folder = args[1]; {
		case err != nil:
			return err
		case q.From < 0 || q.Until <= q.From:
			return call.Errorf(call.Usage, "--from must be a valid offset, and --until must be greater than --from")
		case s.to == "" && (flags.Changed("to") || flags.Changed("partition")):
			return call.Errorf(call.Usage, "no destination topic specified: use --to TOPIC")
		}
		broker, err := find(ctx, a.Client, args[0])
		if err != nil {
			return err
		}
		s.reader.Ask = func(q rpc.StrayQuery) (rpc.StrayPage, []byte, error) { return s.ask(ctx, a.Client, broker, q) }
		if s.to != "" {
			err = s.write(ctx)
		} else {
			err = s.print(ctx, pieces)
		}
		if err != nil {
			return err
		}
		return s.reportOmissions()
	})
	return cmd
}

func (s *strayCommand) ask(ctx context.Context, a *admin.Client, broker int32, q rpc.StrayQuery) (page rpc.StrayPage, batches []byte, err error) {
	batches, err = rpc.New(rpc.ReadStray, 0, q, nil).Do(func(in kmsg.Request) (out kmsg.Response, err error) {
		err = Retry(ctx, s.Timeout, func(ctx context.Context) (err error) { // this call changes nothing
			out, err = admin.Ask[kmsg.Response](ctx, a, broker, in)
			return err
		})
		return out, err
	}, &page)
	switch {
	case errors.Is(err, rpc.ErrUnsupported), errors.Is(err, kerr.UnsupportedVersion):
		err = call.Errorf(call.Failed, "broker %d cannot read stray directories: it is Apache Kafka or an older Blumfeld version", broker).
			Try("Upgrade the broker, or read the files on its disk with kafka-dump-log.sh.")
	case page.Denied:
		err = fmt.Errorf("reading a stray directory requires Read permission on its topic; if the topic name in the directory name is truncated, it also requires Alter on the cluster: %w", kerr.TopicAuthorizationFailed)
	case page.Missing && strings.HasPrefix(q.Folder, "/") && !strings.Contains(q.Folder, "-stray"):
		err = call.Errorf(call.Failed, "cannot read stray objects in the bucket: only stray directories on disk are supported").
			Try("Download the objects that end in .log, and read them with kafka-dump-log.sh.")
	case page.Missing:
		err = call.Errorf(call.NotFound, "broker %d has no stray directory %q", broker, q.Folder).Try("See blumfeld cluster strays.")
	}
	return page, batches, err
}

func (s *strayCommand) print(ctx context.Context, pieces []piece) error {
	if err := s.decoder.Open(s.Call, ""); err != nil {
		return err
	}
	var line bytes.Buffer
	out, show := bufio.NewWriter(s.Out), format(ctx, s.Call, &s.decoder, pieces)
	err := s.reader.Each(func(r *kgo.Record) error {
		if err := show(&line, r); err != nil {
			return err
		}
		_, err := line.WriteTo(out)
		return err
	})
	flushErr := out.Flush()
	return cmp.Or(err, flushErr)
}

func (s *strayCommand) write(ctx context.Context) error {
	partition, err := parsePartition(s.partition)
	if err != nil {
		return call.Errorf(call.Usage, "%w", err)
	}
	p := Producer{Call: s.Call, Topic: s.to, notesNewTopic: true, refusesMirror: true}
	n, err := p.run(ctx, "offset", func(to *production, ctx context.Context) error {
		return s.reader.Each(func(r *kgo.Record) error {
			if err := ctx.Err(); err != nil {
				return err
			}
			if err := to.openTopic(ctx); err != nil {
				return err
			}
			if r.Topic = s.to; s.partition != "" || len(to.topic.Leaders) == 1 {
				r.Partition = partition
			}
			if err := to.send(ctx, r.Offset, r); err != nil {
				return fmt.Errorf("offset %d: %w", r.Offset, err)
			}
			return nil
		})
	})
	wrote := fmt.Sprintf("Wrote %s to %s.", terminal.Count(n, "record"), s.to)
	if err != nil {
		if n > 0 {
			s.Notef("%s Rerunning the command will duplicate them unless you pass --from.\n", wrote)
		}
		return explainWrite(err, s.to)
	}
	return s.Print(map[string]any{"topic": s.to, "records": n}, func() error {
		s.Printf("%s\n", wrote)
		return nil
	})
}

func (s *strayCommand) reportOmissions() error {
	r := &s.reader
	if r.Aborted > 0 {
		s.Notef("Skipped %s from aborted transactions.\n", terminal.Count(r.Aborted, "record"))
	}
	if r.Open > 0 && !r.WithOpen {
		s.Notef("Skipped %s from transactions with no end marker in the directory. Use --open-transactions to include them.\n", terminal.Count(r.Open, "record"))
	}
	if r.Skipped > 0 {
		return call.Errorf(call.Failed, "%s of the directory cannot be read; the rest was processed", terminal.Bytes(r.Skipped)).
			Try("The data is corrupt, or left over from an interrupted write or compaction. Another broker may have a stray directory with the same offsets.")
	}
	return nil
}
