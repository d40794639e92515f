package group

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/admin/jsonl"
	"blumfeld/cli/call"
	"blumfeld/cli/internal/redrive"
	"blumfeld/cli/schemas"
	"blumfeld/cli/terminal"
)

type letterListing struct {
	c *call.Call
	letterSelection
	limit   int
	decoder schemas.Decoder
}

// deadLetter is a line of the JSON output.
type deadLetter struct {
	redrive.Position
	Time       time.Time          `json:"time"`
	Deliveries terminal.Number    `json:"deliveries"`
	Reason     string             `json:"reason"`
	Obstacles  []redrive.Obstacle `json:"obstacles"`
	Letter     redrive.Position   `json:"dead_letter"`
	Record     json.RawMessage    `json:"record"` // in the format of consume --json, or null
}

func deadLettersCommand(c *call.Call) *cobra.Command {
	o := &letterListing{c: c}
	cmd := &cobra.Command{
		Use:   "dead-letters GROUP [TOPIC:PARTITION:OFFSET...]",
		Short: "Show the records that a share group gave up on",
		Long: "Show the newest dead letters of a share group, sorted by the position of the record that failed.\n" +
			"OBSTACLES are the reasons why blumfeld group redrive would skip a record. The table shortens keys\n" +
			"and values. With --json, each line is one dead letter with its complete record.",
		Example: `  blumfeld group dead-letters packers
  blumfeld group dead-letters packers --key customer-7 --since 2h
  blumfeld group dead-letters packers orders:0:17 --json`,
		Args:              cobra.MinimumNArgs(1),
		ValidArgsFunction: call.First(c.Groups),
		RunE:              c.RunAdmin(o.run),
	}
	o.addFlags(c, cmd)
	o.decoder.AddFlags(cmd)
	cmd.Flags().IntVarP(&o.limit, "limit", "n", 100, "show at most `N` dead letters; 0 shows all")
	return cmd
}

func (o *letterListing) run(ctx context.Context, a *call.Admin, args []string) error {
	if o.limit < 0 {
		return call.Errorf(call.Usage, "--limit must not be negative")
	}
	if err := o.parse(args[1:]); err != nil {
		return err
	}
	if err := o.decoder.Open(o.c, ""); err != nil {
		return err
	}
	g, err := openLetterGroup(ctx, o.c, a, args[0])
	if err != nil {
		return err
	}
	letters, err := o.scan(ctx, g)
	if err != nil {
		return err
	}
	if o.wantedKey() == nil { // older letters would only lengthen the read of the source logs
		letters = o.newest(letters)
	}
	letters, unreadable := g.letters.Inspect(ctx, letters, g, o.wantedKey())
	letters = o.newest(letters)

	if o.c.AsJSON {
		err = g.letters.Load(ctx, letters, func(l *redrive.Letter, r *kgo.Record) error {
			return o.printJSON(ctx, l, r)
		})
	} else if len(letters) > 0 {
		err = o.printTable(ctx, g, letters)
	} else {
		o.c.Notef("No dead letters found.\n")
	}
	if err == nil && unreadable != nil {
		return fmt.Errorf("the result is incomplete: %w", unreadable)
	}
	return err
}

func (o *letterListing) newest(letters []*redrive.Letter) []*redrive.Letter {
	if o.limit == 0 || len(letters) <= o.limit {
		return letters
	}
	o.c.Notef("Showing the newest %d of %d dead letters. Use --limit 0 for all.\n", o.limit, len(letters))
	return redrive.Newest(letters, o.limit)
}

// decode returns the key and the value as JSON, or nil for one without a schema.
func (o *letterListing) decode(ctx context.Context, r *kgo.Record) (key, value []byte, err error) {
	if key, err = o.decoder.Key(ctx, r); err != nil {
		return nil, nil, err
	}
	value, err = o.decoder.Value(ctx, r)
	return key, value, err
}

func (o *letterListing) printJSON(ctx context.Context, l *redrive.Letter, r *kgo.Record) error {
	line := deadLetter{
		Position:   l.Source,
		Time:       l.Time.UTC(),
		Deliveries: terminal.Number(l.Deliveries),
		Reason:     l.Reason,
		Obstacles:  append([]redrive.Obstacle{}, l.Obstacles...),
		Letter:     l.At,
	}
	if r != nil {
		key, value, err := o.decode(ctx, r)
		if err != nil {
			return err
		}
		var record bytes.Buffer
		jsonl.WriteDecoded(&record, jsonl.Of(r), key, value)
		line.Record = record.Bytes()
	}
	return o.c.JSON(line)
}

func (o *letterListing) printTable(ctx context.Context, g *letterGroup, letters []*redrive.Letter) error {
	table := o.c.Table("position", "time", "deliveries", "reason", "obstacles", "key", "value")
	err := g.letters.Load(ctx, letters, func(l *redrive.Letter, r *kgo.Record) error {
		r = cmp.Or(r, new(kgo.Record))
		key, value, err := o.decode(ctx, r)
		if err != nil {
			return err
		}
		table.Row(l.Source, l.Time.Local().Format(time.DateTime), terminal.Number(l.Deliveries), shortReason(l.Reason),
			terminal.List(l.Obstacles), preview(key, r.Key), preview(value, r.Value))
		return nil
	})
	if err != nil {
		return err
	}
	if err := table.Flush(); err != nil {
		return err
	}
	obstacles, _ := countObstacles(letters)
	for _, obstacle := range obstacles {
		o.c.Notef("%s: %s.\n", obstacle, explainObstacle(obstacle))
	}
	return nil
}

// shortReason abbreviates the messages that Kafka defines.
func shortReason(message string) string {
	switch message {
	case "Offset rejected by client.":
		return "rejected"
	case "Offset delivery count exceeded the threshold.":
		return "delivery-limit"
	}
	return message
}

func preview(decoded, raw []byte) string {
	const width = 40
	if decoded != nil {
		raw = decoded
	}
	text := fmt.Sprintf("%.*s", width, raw)
	if len(text) < len(raw) {
		return text + "…"
	}
	return text
}

// explainObstacle returns the meaning of a status.
func explainObstacle(o redrive.Obstacle) string {
	return map[redrive.Obstacle]string{
		redrive.Resent:      "an earlier redrive has sent the record",
		redrive.Superseded:  "the topic is compacted, and the record would replace a newer value or a deletion",
		redrive.CopyOnly:    "the original is gone; the dead letter has an unverifiable copy without headers",
		redrive.Unverified:  "the dead letter has no copy, and the record at its offset may not be the one that failed",
		redrive.Gone:        "the original is gone, and the dead letter has no copy",
		redrive.Uncommitted: "the record's transaction was aborted, or an open transaction hides its outcome",
		redrive.Foreign:     "the group does not consume this partition, or you may not describe its topic",
		redrive.Unknown:     "the source partition could not be read",
	}[o]
}

// countObstacles returns the obstacles of the letters in sorted order, and the number of letters with each.
func countObstacles(letters []*redrive.Letter) ([]redrive.Obstacle, map[redrive.Obstacle]int) {
	counts := make(map[redrive.Obstacle]int)
	for _, l := range letters {
		for _, o := range l.Obstacles {
			counts[o]++
		}
	}
	return slices.Sorted(maps.Keys(counts)), counts
}
