package console

import (
	"context"
	"strings"

	"blumfeld/admin"
	"blumfeld/internal/kafka/rpc"
	"blumfeld/internal/status/survey"
)

// maxRows is how many topics or groups a page lists.
const maxRows = 200

type topicsPage struct {
	Topics *topicTable
	More   int // how many topics the page does not list
}

// addSample adds the present sizes of all topics to the rates of the console.
func (v *visit) addSample(topics []*topic, disks map[int32][]admin.Disk) {
	sizes := make(map[string]int64, len(topics))
	for _, t := range topics {
		sizes[t.Name] = t.Size()
		for _, p := range t.Partitions {
			if disks[p.Leader] == nil { // the leader does not answer, or the partition has none
				sizes[t.Name] = -1
			}
		}
	}
	v.rates().addTopics(v.now, sizes)
}

// readTopics is the page with all topics. Its parameters are `sort`, the id of a column, and `reverse`.
func readTopics(ctx context.Context, v *visit) (any, error) {
	v.title = "Topics"
	found, err := v.admin.Metadata(ctx, nil)
	if err != nil {
		return nil, err
	}
	v.addSample(found.Topics, v.addSizes(ctx, found.Topics...))
	table := v.topicTable(ctx, found.Topics, v.form.Get("sort"), v.form.Has("reverse"), maxRows)
	return &topicsPage{table, len(found.Topics) - len(table.Rows)}, nil
}

type partitionsPage struct {
	topicPage
	Hour *chart
	Tier *rpc.TierOfTopic
}

// tier returns nil if a topic is not tiered, or if the visitor may not see sizes.
func (v *visit) tier(ctx context.Context, t *topic) *rpc.TierOfTopic {
	if !v.seesSizes() {
		return nil
	}
	return survey.Tier(ctx, v.admin, t)
}

// readPartitions is the page with the partitions of a topic.
func readPartitions(ctx context.Context, v *visit) (any, error) {
	t, err := v.topic(ctx, v.form.Get("name"))
	if err != nil {
		return nil, err
	}
	v.title = t.Name + ", partitions"
	v.addSizes(ctx, t)
	return &partitionsPage{topicPage{t, "partitions"}, v.past(ctx, []*topic{t}).written(t), v.tier(ctx, t)}, nil
}

type findPage struct {
	Query  string
	Topics []string
	Groups []string
	Others []string // topics in whose records the user can search for the text
}

// readFind is the page with all topics and groups whose names contain the parameter `q`.
func readFind(ctx context.Context, v *visit) (any, error) {
	v.title = "Find"
	page := &findPage{Query: strings.TrimSpace(v.form.Get("q"))}
	matches := func(name string) bool { return strings.Contains(strings.ToLower(name), strings.ToLower(page.Query)) }
	found, err := v.admin.Metadata(ctx, nil)
	if err != nil {
		return nil, err
	}
	for _, t := range found.Topics {
		if matches(t.Name) && len(page.Topics) < maxRows {
			page.Topics = append(page.Topics, t.Name)
		}
		if !t.Internal && page.Query != "" && len(page.Others) < maxRows {
			page.Others = append(page.Others, t.Name)
		}
	}
	for _, g := range v.admin.ListGroups(ctx) {
		if matches(g.Name) && len(page.Groups) < maxRows {
			page.Groups = append(page.Groups, g.Name)
		}
	}
	return page, nil
}
