// Command jsonschema runs the official JSON Schema test suite from the given directory. It reports two cases per draft:
// the required tests, and the optional tests that apply to a validator that does not assert `format`. It owns the list
// of unsupported optional features and does not depend on the broker.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"blumfeld/compat/report"
	"blumfeld/schema/codec"
	"blumfeld/schema/jsonschema"
)

func main() {
	r := report.Report{W: os.Stdout}
	suite := os.DirFS(os.Args[1])
	others, err := references(suite)
	if err != nil {
		r.Case("references", err)
		os.Exit(r.End())
	}
	for _, draft := range [][2]string{
		{"draft4", "http://json-schema.org/draft-04/schema#"},
		{"draft6", "http://json-schema.org/draft-06/schema#"},
		{"draft7", ""}, // the default
		{"draft2019-09", "https://json-schema.org/draft/2019-09/schema"},
		{"draft2020-12", "https://json-schema.org/draft/2020-12/schema"},
	} {
		for _, dir := range []string{draft[0], draft[0] + "/optional"} {
			count, err := runDirectory(suite, "tests/"+dir, draft[1], others)
			r.Case(fmt.Sprintf("%s (%d tests)", dir, count), err)
		}
	}
	for _, file := range unsupported() {
		r.Note(report.LeftOut, file, "an unsupported optional feature")
	}
	os.Exit(r.End())
}

// unsupported lists the tests of optional features that the validator lacks: asserting `format` and `contentMediaType`,
// and rejecting 1.0 as an integer in draft 4.
func unsupported() []string {
	return []string{"draft2020-12/optional/format-assertion.json", "draft7/optional/content.json", "draft4/optional/zeroTerminatedFloats.json"}
}

// references returns the documents that the suite expects on a server. Nothing is served: the address is only their name.
func references(suite fs.FS) (others []codec.Reference, err error) {
	const dir = "remotes"
	err = fs.WalkDir(suite, dir, func(file string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := fs.ReadFile(suite, file)
		others = append(others, codec.Reference{Name: "http://localhost:1234" + file[len(dir):], Text: string(text)})
		return err
	})
	return others, err
}

type group struct {
	Description string
	Schema      json.RawMessage
	Tests       []struct {
		Description string
		Data        json.RawMessage
		Valid       bool
	}
}

func runDirectory(suite fs.FS, dir, draft string, others []codec.Reference) (count int, failures error) {
	files, err := fs.Glob(suite, dir+"/*.json")
	if len(files) == 0 {
		return 0, errors.Join(errors.New("there are no tests"), err)
	}
	files = slices.DeleteFunc(files, func(file string) bool { return slices.Contains(unsupported(), file[len("tests/"):]) })
	for _, file := range files {
		var groups []group
		text, err := fs.ReadFile(suite, file)
		if err == nil {
			err = json.Unmarshal(text, &groups)
		}
		if err != nil {
			return count, err
		}
		for _, g := range groups {
			count += len(g.Tests)
			if err := g.run(draft, others); err != nil {
				failures = errors.Join(failures, fmt.Errorf("%s: %s: %w", file, g.Description, err))
			}
		}
	}
	return count, failures
}

func (g group) run(draft string, others []codec.Reference) (failures error) {
	text := []byte(g.Schema)
	// The suite gives the draft by the directory, but a registry knows only $schema.
	var keywords map[string]json.RawMessage
	if json.Unmarshal(text, &keywords) == nil && len(keywords) > 0 && keywords["$schema"] == nil && draft != "" {
		text = fmt.Appendf(nil, `{"$schema":%q,%s`, draft, text[1:])
	}
	s, err := jsonschema.Parse(string(text), others)
	if err == nil {
		err = s.Check()
	}
	if err != nil {
		return err
	}
	for _, test := range g.Tests {
		if err := s.Validate(codec.Framed{Data: test.Data}); (err == nil) != test.Valid || errors.Is(err, codec.ErrBudget) {
			failures = errors.Join(failures, fmt.Errorf("%s: want valid=%v, got %v", test.Description, test.Valid, err))
		}
	}
	return failures
}
