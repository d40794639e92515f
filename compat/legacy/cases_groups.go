package main

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"blumfeld/internal/lib/backoff"
)

const (
	groupPartitions = 4
	writeInterval   = 50 * time.Millisecond // limits the rate of cases that write until a condition holds
)

func groupCases(c client) []testCase {
	return []testCase{
		{"rebalance", c, rebalance},
		{"resume", c, resume},
		{"start-inside-batch", c, startInsideBatch},
		{"reset-to-earliest", c, resetToEarliest},
		{"reset-to-latest", c, resetToLatest},
	}
}

// resume checks that a new member continues at the offset that its predecessor committed.
func resume(s *scenario) error {
	if err := s.createTopic(1, nil); err != nil {
		return err
	}
	for _, label := range []string{"first", "second"} {
		written, err := s.write("none", numbered(label, 10))
		if err != nil {
			return err
		}
		if err := s.consumeExactly(written); err != nil {
			return fmt.Errorf("the %s member: %w", label, err)
		}
	}
	return nil
}

// startInsideBatch resumes at an offset that a current client committed, in the middle of a compressed batch.
func startInsideBatch(s *scenario) error {
	if err := s.createTopic(1, nil); err != nil {
		return err
	}
	written, err := s.write("gzip", numbered("record", 10))
	if err != nil {
		return err
	}
	if err := s.commit(6); err != nil {
		return err
	}
	return s.consumeExactly(written[6:])
}

// resetToEarliest resumes at an offset below the log start offset.
func resetToEarliest(s *scenario) error {
	if err := s.createTopic(1, nil); err != nil {
		return err
	}
	if _, err := s.write("none", numbered("deleted", 10)); err != nil {
		return err
	}
	kept, err := s.write("none", numbered("kept", 10))
	if err != nil {
		return err
	}
	if err := s.commit(3); err != nil {
		return err
	}
	deleted, err := s.admin.DeleteRecords(s.ctx, s.at(kept[0].offset))
	if err != nil {
		return err
	}
	if err := deleted.Error(); err != nil {
		return err
	}
	return s.consumeExactly(kept)
}

// resetToLatest checks that a new group skips the existing records. The time at which the consumer looks up the end
// offset is unknown, so the case writes records until one arrives.
func resetToLatest(s *scenario) error {
	if err := s.createTopic(1, nil); err != nil {
		return err
	}
	writer, err := s.newWriter("none")
	if err != nil {
		return err
	}
	defer writer.Close()
	if _, err := s.writeWith(writer, numbered("skipped", 10)); err != nil {
		return err
	}
	consumer, err := s.startConsumer("latest")
	if err != nil {
		return err
	}
	var later, read []record
	for len(read) == 0 {
		written, err := s.writeWith(writer, numbered(fmt.Sprint("later", len(later)), 1))
		if err != nil {
			return err
		}
		later = append(later, written...)
		backoff.Sleep(s.ctx, writeInterval)
		if read, err = consumer.received(); err != nil {
			return err
		}
	}
	later = s.client.view(later)
	first := slices.Index(later, read[0])
	if first < 0 {
		return fmt.Errorf("the old client started at %v, which was written before it joined", read[0])
	}
	for len(read) < len(later[first:]) {
		r, err := consumer.next()
		if err != nil {
			return err
		}
		read = append(read, r)
	}
	if err := compare("the old client", read, later[first:]); err != nil {
		return err
	}
	return consumer.stop()
}

// rebalance adds a second member to a group, and removes it again.
func rebalance(s *scenario) error {
	if err := s.createTopic(groupPartitions, nil); err != nil {
		return err
	}
	first, err := s.startConsumer("earliest")
	if err != nil {
		return err
	}
	if err := checkBalance(s, first); err != nil {
		return fmt.Errorf("with one member: %w", err)
	}
	second, err := s.startConsumer("earliest")
	if err != nil {
		return err
	}
	if err := checkBalance(s, first, second); err != nil {
		return fmt.Errorf("with two members: %w", err)
	}
	if err := second.stop(); err != nil {
		return err
	}
	if err := checkBalance(s, first); err != nil {
		return fmt.Errorf("after the second member left: %w", err)
	}
	return first.stop()
}

// checkBalance waits until the coordinator reports an even assignment, and each member consumes exactly its partitions.
// Members apply an assignment after the group is stable, so the first rounds may still follow the previous one.
func checkBalance(s *scenario, members ...*driver) error {
	var assigned [][]int32
	err := s.await(func() (err error) {
		if assigned, err = s.assignments(); err != nil {
			return err
		}
		uneven := slices.ContainsFunc(assigned, func(p []int32) bool { return len(p) != groupPartitions/len(members) })
		if len(assigned) != len(members) || uneven {
			return fmt.Errorf("the assignment is %v, want an even one for %d members", assigned, len(members))
		}
		return nil
	})
	if err != nil {
		return err
	}
	slices.SortFunc(assigned, slices.Compare)
	var consumed [][]int32
	for !slices.EqualFunc(consumed, assigned, slices.Equal) {
		previous := consumed
		if consumed, err = consumeRound(s, members); err != nil {
			return fmt.Errorf("the assignment is %v, and the members last consumed %v: %w", assigned, previous, err)
		}
		slices.SortFunc(consumed, slices.Compare)
	}
	return nil
}

// consumeRound writes a record to each partition, and waits until the group has committed them. It returns the sorted
// partitions from which each member read its record.
func consumeRound(s *scenario, members []*driver) ([][]int32, error) {
	round := numbered("round", groupPartitions)
	for i := range round {
		round[i].partition = int32(i)
	}
	round, err := s.write("none", round)
	if err != nil {
		return nil, err
	}
	consumed := make([][]int32, len(members))
	missing := make(map[record]bool)
	for _, r := range s.client.view(round) {
		missing[r] = true
	}
	err = s.await(func() error {
		for i, member := range members {
			records, err := member.received()
			if err != nil {
				return err
			}
			for _, r := range records {
				if r.offset == round[r.partition].offset {
					consumed[i] = append(consumed[i], r.partition)
				}
				delete(missing, r)
			}
			slices.Sort(consumed[i])
		}
		if len(missing) > 0 {
			return fmt.Errorf("no member read %v", slices.Collect(maps.Keys(missing)))
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	for _, r := range round {
		if err := s.awaitCommit(r); err != nil {
			return nil, err
		}
	}
	return consumed, nil
}
