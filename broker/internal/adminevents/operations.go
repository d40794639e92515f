package adminevents

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/internal/audit"
	"blumfeld/internal/kafka/rpc"
	"blumfeld/internal/mirror"
)

// OfCall returns the event of an extension RPC that ran on this node, or false if it was not an attempt to change
// anything. It ignores the call's data, which is where credentials travel.
func OfCall(call rpc.Call, node int32, err error) (e audit.Event, ok bool) {
	c, ok := describeCall(call, node)
	if !ok {
		return e, false
	}

	e = c.event(0)
	if known, ok := errors.AsType[*kerr.Error](err); ok {
		return c.event(known.Code), true
	}
	switch {
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return c.event(kerr.RequestTimedOut.Code), true
	case err != nil:
		e.Result = audit.Failed
	}
	return e, true
}

func describeCall(call rpc.Call, node int32) (c change, ok bool) {
	switch call.Op {
	case rpc.DeleteStrays:
		c = change{action: "delete-strays", resourceType: "broker", resource: fmt.Sprint(node)}
		c.values = values{"directories": string(call.Args)}
		return c, true
	case rpc.CreateMirror:
		args := decode[mirror.Create](call)
		c = mirrorChange("create", args.Spec.Name, args.Spec)
		if len(args.Replace) > 0 {
			c.values["replace"] = fmt.Sprint(args.Replace)
		}
		return c, true
	case rpc.ChangeMirror:
		args := decode[mirror.Change](call)
		return mirrorChange("alter", args.Name, args), true
	case rpc.ResyncMirror:
		args := decode[mirror.Resync](call)
		return mirrorChange("resync", args.Name, args), len(args.Confirmed) > 0
	case rpc.PromoteMirror:
		args := decode[mirror.Promote](call)
		return mirrorChange("promote", args.Name, args), true
	case rpc.DeleteMirror:
		args := decode[mirror.Named](call)
		return mirrorChange("delete", args.Name, args), true
	case rpc.MirrorFence:
		args := decode[mirror.FenceCall](call)
		return mirrorChange("fence", args.Name, args), len(args.Add)+len(args.Forget) > 0
	case rpc.MirrorACLs:
		args := decode[mirror.Confirm](call)
		return mirrorChange("confirm-acls", args.Name, args), len(args.IDs) > 0
	}
	return c, false
}

// decode ignores errors, because the handler reports them.
func decode[Args any](call rpc.Call) (args Args) {
	_ = json.Unmarshal(call.Args, &args)
	return args
}

// mirrorChange has a value for each field of args that is set.
func mirrorChange(action, name string, args any) change {
	text, _ := json.Marshal(args) // it was just decoded
	var fields map[string]json.RawMessage
	_ = json.Unmarshal(text, &fields)
	delete(fields, "name")
	maps.DeleteFunc(fields, func(_ string, value json.RawMessage) bool {
		return slices.Contains([]string{`""`, "null"}, string(value))
	})

	userInfo := regexp.MustCompile(`://[^"]*@`) // in the URL of a schema registry
	c := change{action: action, resourceType: "mirror", resource: name, values: values{}}
	for key, value := range fields {
		c.values[key] = userInfo.ReplaceAllString(string(value), "://"+audit.Hidden+"@")
	}
	return c
}
