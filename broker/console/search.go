package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/admin"
	"blumfeld/broker/search"
	"blumfeld/security/acl"
)

const (
	// maxSearches is how many searches run at the same time. Each of them needs about 3 MiB for each CPU. The next search waits.
	maxSearches = 4
	// A search first shows the newest foundOnPage results. The user can ask for search.MaxLimit results.
	foundOnPage = 100
	// showEvery is how often a running search changes the page.
	showEvery = 100 * time.Millisecond
)

// searchPage is the part of the records page that shows a search.
type searchPage struct {
	Text    string // as the user has written it
	Meaning string
	Run     string // the address of readSearch
}

// searchPage returns nil if the parameter `q` has no text.
func (v *visit) searchPage(t *topic, s selection) *searchPage {
	text := strings.TrimSpace(v.form.Get("q"))
	if text == "" {
		return nil
	}
	_, meaning := parseQuery(text)
	return &searchPage{text, meaning, "search?" + searchAddress(t, s, text, v.form.Get("most"))}
}

// searchAddress returns the parameters of a search.
func searchAddress(t *topic, s selection, text, most string) string {
	parameters := url.Values{"name": {t.Name}, "q": {text}}
	for name, value := range map[string]string{"partition": s.Partition, "from": s.From, "most": most} {
		if value != "" {
			parameters.Set(name, value)
		}
	}
	s.Formats.addTo(parameters)
	return parameters.Encode()
}

// readSearch searches records while the browser shows the results. Its parameters are those of readRecords, and `most`: the maximum number of
// results.
func readSearch(ctx context.Context, v *visit) (any, error) {
	s, err := v.newSearch(ctx)
	return live(func(ctx context.Context, send func(template string, data any) error) error {
		if err == nil {
			s.send = send
			err = s.run(ctx)
		}
		if err != nil {
			send("search-failed", nil) // removes the progress of the search from the page
		}
		return err
	}), nil
}

// searchRun is a running search. Package search has several goroutines, but only one of them at a time uses the searchRun.
type searchRun struct {
	*visit
	topic *topic
	selection
	text   string
	query  search.Query
	marker *search.Marker
	send   func(template string, data any) error

	own     []int32         // the partitions that this broker has
	others  []search.Source // the partitions of other brokers
	missing []int32         // the partitions that no broker can read now

	began, sent time.Time
	shown       []*record // the results on the page, the newest first
	found       []*record // the results that the page does not have yet
	progress    progress
	ended       progress // the final progress of SearchOwn; the progress of SearchOthers is added to it
}

// progress counts the searched records.
type progress struct {
	Done, Total int64 // offsets
	Bytes       int64 // before compression
	Unreadable  int   // damaged batches, which the search has skipped
	Undecoded   int   // values with the id of a schema, which the search could not decode
}

func (v *visit) newSearch(ctx context.Context) (*searchRun, error) {
	if err := v.need(acl.Read, acl.Topic(v.form.Get("name"))); err != nil { // no broker checks the reads of SearchOwn
		return nil, err
	}
	t, err := v.topic(ctx, v.form.Get("name"))
	if err != nil {
		return nil, err
	}
	s := &searchRun{visit: v, topic: t, text: strings.TrimSpace(v.form.Get("q"))}
	if s.selection, err = v.selection(t); err != nil {
		return nil, err
	}
	s.query, _ = parseQuery(s.text)
	s.query.First, s.query.Since = s.from.Offset, s.from.Time
	most, _ := strconv.Atoi(v.form.Get("most"))
	s.query.Limit = min(cmp.Or(max(most, 0), foundOnPage), search.MaxLimit)
	if s.marker, err = search.NewMarker(s.query); err != nil {
		return nil, invalidQuery(s.query, err)
	}
	v.ids = &lookup{visit: v}
	s.query.Schemas = searchSchemas{v.ids, t.Name}
	s.divide(ctx)
	return s, nil
}

// divide decides for each partition whether the search reads the replica of this broker or the leader. It reads the replica only if this is in
// sync and shows all that the leader does. After a restart, even a replica in the ISR has an old high watermark at first.
func (s *searchRun) divide(ctx context.Context) {
	others := s.selection
	others.partitions = nil
	for _, p := range s.partitions {
		current := p.End >= 0 && (s.console.OwnEnd == nil || s.console.OwnEnd(p.Topic, p.ID) >= p.End)
		if slices.Contains(p.ISR, s.nodeID) && current {
			s.own = append(s.own, p.ID)
		} else {
			others.partitions = append(others.partitions, p)
			s.missing = append(s.missing, p.ID)
		}
	}
	if len(others.partitions) == 0 {
		return
	}
	for _, r := range s.readers(ctx, s.topic, others) {
		s.others = append(s.others, remotePartition{r})
		s.missing = slices.DeleteFunc(s.missing, func(id int32) bool { return id == r.ID })
	}
}

// remotePartition is a partition that the search reads from its leader. It implements search.Source.
type remotePartition struct{ *reader }

func (p remotePartition) ID() int32                   { return p.partition.ID }
func (p remotePartition) Offsets() (start, end int64) { return p.from, p.to }

func (p remotePartition) Read(ctx context.Context, offset int64) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, pageTimeout)
	defer cancel()
	for {
		fetched, err := p.fetchBatches(ctx, p.partition, offset, readUncommitted)
		if err == nil {
			return fetched.RecordBatches, nil
		}
		if !errors.Is(err, kerr.OffsetOutOfRange) {
			return nil, err
		}
		// The leader has deleted old records since the search began, so its log now begins at a later offset.
		starts := p.admin.ListOffsets(ctx, []*topic{{Name: p.Topic, Partitions: []*partition{p.partition}}}, admin.Earliest)
		start := starts[p.Place()]
		if start <= offset {
			return nil, err
		}
		offset = start
	}
}

// run searches the partitions and shows the results. It returns an error if the search has failed, or if the browser is gone.
func (s *searchRun) run(ctx context.Context) error {
	end, err := s.beginSearch(ctx)
	if err != nil {
		return err
	}
	defer end()
	defer func() { s.bytesRead += int(s.progress.Bytes) }() // after a large search, the console then calls Reclaim
	s.began = time.Now()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	report := func(u search.Update) {
		s.add(u)
		if time.Since(s.sent) < showEvery {
			return
		}
		if err := s.show(ctx); err != nil {
			stop(err)
		}
	}
	if err = s.console.SearchOwn(ctx, s.topic.Name, s.own, s.query, report); err == nil && len(s.others) > 0 {
		s.ended = s.progress
		err = s.console.SearchOthers(ctx, s.others, s.query, report)
	}
	if cause := context.Cause(ctx); cause != nil {
		return cause
	}
	if err != nil {
		return err
	}
	if err := s.show(ctx); err != nil {
		return err
	}
	return s.send("search-end", s.result())
}

// beginSearch waits until this search may run. The caller must call `end` when the search has ended.
func (s *searchRun) beginSearch(ctx context.Context) (end func(), err error) {
	select {
	case s.console.searching <- struct{}{}:
	default:
		if err := s.send("search-waits", nil); err != nil {
			return nil, err
		}
		select {
		case s.console.searching <- struct{}{}:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return func() { <-s.console.searching }, nil
}

func (s *searchRun) add(u search.Update) {
	for _, r := range u.Records {
		s.found = append(s.found, s.newRecord(r))
	}
	e := s.ended
	s.progress = progress{e.Done + u.Done, e.Total + u.Total, e.Bytes + u.Bytes, e.Unreadable + u.Unreadable, e.Undecoded + u.Undecoded}
}

// searchProgress is the data of a template that changes the page while a search runs.
type searchProgress struct {
	progress
	Found   int
	Changes []change
}

// change inserts results into the page, or deletes one result from it.
type change struct {
	Target  string // selects an element of the page
	Swap    string // where to insert the records: before the target, or at its end; or "delete"
	Records []*record
}

// show sends the new results and the progress to the browser.
func (s *searchRun) show(ctx context.Context) error {
	if err := s.need(acl.Read, acl.Topic(s.topic.Name)); err != nil { // a search can take long
		return err
	}
	s.sent = time.Now()
	s.decode(ctx, s.found)
	changes := s.place()
	return s.send("search-progress", searchProgress{s.progress, len(s.shown), changes})
}

// place moves s.found to s.shown, and drops the oldest results above the limit. It returns the changes that do the same on the page.
func (s *searchRun) place() (changes []change) {
	isNew := make(map[*record]bool, len(s.found))
	for _, r := range s.found {
		isNew[r] = true
	}
	all := slices.Concat(s.shown, s.found)
	slices.SortStableFunc(all, func(a, b *record) int {
		return cmp.Or(b.Time.Compare(a.Time), cmp.Compare(a.Partition, b.Partition), cmp.Compare(b.Offset, a.Offset))
	})
	n := min(len(all), s.query.Limit)
	at := change{Target: "#results", Swap: "beforeend"}
	for _, r := range slices.Backward(all[:n]) {
		if !isNew[r] {
			at = change{Target: "#" + r.Anchor(), Swap: "beforebegin"}
			continue
		}
		if last := len(changes) - 1; last < 0 || changes[last].Target != at.Target {
			changes = append(changes, at)
		}
		last := &changes[len(changes)-1]
		last.Records = append(last.Records, r)
	}
	for _, c := range changes {
		slices.Reverse(c.Records)
	}
	for _, r := range all[n:] {
		if !isNew[r] {
			changes = append(changes, change{Target: "#" + r.Anchor(), Swap: "delete"})
		}
	}
	s.shown, s.found = all[:n], nil
	return changes
}

// searchResult describes a search that has ended.
type searchResult struct {
	progress
	Found   int
	Took    string
	Missing []int32 // partitions that were not searched
	More    string  // the address of the page with more results; empty if there are none
	Most    int     // number of results on that page
}

func (s *searchRun) result() searchResult {
	r := searchResult{progress: s.progress, Found: len(s.shown), Missing: s.missing, Most: search.MaxLimit}
	if took := time.Since(s.began); took < time.Second {
		r.Took = fmt.Sprint(max(took.Milliseconds(), 1), " ms")
	} else {
		r.Took = fmt.Sprintf("%.1f s", took.Seconds())
	}
	if r.Found == s.query.Limit && r.Found < search.MaxLimit {
		r.More = "topic?" + searchAddress(s.topic, s.selection, s.text, strconv.Itoa(search.MaxLimit))
	}
	return r
}
