// Command notices prints the licenses of all third-party software in the binary: Go modules, the Go standard library,
// the console's JavaScript libraries, and the JSON Schema meta-schemas.
//
//	go run ./integration/notices >NOTICES
//
// These licenses must be distributed with the binary. The command reads them from the source directories used by the
// build, so the repository needs no extra copies. It fails if a module has no license.
//
// The command owns the list of third-party software and does not depend on how the binary is packaged.
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// goPackage is a package in the output of go list.
type goPackage struct {
	Dir        string
	Standard   bool   // the package belongs to Go's standard library
	Root       string // the folder of Go, for a standard package
	EmbedFiles []string
	Module     *struct { // nil for a standard package
		Path, Version, Dir string
		Main               bool
	}
}

func main() {
	if err := run(os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "notices:", err)
		os.Exit(1)
	}
}

func run(out io.Writer) error {
	found := notices{}
	for _, system := range []string{"linux", "darwin", "windows"} {
		packages, err := linked(system)
		if err != nil {
			return err
		}
		for _, p := range packages {
			if err := found.add(p); err != nil {
				return err
			}
		}
	}
	return found.print(out)
}

// linked returns all packages in the program for an operating system.
func linked(system string) (packages []goPackage, err error) {
	cmd := exec.Command("go", "list", "-deps", "-json=Dir,Standard,Root,EmbedFiles,Module", ".")
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS="+system)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list for %s: %w", system, err)
	}
	for dec := json.NewDecoder(bytes.NewReader(out)); ; {
		var p goPackage
		if err := dec.Decode(&p); errors.Is(err, io.EOF) {
			return packages, nil
		} else if err != nil {
			return nil, err
		}
		packages = append(packages, p)
	}
}

const standardLibrary = "Go's standard library"

// notices has the texts of the licences by the name of the software.
type notices map[string][]string

// add adds the licences of the software to which a package belongs.
func (n notices) add(p goPackage) error {
	switch {
	case p.Standard:
		return n.collect(standardLibrary, p.Dir, p.Root)
	case !p.Module.Main:
		// Some distributions remove LICENSE from GOROOT. The Go project's modules have the same text.
		if p.Module.Path == "golang.org/x/sys" {
			if err := n.addAbove(standardLibrary, p.Module.Dir, p.Module.Dir); err != nil {
				return err
			}
		}
		return n.addAbove(p.Module.Path+" "+p.Module.Version, p.Dir, p.Module.Dir)
	}
	// A foreign library in this repository has its own folder. The folder contains the licence, and the library is a minified file.
	for _, file := range p.EmbedFiles {
		if strings.HasSuffix(file, ".min.js") || strings.HasSuffix(file, ".min.json") {
			folder := filepath.Dir(filepath.Join(p.Dir, file))
			if err := n.addAbove(filepath.Base(folder), folder, folder); err != nil {
				return err
			}
		}
	}
	return nil
}

// addAbove is like collect, but fails if it finds no license.
func (n notices) addAbove(name, folder, root string) error {
	if err := n.collect(name, folder, root); err != nil {
		return err
	}
	if len(n[name]) == 0 {
		return fmt.Errorf("%s has no license in %s", name, root)
	}
	return nil
}

// collect adds the texts in a folder and in the folders above it, up to `root`. A package can have another licence than its module: then
// both texts are necessary.
func (n notices) collect(name, folder, root string) error {
	for ; ; folder = filepath.Dir(folder) {
		files, err := os.ReadDir(folder)
		if err != nil {
			return err
		}
		for _, f := range files {
			if !isNotice(f.Name()) || f.IsDir() {
				continue
			}
			text, err := os.ReadFile(filepath.Join(folder, f.Name()))
			if err != nil {
				return err
			}
			if text := strings.TrimSpace(string(text)); !slices.Contains(n[name], text) {
				n[name] = append(n[name], text)
			}
		}
		if folder == root || folder == filepath.Dir(folder) {
			return nil
		}
	}
}

var notice = regexp.MustCompile(`(?i)^(licen[cs]e|copying|copyright|notice)([-.].*)?$`)

// isNotice reports whether a file with this name has a licence or a notice.
func isNotice(file string) bool { return notice.MatchString(file) && filepath.Ext(file) != ".go" }

// print prints each text once, below the names of all software to which it applies.
func (n notices) print(out io.Writer) error {
	names := map[string][]string{} // by text
	var texts []string
	for _, name := range slices.Sorted(maps.Keys(n)) {
		for _, text := range n[name] {
			if names[text] == nil {
				texts = append(texts, text)
			}
			names[text] = append(names[text], name)
		}
	}
	var all strings.Builder
	all.WriteString("Blumfeld contains the following software. Each license follows the components that it covers.\n")
	all.WriteString("The source code of each Go module is available at its module path.\n") // the Mozilla Public License asks for this line
	for _, text := range texts {
		fmt.Fprintf(&all, "\n%s\n%s\n\n%s\n", strings.Repeat("=", 80), strings.Join(names[text], "\n"), text)
	}
	_, err := io.WriteString(out, all.String())
	return err
}
