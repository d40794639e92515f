package group

import (
	"fmt"
	"slices"
	"strings"

	"blumfeld/cli/terminal"
	"blumfeld/internal/queue/queuestatus"
)

func (d *description) queueSettings() string {
	settings := strings.Join(d.queueConfig.SettingList(), " ")
	if d.queueConfig.Hidden() {
		settings = "hidden without DescribeConfigs permission on the group"
	}
	if d.Queue == nil {
		return settings + " (no effect, because this is not a share group)"
	}
	return settings
}

// printQueue prints the status of a share group with queue settings.
func (d *description) printQueue(out *terminal.Terminal) error {
	if d.Queue == nil || len(d.Queue.Partitions) == 0 {
		return nil
	}
	out.Printf("\nQueue:\n")
	table := out.Table("topic", "partition", "ready", "in-flight", "waiting", "blocked", "backlog", "window")
	for _, p := range d.Queue.Partitions {
		if p.Assessment == nil {
			table.Row(p.Topic, p.Partition, "", "", "", "", "", p.Availability.Text())
			continue
		}
		window := fmt.Sprint(p.Window)
		if p.WindowFull {
			window += " (full)"
		}
		table.Row(p.Topic, p.Partition, p.Ready, p.InFlight, p.Waiting, p.Blocked, p.Backlog, window)
	}
	if err := table.Flush(); err != nil {
		return err
	}
	for _, sentence := range slices.Concat(d.Queue.Notes(), d.Queue.Warnings()) {
		out.Printf("%s\n", sentence)
	}
	return printBlockers(out, d.Queue.Blockers)
}

func printBlockers(out *terminal.Terminal, blockers []queuestatus.Blocker) error {
	if len(blockers) == 0 {
		return nil
	}
	out.Printf("\nRecords that block their keys:\n")
	table := out.Table("topic", "partition", "offset", "blocks", "state", "deliveries", "age",
		"ready-in", "member", "key")
	for _, b := range blockers {
		key := ""
		if b.Key != nil {
			key = b.Key.String()
		}
		table.Row(b.Topic, b.Partition, b.Offset, b.Blocked, b.State, b.Deliveries, b.Age(), b.Wait(), b.Member, key)
	}
	return table.Flush()
}
