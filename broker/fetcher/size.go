package fetcher

import "time"

// A fetcher has one request at a time. With a fixed limit, the round trip to a distant leader would cap the speed of a partition. But all
// partitions of a fetcher wait for a large answer. So answers grow only while the round trip is a large part of their time.
const (
	// roundTrips is how long an answer may take, as a multiple of the fastest answer.
	roundTrips = 4
	// longestAnswer keeps a follower on a slow network in touch with its leader.
	longestAnswer = 500 * time.Millisecond
	// grownShare is the part of replica.fetch.response.max.bytes that grown partitions share. The rest is room for the others.
	grownShare = 0.8
	// remeasure is how long the fastest answer counts. The route to the leader can change.
	remeasure = time.Minute
)

// sizer decides how many bytes a follower asks for.
type sizer struct {
	asked    time.Time // the last request
	fastest  time.Duration
	measured time.Time // the beginning of the search for `fastest`
}

// growth notes an answer. Each of its partitions may next ask for this multiple of the bytes that it has got.
func (s *sizer) growth(now time.Time, bytes int, maxBytes int32) float64 {
	took := now.Sub(s.asked)
	if now.Sub(s.measured) >= remeasure {
		s.fastest, s.measured = took, now
		return 0 // a small answer shows the round trip best
	}
	s.fastest = min(s.fastest, took)
	if bytes == 0 || took <= 0 {
		return 0
	}
	return min(float64(min(roundTrips*s.fastest, longestAnswer))/float64(took), grownShare*float64(maxBytes)/float64(bytes))
}
