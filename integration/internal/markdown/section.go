// Package markdown reads and replaces the generated sections of the manual. It owns the format of their markers, and
// does not depend on their content.
package markdown

import (
	"fmt"
	"os"
	"strings"
)

// Section is a generated part of a Markdown file, named after the command that writes it. Two comments mark it.
type Section string

func (s Section) begin() string { return "<!-- begin: written by " + string(s) + " -->\n" }
func (s Section) end() string   { return "<!-- end: written by " + string(s) + " -->\n" }

// Empty returns the markers without any content.
func (s Section) Empty() string { return s.begin() + s.end() }

// Cut splits a text at the section's markers.
func (s Section) Cut(text string) (before, content, after string, err error) {
	before, rest, begins := strings.Cut(text, s.begin())
	content, after, ends := strings.Cut(rest, s.end())
	if !begins || !ends {
		return "", "", "", fmt.Errorf("the markers are missing: %q and %q", s.begin(), s.end())
	}
	return before, content, after, nil
}

// Read returns the text between the markers of a file.
func (s Section) Read(file string) (string, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	_, content, _, err := s.Cut(string(text))
	if err != nil {
		return "", fmt.Errorf("%s: %w", file, err)
	}
	return strings.TrimSpace(content), nil
}

// Write replaces the text between the markers of a file.
func (s Section) Write(file, content string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	before, _, after, err := s.Cut(string(text))
	if err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	text = []byte(before + s.begin() + "\n" + content + "\n" + s.end() + after)
	return os.WriteFile(file, text, 0o644)
}
