package reconcile

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/admin"
	"blumfeld/internal/clusterfile"
	"blumfeld/internal/clusterfile/plan"
	"blumfeld/internal/clusterfile/seed"
	"blumfeld/internal/kafka/rpc"
	"blumfeld/internal/mirror"
	"blumfeld/security/acl"
)

func (s *session) readDeclaredTopics(
	ctx context.Context, declared []clusterfile.Topic, options plan.Options,
) (map[string]*plan.Topic, error) {
	names := make([]string, len(declared))
	for i, t := range declared {
		names[i] = t.Name
	}
	existing, err := s.findTopics(ctx, names)
	if err != nil {
		return nil, err
	}
	if options.Prune {
		if err := s.checkAllTopicsVisible(ctx); err != nil {
			return nil, fmt.Errorf("cannot prune topics: %w", err)
		}
		if existing, err = s.findTopics(ctx, nil); err != nil {
			return nil, err
		}
	}
	topics, err := s.describeTopics(ctx, existing)
	if err != nil {
		return nil, err
	}

	seeded := slices.DeleteFunc(slices.Clone(declared), func(t clusterfile.Topic) bool {
		have := topics[t.Name]
		return have == nil || have.Mirrored || len(t.Records) == 0
	})
	if len(seeded) == 0 {
		return topics, nil
	}
	missing, err := seed.Missing(ctx, s.admin, seeded)
	for name, count := range missing {
		topics[name].MissingRecords = count
	}
	return topics, err
}

// findTopics returns those of the named topics that exist, or all visible topics if names is nil. It fails if the
// caller may not describe one of them, because a broker then does not say whether it exists.
func (s *session) findTopics(ctx context.Context, names []string) ([]*admin.Topic, error) {
	var m *admin.Metadata
	err := s.admin.Settle(ctx, func() (err error) {
		m, err = s.admin.Metadata(ctx, names)
		return err
	})
	if err != nil {
		return nil, err
	}
	if gaps := s.admin.Gaps(); len(gaps) > 0 {
		return nil, fmt.Errorf("cannot describe %w", gaps[0])
	}
	return slices.DeleteFunc(m.Topics, func(t *admin.Topic) bool {
		return t.Internal || clusterfile.IsInternalTopic(t.Name)
	}), nil
}

// checkAllTopicsVisible fails unless the caller may describe every topic. A broker silently omits the others from a
// listing, but reports them when asked by name. Permissions differ only where an ACL applies, so one name for each
// ACL, and one that no ACL matches, cover all topics.
func (s *session) checkAllTopicsVisible(ctx context.Context) error {
	bindings, err := s.admin.ACLs(ctx, admin.AllACLs())
	if errors.Is(err, kerr.SecurityDisabled) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("the ACLs, which may hide topics from the caller, cannot be read: %w", err)
	}

	const unmatched = "~" // no topic has this name, and brokers check permissions before names
	probes := []string{unmatched}
	for _, b := range bindings {
		if b.Type == acl.TopicType && b.Pattern == acl.Prefixed {
			probes = append(probes, b.Name+unmatched)
		} else if b.Type == acl.TopicType {
			probes = append(probes, b.Name)
		}
	}
	_, err = s.findTopics(ctx, probes)
	if isDenied(err) {
		return admin.Refusal(kerr.TopicAuthorizationFailed, "the caller lacks the Describe permission on some topics")
	}
	return err
}

func (s *session) describeTopics(ctx context.Context, existing []*admin.Topic) (map[string]*plan.Topic, error) {
	topics := make(map[string]*plan.Topic)
	if len(existing) == 0 {
		return topics, nil
	}
	names := make([]string, len(existing))
	for i, t := range existing {
		names[i] = t.Name
	}
	settings, err := s.readSettings(ctx, s.Kafka, kmsg.ConfigResourceTypeTopic, names)
	if err != nil {
		return nil, err
	}
	moves, err := s.readMoves(ctx)
	if err != nil {
		return nil, err
	}
	mirrored, err := s.readMirrored(ctx)
	if err != nil {
		return nil, fmt.Errorf("cannot list the mirrors: %w", err)
	}

	for _, t := range existing {
		topics[t.Name] = &plan.Topic{
			Topic: t, Replicas: plan.ReplicationFactor(t, moves), Settings: settings[t.Name],
			Mirrored: mirrored[t.Name],
		}
	}
	return topics, nil
}

// readMoves returns the target replicas of the partitions that are being reassigned. Without the permission to list
// them, a moving partition appears to have extra replicas, which at worst rejects the file until the move ends.
func (s *session) readMoves(ctx context.Context) (map[admin.Place][]int32, error) {
	if len(s.brokers) == 1 {
		return nil, nil
	}
	moves, err := s.admin.Moves(ctx, nil)
	if err != nil && !isDenied(err) {
		return nil, fmt.Errorf("cannot list the reassignments: %w", err)
	}
	targets := make(map[admin.Place][]int32)
	for _, m := range moves {
		targets[m.Place] = m.To
	}
	return targets, nil
}

// readMirrored returns the topics that a mirror keeps read-only. A caller that may not list mirrors cannot prune
// either, and the brokers reject its seed records for such a topic.
func (s *session) readMirrored(ctx context.Context) (map[string]bool, error) {
	send := func(in kmsg.Request) (kmsg.Response, error) { return s.Kafka.Request(ctx, in) }
	var list mirror.List
	_, err := rpc.New(rpc.ListMirrors, 0, nil, nil).Do(send, &list)
	if errors.Is(err, rpc.ErrUnsupported) || errors.Is(err, kerr.UnsupportedVersion) || isDenied(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	mirrored := make(map[string]bool)
	for _, m := range list.Mirrors {
		for _, t := range m.Topics {
			mirrored[t.Name] = mirrored[t.Name] || t.State != mirror.Promoted
		}
	}
	return mirrored, nil
}
