package rest

import (
	"errors"
	"fmt"
	"strconv"

	"blumfeld/internal/audit"
	"blumfeld/schema/registry"
)

// store runs a decision through the backend. All writes use it, so that the audit log knows whether anything changed.
func (c *call) store(decide Decision) error {
	return c.backend.Write(c.r.Context(), func(s *registry.State, floor registry.Floor) (registry.Change, error) {
		change, err := decide(s, floor)
		c.changed = err == nil && len(change.Records) > 0
		return change, err
	})
}

// event describes a finished request. It returns false if the request changed nothing and did not fail, as when a
// serializer registers its schema again, or if another component records it: the leader, or the authorizer.
func (c *call) event(result any, err error) (e audit.Event, ok bool) {
	if c.action == "" || errors.Is(err, ErrNotLeader) {
		return e, false
	}
	e = audit.Event{Action: c.action, ResourceType: "subject", Resource: c.named(), Values: map[string]string{}}
	if registry.IsScope(c.named()) || c.action == actionDeleteContext {
		e.ResourceType = "registry"
	}
	for _, flag := range []string{"permanent", "force", "recursive"} {
		if c.flag(flag) {
			e.Values[flag] = "true"
		}
	}
	if err == nil {
		e.Result = audit.Success
		c.describeResult(&e, result)
		return e, c.changed
	}

	// The message is left out, because it can quote the request.
	code := withCode(err, registry.StoreFailed).Code
	e.Error = fmt.Sprintf("error code %d", code)
	e.Result = audit.Failed
	if c.changed {
		e.Result = audit.Unknown
	}
	return e, code != registry.Forbidden
}

// describeResult adds the new values. It leaves out schema texts, metadata and rules, which can be large or secret.
func (c *call) describeResult(e *audit.Event, result any) {
	if c.registered.Stored != nil {
		e.Resource = c.registered.Subject // the target of an alias
		e.Values["version"] = strconv.Itoa(c.registered.Version)
		e.Values["id"] = strconv.Itoa(c.registered.ID)
		return
	}
	switch result := result.(type) {
	case int:
		e.Values["version"] = strconv.Itoa(result)
	case []int:
		e.Values["versions"] = fmt.Sprint(result)
	case modeBody:
		if c.action == actionSetMode {
			e.Values["mode"] = string(result.Mode)
		}
	case configUpdate:
		describeConfig(e.Values, result)
	}
}

func describeConfig(values map[string]string, u configUpdate) {
	for key, value := range map[string]string{
		"compatibility": string(u.Compatibility), "compatibilityPolicy": u.Policy, "compatibilityGroup": u.Group,
	} {
		if value != "" {
			values[key] = value
		}
	}
	if u.Alias != nil {
		values["alias"] = *u.Alias
	}
	if u.Normalize != nil {
		values["normalize"] = strconv.FormatBool(*u.Normalize)
	}
	for key, isSet := range map[string]bool{
		"defaultMetadata": u.DefaultMetadata != nil, "overrideMetadata": u.OverrideMetadata != nil,
		"defaultRuleSet": u.DefaultRuleSet != nil, "overrideRuleSet": u.OverrideRuleSet != nil,
	} {
		if isSet {
			values[key] = audit.Hidden
		}
	}
}
