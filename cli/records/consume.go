package records

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"blumfeld/cli/call"
	"blumfeld/cli/schemas"
)

func consumeCommand(c *call.Call) *cobra.Command {
	consumer := Consumer{Call: c}
	var from, until string
	var layout formatFlags
	var last int64
	var decoder schemas.Decoder
	cmd := &cobra.Command{
		Use:   "consume TOPIC...",
		Short: "Print the records of topics, and wait for more",
		Long: "Print the value of each record as a line, from the oldest record on, and wait for more.\n" +
			"With --json, each line has the whole record. A terminal gets control characters as escapes; a pipe gets the exact bytes.\n" +
			"If the topic has a schema, keys and values are printed as JSON.",
		Example: "  blumfeld consume demo\n" +
			"  blumfeld consume orders --last 5 --exit --json\n" +
			"  blumfeld consume orders refunds --from 14:00 --until 14:05 -f '%t %o %s\\n'\n" +
			"  blumfeld consume orders --group billing --count 100",
		Args: cobra.MinimumNArgs(1), ValidArgsFunction: c.Topics,
	}
	flags := cmd.Flags()
	flags.StringVar(&from, "from", "earliest", "begin at this `POINT`: earliest, latest, an offset, a time like 14:02, or an age like 15m")
	flags.StringVar(&until, "until", "", "exit before this `POINT` of each partition, or at its present end: an offset, a time or an age")
	flags.Int64Var(&last, "last", 0, "begin with the last `N` records of each partition")
	flags.Int32SliceVarP(&consumer.Partitions, "partition", "p", nil, "read only the partitions with these `NUMBERS`")
	flags.Lookup("partition").DefValue = ""
	flags.StringVarP(&consumer.Group, "group", "g", "", "join this `GROUP`, continue at its offsets, and commit the printed records")
	flags.Int64VarP(&consumer.Count, "count", "n", 0, "exit after `N` records")
	flags.BoolVarP(&consumer.ToEnd, "exit", "e", false, "exit at the present end of the topic")
	flags.BoolVar(&consumer.Uncommitted, "uncommitted", false, "also print the records of open and aborted transactions")
	layout.add(cmd)
	decoder.AddFlags(cmd)
	cmd.MarkFlagsMutuallyExclusive("from", "last")
	cmd.MarkFlagsMutuallyExclusive("group", "partition")
	cmd.RegisterFlagCompletionFunc("group", c.Groups)
	cmd.RunE = c.Run(func(ctx context.Context, args []string) (err error) {
		switch {
		case flags.Changed("count") && consumer.Count < 1, flags.Changed("last") && last < 1:
			return call.Errorf(call.Usage, "--count and --last need a number above 0")
		case flags.Changed("group") && consumer.Group == "":
			return call.Errorf(call.Usage, "--group needs a name")
		}
		pieces, err := layout.pieces(cmd, c)
		if err != nil {
			return err
		}
		now := time.Now()
		if consumer.Start, err = parseStart(from, now); err != nil {
			return err
		}
		if flags.Changed("until") {
			if consumer.until, err = parseEnd(until, consumer.Start, now); err != nil {
				return err
			}
			if consumer.ToEnd = true; consumer.until.Time.After(now) {
				c.Notef("The time of --until is in the future. The command exits at the present end.\n")
			}
		}
		if err := decoder.Open(c, args[0]); err != nil {
			return err
		}
		topics := slices.Compact(slices.Sorted(slices.Values(args)))
		consumer.Topic, consumer.others = topics[0], topics[1:]
		consumer.Start.Last, consumer.Format = last, format(ctx, c, &decoder, pieces)
		if err := Reach(ctx, c); err != nil {
			return err
		}
		_, err = consumer.Run(ctx)
		if errors.Is(err, context.Canceled) && !consumer.ToEnd && consumer.Count == 0 { // then Ctrl-C is the only way to end
			return nil
		}
		return explain(err)
	})
	return cmd
}
