package avro

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"

	"blumfeld/schema/codec"
)

// branchMark can begin the name of a branch. Unlike {"bytes": …}, which a map in the same union would take, {"@branch:bytes": …} has one meaning.
const branchMark = "@branch:"

// The budget for the trials of one value. Beyond it, a doubtful branch is named without a trial.
const baseTrialSteps, trialStepsPerByte = 50_000, 1000

// union decodes a union. It names the branch only if the encoder would not find it from the plain value.
func (r *avroReader) union(t *avroType, depth int) error {
	i, err := r.index(len(t.types))
	if err != nil {
		return err
	}
	start, branch := len(r.JSON), t.types[i]
	if err := r.value(branch, depth+branch.levels()); err != nil || r.Plain || !t.isDoubtful(i, r.JSON[start:]) {
		return err
	}
	if key := r.keyOf(t, i, r.JSON[start:]); key != "" {
		r.JSON = slices.Insert(r.JSON, start, append(codec.AppendQuoted([]byte("{"), []byte(key)), ':')...)
		r.Raw("}")
	}
	return nil
}

// isDoubtful reports whether a branch other than i may take this JSON. It spares the common unions a trial.
func (t *avroType) isDoubtful(i int, json []byte) bool {
	if c := json[0]; c == 'n' || c == 't' || c == 'f' || c == '[' { // a union has only one null, boolean and array
		return false
	}
	for j, other := range t.types {
		switch k := other.kind; {
		case j == i, k == avroNull, k == avroBoolean, k == avroArray:
		case (k == avroRecord || k == avroMap) != (json[0] == '{'):
		case (k == avroString || k == avroEnum) && json[0] != '"':
		case (k == avroInt || k == avroLong) && json[0] == '"' && other.logical == "":
		default:
			return true
		}
	}
	return bytes.HasPrefix(json, []byte(`{"`+branchMark))
}

// keyOf returns the shortest name with which the JSON of branch i is encoded as this branch: "" if it needs none.
func (r *avroReader) keyOf(t *avroType, i int, json []byte) string {
	label, e := t.types[i].label(), &r.trial
	if e.steps += len(json) / 4; e.exhausted() {
		return branchMark + label
	}
	v, err := new(jsonParser).parse(string(json))
	if e.out = binary.AppendVarint(nil, int64(i)); err != nil || e.value(t.types[i], v, decoded, 0) != nil {
		return branchMark + label
	}
	want := e.out
	returns := func(v *value) bool {
		e.out = nil
		return e.value(t, v, decoded, 0) == nil && bytes.Equal(e.out, want)
	}
	if returns(v) {
		return ""
	}
	if v.key = label; returns(&value{kind: jsonObject, items: []value{*v}}) {
		return label
	}
	return branchMark + label
}

// namedBranch returns the branch that the only member of an object names after the prefix, or -1.
func (t *avroType) namedBranch(v *value, prefix string) int {
	if v.kind != jsonObject || len(v.items) != 1 {
		return -1
	}
	key, ok := strings.CutPrefix(v.items[0].key, prefix)
	if !ok {
		return -1
	}
	written := nameIn("", key)
	return slices.IndexFunc(t.types, func(branch *avroType) bool {
		return branch.kind.named() && branch.name == written || !branch.kind.named() && branch.kind.String() == key
	})
}
