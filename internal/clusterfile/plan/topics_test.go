package plan

import "testing"

func TestReplicationFactorAboveTheNumberOfBrokers(t *testing.T) {
	cluster := func(brokers, replicas int) func(*State) {
		return func(s *State) { s.Brokers, s.Topics["a"].Replicas = brokers, replicas }
	}
	const have, file = "topics: {a: }", "topics: {a: {replicas: 3, partitions: 2}}"
	runCases(t, []planCase{
		{name: "two of three brokers have joined", have: have, file: file, adjust: cluster(2, 1),
			want: []string{"update topic a: partitions=1 -> 2", "? keep one replica: a"}},
		{name: "all three have joined", have: have, file: file, adjust: cluster(3, 1),
			want: []string{"! reassign its partitions with blumfeld cluster move"}},
		{name: "replicated topic", have: have, file: file, adjust: cluster(2, 2),
			want: []string{"! of 2, not 3, and only 2 brokers are available; correct the file, or start more brokers"}},
	})
}
