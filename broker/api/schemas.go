package api

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/broker/config"
	"blumfeld/broker/replica"
	"blumfeld/controller/metadata"
	"blumfeld/protocol/batch"
)

// Schemas is the schema registry of a broker.
type Schemas interface {
	// Deprecated: the calls of other brokers go to Deps.Operations.
	Answer(ctx context.Context, message []byte) []byte
	// Checker returns the check for the batches of one Produce request. It can wait, so the caller must hold no lock.
	Checker(ctx context.Context) func(p *replica.Partition, key, value config.Validation, b batch.Batch) error
}

// schemaCheck validates the batches of a Produce request, if their topics ask for it.
type schemaCheck struct {
	topic      string
	owned      bool // by the registry of this cluster
	key, value config.Validation
	check      func(p *replica.Partition, key, value config.Validation, b batch.Batch) error // nil until a batch needs it
}

// run returns why a batch must not be appended, or nil.
func (s *schemaCheck) run(ctx context.Context, d *Deps, p *replica.Partition, b batch.Batch) error {
	if d.Schemas == nil {
		return nil
	}
	if p.Topic() != s.topic {
		s.topic, s.key, s.value, s.owned = p.Topic(), config.Validation{}, config.Validation{}, false
		image := d.Controller.Image() // a new partition leads before the image of d.Partitions has its topic
		if t, ok := image.Topic(s.topic); ok && len(t.Configs) > 0 {
			s.key, s.value = d.Config.Validations(t.Configs)
			s.owned = s.topic == metadata.SchemasTopic && config.TopicSchemaRegistryOwner.Of(d.Config, t.Configs) == image.ClusterID()
		}
	}
	switch {
	case s.owned:
		return fmt.Errorf("only the schema registry writes to %s while it has %s: %w", s.topic, config.TopicSchemaRegistryOwner.Name(), kerr.InvalidTopicException)
	case s.key.Strategy == "" && s.value.Strategy == "":
		return nil
	}
	if err := p.CheckLeader(-1); err != nil {
		return err
	}
	if limit := p.Log().Config().MaxMessageBytes; limit > 0 && len(b) > limit { // the log would refuse it, but only after the work
		return fmt.Errorf("record batch of %d bytes, at most %d are allowed: %w", len(b), limit, kerr.MessageTooLarge)
	}
	if s.check == nil {
		s.check = d.Schemas.Checker(ctx)
	}
	return s.check(p, s.key, s.value, b)
}
