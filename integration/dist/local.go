package main

import (
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"
)

// localOutput is separate from output because a single-platform package has the same file name as the released one.
const localOutput = output + "/local"

// runLocal builds one kind of test package for this machine, and prints the paths of its files to out.
func runLocal(kind string, out io.Writer) error {
	if !slices.Contains([]string{"jars", "wheel", "npm"}, kind) {
		return fmt.Errorf("unknown package %q: specify jars, wheel or npm", kind)
	}
	if kind == "jars" && !hasJava() {
		return errors.New("the jars require Maven and JDK 11 or later")
	}
	host, err := hostPlatform()
	if err != nil {
		return err
	}
	licences, err := readLicences()
	if err != nil {
		return err
	}
	program, err := compileBroker(localOutput, host)
	if err != nil {
		return err
	}
	r := &release{folder: localOutput}
	switch kind {
	case "jars":
		err = r.writeJars([]file{program}, licences)
	case "wheel":
		err = r.writeWheel(host, program.data, licences)
	case "npm":
		err = r.writeNPM([]file{program}, licences)
	}
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(out, strings.Join(r.paths, "\n"))
	return err
}

func hostPlatform() (platform, error) {
	for _, p := range platforms() {
		if p.os == runtime.GOOS && p.arch == runtime.GOARCH {
			return p, nil
		}
	}
	return platform{}, fmt.Errorf("unsupported platform %s/%s", runtime.GOOS, runtime.GOARCH)
}
