package console

import (
	"slices"
	"sync"
	"time"
)

const (
	// liveTime is how far the charts at the top of the overview go back.
	liveTime = 5 * time.Minute
	// sampleGap is the shortest time between two samples. Therefore, many open pages need no more memory than one page.
	sampleGap = time.Second
	// maxSampleGap is the longest time between two samples that give a rate. An average over a longer time is not the present rate. The
	// limit is above a minute, because browsers let a hidden page repeat its request only once a minute.
	maxSampleGap = 3 * time.Minute
)

// rates turns samples into rates. Each request for the overview or the list of topics adds a sample, and an open page repeats its request every
// few seconds. While no page is open, the console takes no samples, so it needs no CPU time.
//
// liveTime, sampleGap and the number of topics limit the memory.
type rates struct {
	consumed func() int64 // see Options

	mu     sync.Mutex
	last   time.Time         // time of the last sample of all topics; zero: none
	topics map[string]*meter // the size of each topic
	read   meter             // the rate of `consumed`
	live   []sample          // the oldest first
}

// maxRateVisitors is how many visitors have rates at the same time.
const maxRateVisitors = 16

// ratesByVisitor keeps the samples of visitors apart, because each sample has the topics and groups that its visitor may see.
type ratesByVisitor struct {
	consumed func() int64 // see Options

	mu     sync.Mutex
	recent []visitorRates // the most recently used last
}

type visitorRates struct {
	principal, host string // ACLs depend on both
	*rates
}

// of returns the rates of a visitor. If brokers do not tell visitors apart, all share them.
func (all *ratesByVisitor) of(who Visitor) *rates {
	var own visitorRates
	if who.DialOther != nil {
		own.principal, own.host = who.Principal, who.Host
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	if i := slices.IndexFunc(all.recent, func(r visitorRates) bool { return r.principal == own.principal && r.host == own.host }); i >= 0 {
		own = all.recent[i]
		all.recent = slices.Delete(all.recent, i, i+1)
	} else {
		own.rates = &rates{consumed: all.consumed}
	}
	if len(all.recent) == maxRateVisitors {
		all.recent = slices.Delete(all.recent, 0, 1)
	}
	all.recent = append(all.recent, own)
	return own.rates
}

func (v *visit) rates() *rates { return v.console.rates.of(v.Visitor) }

// sample has the figures at the top of the overview.
type sample struct {
	at            time.Time
	written, read int64 // bytes per second; -1: unknown
	lag, size     int64
}

// meter turns a growing number into a rate.
type meter struct {
	at    time.Time // of the last sample; zero: none
	total int64
	rate  int64 // per second, between the last two samples; -1: unknown
}

func (m *meter) add(now time.Time, total int64) {
	passed := now.Sub(m.at)
	switch {
	case passed < sampleGap:
		return
	case passed > maxSampleGap:
		m.rate = -1
	case total >= m.total:
		m.rate = int64(float64(total-m.total) / passed.Seconds())
	default:
		// The broker has deleted old records. So the total does not show how much was written, and the meter keeps its last rate.
	}
	m.at, m.total = now, total
}

// addTopics adds a sample: the sizes of all topics in bytes. -1 stands for an unknown size.
func (r *rates) addTopics(now time.Time, sizes map[string]int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	topics := make(map[string]*meter, len(sizes)) // a new map, so deleted topics are forgotten
	for name, size := range sizes {
		m := r.topics[name]
		if m == nil {
			m = &meter{rate: -1}
			if size >= 0 {
				m.at = r.last // the topic is new: at the last sample, it had 0 bytes
			}
		}
		if size >= 0 {
			m.add(now, size)
		}
		topics[name] = m
	}
	r.topics, r.last = topics, now
}

// written returns how many bytes per second clients write to these topics, or -1 if this is unknown.
func (r *rates) written(topics ...*topic) int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	sum, known := int64(0), len(topics) == 0
	for _, t := range topics {
		if m := r.topics[t.Name]; m != nil && m.rate >= 0 {
			sum, known = sum+m.rate, true
		}
	}
	if !known {
		return -1
	}
	return sum
}

// addLive adds the sample s of the overview, after it has set s.read. It returns the samples of the last liveTime.
func (r *rates) addLive(s sample) []sample {
	read := r.consumed()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.read.add(s.at, read)
	s.read = r.read.rate
	if n := len(r.live); n == 0 || s.at.Sub(r.live[n-1].at) >= sampleGap {
		r.live = append(r.live, s)
	}
	r.live = slices.DeleteFunc(r.live, func(old sample) bool { return s.at.Sub(old.at) > liveTime })
	return slices.Clone(r.live)
}
