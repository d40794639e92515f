package main

import (
	"fmt"
	"os"
	"strings"
)

// section is a generated part of a Markdown file, named after the command that writes it. Two comments mark it.
type section string

const mainSection, queueSection section = "make bench", "make bench-queues"

func (s section) begin() string { return "<!-- begin: written by " + string(s) + " -->\n" }
func (s section) end() string   { return "<!-- end: written by " + string(s) + " -->\n" }

// cut splits a text at the section's markers.
func (s section) cut(text string) (before, content, after string, err error) {
	before, rest, begins := strings.Cut(text, s.begin())
	content, after, ends := strings.Cut(rest, s.end())
	if !begins || !ends {
		return "", "", "", fmt.Errorf("the markers are missing: %q and %q", s.begin(), s.end())
	}
	return before, content, after, nil
}

// read returns the text between the markers of a file.
func (s section) read(file string) (string, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	_, content, _, err := s.cut(string(text))
	if err != nil {
		return "", fmt.Errorf("%s: %w", file, err)
	}
	return strings.TrimSpace(content), nil
}

// write replaces the text between the markers of a file.
func (s section) write(file, content string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	before, _, after, err := s.cut(string(text))
	if err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	text = []byte(before + s.begin() + "\n" + content + "\n" + s.end() + after)
	return os.WriteFile(file, text, 0o644)
}
