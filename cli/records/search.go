package records

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/cli/call"
	"blumfeld/cli/internal/topicread"
	"blumfeld/cli/schemas"
	"blumfeld/cli/terminal"
)

// maxResults is the limit of the console.
const maxResults = 1000

// search is one call of the command.
type search struct {
	*call.Call
	topic    *topicread.Topic
	decoder  *schemas.Decoder
	password func() (string, error)
}

func searchCommand(c *call.Call, password func(file string) (string, error)) *cobra.Command {
	var from, passwordFile string
	var partition int32
	var count int
	var decoder schemas.Decoder
	cmd := &cobra.Command{
		Use:   "search TOPIC TEXT",
		Short: "Search a topic by text, regular expression or JSON field",
		Long: "Find the newest records that match a string, a regular expression or a JSON field. The search runs on the broker,\n" +
			"so it requires Blumfeld and access to its console. Exits with code 1 if no record matches.",
		Example: "  blumfeld search orders praha\n" +
			"  blumfeld search orders '/order-\\d+/' --from 2h\n" +
			"  blumfeld search orders 'customer.city = \"Praha\"' --json",
		Args: cobra.ExactArgs(2), ValidArgsFunction: call.First(c.Topics),
	}
	flags := cmd.Flags()
	flags.StringVar(&from, "from", "earliest", "start at this `POSITION`: an offset or a time, as for consume")
	flags.Int32VarP(&partition, "partition", "p", 0, "search only this partition `NUMBER`")
	flags.IntVarP(&count, "count", "n", 100, fmt.Sprintf("print at most `N` records, up to %d", maxResults))
	flags.StringVar(&passwordFile, "password-file", "", "`FILE` containing the console password; by default the password is read from $CONSOLE_PASSWORD")
	decoder.AddFlags(cmd)
	cmd.RunE = c.Run(func(ctx context.Context, args []string) error {
		start, err := parseStart(from, time.Now())
		switch {
		case err != nil:
			return err
		case start.End:
			return call.Errorf(call.Usage, "cannot search from the end of the topic")
		case count < 1 || count > maxResults:
			return call.Errorf(call.Usage, "--count must be between 1 and %d", maxResults)
		case strings.TrimSpace(args[1]) == "":
			return call.Errorf(call.Usage, "the search text is empty").Try("To print all records, use blumfeld consume.")
		}
		query := url.Values{"name": {args[0]}, "q": {args[1]}, "most": {strconv.Itoa(count)}, "from": {fmt.Sprint(start.Offset)}}
		if !start.Time.IsZero() {
			query.Set("from", start.Time.Format(time.RFC3339Nano)) // the broker may be in another time zone
		}
		if err := decoder.Open(c, args[0]); err != nil {
			return err
		}
		client, err := c.Client()
		if err != nil {
			return err
		}
		s := search{c, &topicread.Topic{Client: client, Timeout: c.Timeout, Name: args[0]}, &decoder, func() (string, error) { return password(passwordFile) }}
		if err = client.Ping(ctx); err == nil {
			err = s.topic.Open(ctx, false)
		}
		if err == nil && flags.Changed("partition") {
			query.Set("partition", fmt.Sprint(partition))
			err = s.topic.Check(partition)
		}
		if err != nil {
			return explain(err)
		}
		return s.run(ctx, query, count)
	})
	return cmd
}

func (s search) run(ctx context.Context, query url.Values, count int) error {
	response, err := s.ask(ctx, query)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	found, err := s.await(response.Body)
	if err != nil {
		return cmp.Or(ctx.Err(), err)
	}
	records, err := s.fetch(ctx, found.Records)
	if err != nil {
		return err
	}
	if err := s.print(ctx, records); err != nil {
		return err
	}
	if found.Undecoded > 0 {
		s.Notef("Values with a schema ID that could not be decoded: %d\n", found.Undecoded)
	}
	switch {
	case len(found.Missing) > 0:
		return call.Errorf(call.Unreachable, "the search skipped partitions without a leader: %s", terminal.List(found.Missing)).
			Try("See blumfeld cluster status.")
	case found.Unreadable > 0:
		return fmt.Errorf("the search skipped corrupt batches: %d", found.Unreadable)
	case len(records) == 0:
		return call.Errorf(call.Failed, "no record matches").Try("%s", found.Hint)
	case len(found.Records) == count:
		s.Notef("There may be older matches: see --count.\n")
	}
	return nil
}

// fetch returns the records at these places, in the same order. It leaves out those that were deleted in the meantime.
func (s search) fetch(ctx context.Context, places []place) (records []*kgo.Record, err error) {
	wanted := make(map[place]*kgo.Record)
	for _, at := range places {
		wanted[at] = nil
	}
	var read place // one response often has several of the records
	for _, at := range slices.SortedFunc(maps.Keys(wanted), func(a, b place) int {
		return cmp.Or(cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Offset, b.Offset))
	}) {
		if at.Partition == read.Partition && at.Offset < read.Offset {
			continue
		}
		fetched, next, err := s.topic.Fetch(ctx, at.Partition, at.Offset)
		if err != nil {
			return nil, err
		}
		read = place{at.Partition, next}
		for _, r := range fetched {
			if _, ok := wanted[place{r.Partition, r.Offset}]; ok {
				wanted[place{r.Partition, r.Offset}] = r
			}
		}
	}
	for _, at := range places {
		if r := wanted[at]; r != nil {
			records = append(records, r)
		}
	}
	return records, nil
}

func (s search) print(ctx context.Context, records []*kgo.Record) error {
	if s.AsJSON || len(records) == 0 {
		write := format(ctx, s.Call, s.decoder, nil)
		for _, r := range records {
			var line bytes.Buffer
			if err := write(&line, r); err != nil {
				return err
			}
			if _, err := line.WriteTo(s.Out); err != nil {
				return err
			}
		}
		return nil
	}
	table := s.Table("partition", "offset", "time", "key", "value")
	for _, r := range records {
		key, err := s.decoder.Key(ctx, r)
		if err != nil {
			return err
		}
		value, err := s.decoder.Value(ctx, r)
		if err != nil {
			return err
		}
		table.Row(r.Partition, r.Offset, r.Timestamp.Format(time.RFC3339), cmp.Or(string(key), string(r.Key)), cmp.Or(string(value), string(r.Value)))
	}
	return table.Flush()
}
