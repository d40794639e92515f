package controller

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
)

// ConfigOpKind mirrors Kafka's AlterConfigOp.OpType, including its numeric values.
type ConfigOpKind int8

const (
	ConfigSet      ConfigOpKind = 0
	ConfigDelete   ConfigOpKind = 1
	ConfigAppend   ConfigOpKind = 2
	ConfigSubtract ConfigOpKind = 3
)

func (k ConfigOpKind) String() string {
	if k < 0 || int(k) > 3 {
		return "OpType(" + strconv.Itoa(int(k)) + ")"
	}
	return [...]string{"SET", "DELETE", "APPEND", "SUBTRACT"}[k]
}

// ConfigOp is an operation on one configuration key.
type ConfigOp struct {
	Kind  ConfigOpKind
	Key   string
	Value string
	Null  bool // the request has a null value
}

// ConfigChange is an atomic change to one resource's configuration.
type ConfigChange struct {
	Resource metadata.ConfigResource
	Ops      []ConfigOp
	// Replace removes every key that is not in Ops, which must then all be ConfigSet. It is true for AlterConfigs
	// requests and false for IncrementalAlterConfigs requests.
	Replace bool
	// AnyNode allows the resource to be another node. Admin clients that connect to controllers send every change to
	// the active controller.
	AnyNode bool
	// Permit, if not nil, can reject the change based on the complete old and new configurations. It may be called more
	// than once.
	Permit func(before, after map[string]string) error
}

// ConfigGuard can reject a resource's new configuration because of state in the store that img lacks. The change
// commits only if the returned conditions still hold. Otherwise the guard is called again.
type ConfigGuard func(
	ctx context.Context, img *metadata.Image, r metadata.ConfigResource, configs map[string]string,
) ([]store.Cond, error)

// maxConfigValue is the maximum value length in bytes, as in Kafka's metadata records.
const maxConfigValue = 32767

// AlterConfigs applies each change independently and returns one error, or nil, per change. The changes are visible at
// revision rev. If validateOnly is set, nothing is written.
//
// Errors: InvalidRequest, InvalidConfig, UnknownTopicOrPartition, InvalidTopicException, BrokerIDNotRegistered;
// UnsupportedVersion; RequestTimedOut if ctx ended; any Kafka error that a validator or the guard returns.
func (c *Controller) AlterConfigs(
	ctx context.Context, changes []ConfigChange, validateOnly bool,
) (errs []error, rev int64) {
	errs = make([]error, len(changes))
	count := make(map[metadata.ConfigResource]int)
	for _, ch := range changes {
		count[ch.Resource]++
	}
	decide := func(img *metadata.Image, i int) (ch *change) {
		if count[changes[i].Resource] > 1 {
			errs[i] = reject(kerr.InvalidRequest, "Each resource must appear at most once.")
			return nil
		}
		ch, errs[i] = c.planConfigs(ctx, img, changes[i])
		return ch
	}
	rev = c.updateOrValidate(ctx, validateOnly, len(changes), decide, func(i int, err error) { errs[i] = err })
	return errs, rev
}

// planConfigs validates a ConfigChange and returns its writes. The checks run in Kafka's order:
// ConfigAdminManager.preprocess, then ConfigurationControlManager.
func (c *Controller) planConfigs(ctx context.Context, img *metadata.Image, ch ConfigChange) (*change, error) {
	if err := CheckConfigOps(ch.Ops); err != nil {
		return nil, err
	}
	if err := c.checkResourceType(ch.Resource, ch.AnyNode); err != nil {
		return nil, err
	}
	current, revision := img.Configs(ch.Resource)
	configs, err := c.applyConfigOps(current, ch)
	if err != nil {
		return nil, err
	}
	if ch.Permit != nil {
		if err := ch.Permit(current, configs); err != nil {
			return nil, err
		}
	}
	if err := checkResourceName(ch.Resource); err != nil {
		return nil, err
	}
	for _, op := range ch.Ops {
		if len(configs[op.Key]) > maxConfigValue {
			return nil, reject(kerr.InvalidConfig,
				"The configuration value cannot be added because it exceeds the maximum value size of %d bytes.",
				maxConfigValue)
		}
	}
	if err := c.validateConfigs(ch.Resource, configs); err != nil {
		return nil, err
	}
	if err := checkDrain(img, current, configs); err != nil {
		return nil, err
	}
	if err := c.checkMinInsync(img, ch, configs); err != nil {
		return nil, err
	}
	if err := c.checkResourceExists(img, ch.Resource); err != nil {
		return nil, err
	}
	// Skip the write if nothing changed, except for brokers: in Kafka, rewriting a broker's configuration makes the
	// broker reload it (KAFKA-14136).
	if ch.Resource.Type != metadata.ResourceBroker && maps.Equal(configs, current) {
		return nil, nil
	}
	write, err := planConfigWrite(img, ch.Resource, configs, revision)
	if write == nil || c.opts.ConfigGuard == nil {
		return write, err
	}
	conds, err := c.opts.ConfigGuard(ctx, img, ch.Resource, configs)
	if err != nil {
		return nil, err
	}
	write.conds = append(write.conds, conds...)
	return write, nil
}

// planConfigWrite returns the change that stores a resource's configuration. revision is the store revision of the
// current configuration, or 0 if there is none.
func planConfigWrite(
	img *metadata.Image, r metadata.ConfigResource, configs map[string]string, revision int64,
) (*change, error) {
	key, keyedByName := metadata.NamedConfigKey(r)
	ch := &change{}
	if !keyedByName { // topic configurations are keyed by topic ID
		topic, _ := img.Topic(r.Name)
		key = metadata.TopicConfigKey(topic.ID)
		ch.conds = []store.Cond{store.IfRevision(metadata.TopicKey(topic.Name), topic.ModRevision)}
	}
	ch.conds = append(ch.conds, store.IfRevision(key, revision))
	switch {
	case len(configs) > 0:
		ch.ops = []store.Op{store.Put(key, metadata.EncodeConfigs(configs))}
	case revision != 0:
		ch.ops = []store.Op{store.Delete(key)}
	default:
		return nil, nil
	}
	if ch.bytes() > store.MaxTxnBytes/2 {
		return nil, reject(kerr.InvalidConfig, "The configuration of '%s' is too large.", r.Name)
	}
	return ch, nil
}

// CheckConfigOps validates the operations on one resource: keys must be unique, kinds must be known, and only
// ConfigDelete may have a null value. AlterConfigs calls it already. It is exported for resources that the controller
// does not manage, such as broker loggers.
//
// Errors: InvalidRequest.
func CheckConfigOps(ops []ConfigOp) error {
	seen := make(map[string]bool, len(ops))
	var null []string
	for _, op := range ops {
		if seen[op.Key] {
			return reject(kerr.InvalidRequest, "Error due to duplicate config keys")
		}
		seen[op.Key] = true
		if op.Null && op.Kind != ConfigDelete {
			null = append(null, op.Key)
		}
	}
	if len(null) > 0 {
		return reject(kerr.InvalidRequest, "Null value not supported for : %s", strings.Join(null, ", "))
	}
	for _, op := range ops {
		if op.Kind < ConfigSet || op.Kind > ConfigSubtract {
			return reject(kerr.InvalidRequest, "Unknown operations type %d", op.Kind)
		}
	}
	return nil
}

// checkResourceType rejects unknown resource types and, unless anyNode is set, brokers other than this one.
func (c *Controller) checkResourceType(r metadata.ConfigResource, anyNode bool) error {
	switch r.Type {
	case metadata.ResourceTopic, metadata.ResourceClientMetrics, metadata.ResourceGroup:
	case metadata.ResourceBroker:
		if r.Name == "" {
			return nil
		}
		id, err := strconv.ParseInt(r.Name, 10, 32)
		if err != nil {
			return reject(kerr.InvalidRequest, "Node id must be an integer, but it is: %s", r.Name)
		}
		allowed := anyNode || int32(id) == c.opts.NodeID
		canonical := r.Name == strconv.Itoa(int(id))
		if !allowed || !canonical {
			return reject(kerr.InvalidRequest,
				"Unexpected broker id, expected %d, but received %s", c.opts.NodeID, r.Name)
		}
	default:
		return reject(kerr.InvalidRequest, "Unknown resource type %d", r.Type)
	}
	return nil
}

// checkResourceName rejects invalid topic and group names. Client metrics subscription names are left to
// Options.ConfigsValidator. As in Kafka, this check runs after the operations are applied, so an invalid operation
// takes precedence over an invalid name.
func checkResourceName(r metadata.ConfigResource) error {
	switch r.Type {
	case metadata.ResourceTopic:
		if r.Name == "" {
			return reject(kerr.InvalidRequest, "Default topic resources are not allowed.")
		}
		if reason := metadata.ValidateTopicName(r.Name); reason != "" {
			return reject(kerr.InvalidTopicException, "%s", reason)
		}
	case metadata.ResourceGroup:
		if r.Name == "" {
			return reject(kerr.InvalidRequest, "Default group resources are not allowed.")
		}
	}
	return nil
}

// checkResourceExists rejects unknown topics and brokers. Groups and client metrics subscriptions can be configured
// before they exist.
func (c *Controller) checkResourceExists(img *metadata.Image, r metadata.ConfigResource) error {
	switch r.Type {
	case metadata.ResourceTopic:
		if _, ok := img.Topic(r.Name); !ok {
			return reject(kerr.UnknownTopicOrPartition, "The topic '%s' does not exist.", r.Name)
		}
	case metadata.ResourceBroker:
		if r.Name == "" {
			return nil
		}
		id, _ := strconv.Atoi(r.Name)
		// A standalone node is also a voter, which lets an import configure it before it first registers.
		if _, ok := img.Broker(int32(id)); !ok && !c.isVoter(img, int32(id)) {
			return reject(kerr.BrokerIDNotRegistered, "No node with id %d found.", id)
		}
	}
	return nil
}

// applyConfigOps returns the configuration that results from ch. It does not modify current.
func (c *Controller) applyConfigOps(current map[string]string, ch ConfigChange) (map[string]string, error) {
	configs := make(map[string]string, len(current)+len(ch.Ops))
	if !ch.Replace {
		maps.Copy(configs, current)
	}
	for _, op := range ch.Ops {
		switch op.Kind {
		case ConfigSet:
			configs[op.Key] = op.Value
		case ConfigDelete:
			delete(configs, op.Key)
		case ConfigAppend, ConfigSubtract:
			list, err := c.alterList(ch.Resource, configs, op)
			if err != nil {
				return nil, err
			}
			configs[op.Key] = list
		}
	}
	return configs, nil
}

// alterList returns the value of a list after an APPEND or SUBTRACT. APPEND skips elements that are already present.
func (c *Controller) alterList(r metadata.ConfigResource, configs map[string]string, op ConfigOp) (string, error) {
	var def string
	var isList, known bool
	if c.opts.ListDefault != nil {
		def, isList, known = c.opts.ListDefault(r, op.Key)
	}
	if !isList {
		if r.Type != metadata.ResourceBroker {
			return "", reject(kerr.InvalidConfig, "Can't %s to key %s because its type is not LIST.", op.Kind, op.Key)
		}
		if !known {
			return "", reject(kerr.InvalidConfig, "Unknown config name: %s", op.Key)
		}
		return "", reject(kerr.InvalidConfig,
			"Config value %s is not allowed for config key: %s", strings.ToLower(op.Kind.String()), op.Key)
	}
	value, ok := configs[op.Key]
	if !ok {
		value = def
	}
	list := splitList(value)
	elements := splitElements(op.Value)
	if op.Kind == ConfigAppend {
		list = appendMissing(list, elements)
	} else {
		list = subtract(list, elements)
	}
	return strings.Join(list, ","), nil
}

// appendMissing appends the elements that are not in list yet. Like subtract, it uses a map, because a list can have
// 16,000 elements.
func appendMissing(list, elements []string) []string {
	has := make(map[string]bool, len(list)+len(elements))
	for _, v := range list {
		has[v] = true
	}
	for _, v := range elements {
		if !has[v] {
			has[v] = true
			list = append(list, v)
		}
	}
	return list
}

// subtract removes the first remaining occurrence of each element from list.
func subtract(list, elements []string) []string {
	remove := make(map[string]int, len(elements))
	for _, v := range elements {
		remove[v]++
	}
	return slices.DeleteFunc(list, func(v string) bool {
		if remove[v] == 0 {
			return false
		}
		remove[v]--
		return true
	})
}

// splitList splits a stored value and drops empty elements.
func splitList(value string) []string {
	return slices.DeleteFunc(strings.Split(value, ","), func(v string) bool { return v == "" })
}

// splitElements splits the value of an APPEND or SUBTRACT. As in Kafka, it drops only trailing empty elements, so
// "a,,b,," yields "a", "" and "b".
func splitElements(value string) []string {
	list := strings.Split(value, ",")
	for len(list) > 0 && list[len(list)-1] == "" && value != "" {
		list = list[:len(list)-1]
	}
	return list
}

// validateConfigs calls the validators for a complete configuration. As in Kafka, the validators also check unchanged
// values.
func (c *Controller) validateConfigs(r metadata.ConfigResource, configs map[string]string) error {
	code := kerr.InvalidConfig
	if r.Type == metadata.ResourceBroker {
		code = kerr.InvalidRequest // as in Kafka, see KAFKA-13609
	}
	if f := c.opts.ConfigValidator; f != nil {
		for _, key := range slices.Sorted(maps.Keys(configs)) {
			if err := f(r, key, configs[key]); err != nil {
				return asClientError(code, err)
			}
		}
	}
	if f := c.opts.ConfigsValidator; f != nil {
		if err := f(r, configs); err != nil {
			return asClientError(code, err)
		}
	}
	return nil
}

// asClientError converts a validator's error to an *Error. It uses the Kafka error code that err wraps, or defaultCode
// if there is none.
func asClientError(defaultCode *kerr.Error, err error) error {
	if clientErr, ok := errors.AsType[*Error](err); ok {
		return clientErr
	}
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return reject(code, "%s", strings.TrimSuffix(err.Error(), ": "+code.Error()))
	}
	return reject(defaultCode, "%s", err.Error())
}
