// Command dist builds Blumfeld's release packages:
//
//	go run ./integration/dist [OS/ARCH]
//	go run ./integration/dist -local jars|wheel|npm
//
// It compiles the broker for every platform, or only for OS/ARCH, and writes the results to the dist directory: an
// archive and a wheel per platform, a deb and an rpm per Linux architecture, one npm package, two jars, their
// checksums, and the binaries with their licenses. The jars require Maven and a JDK and are skipped without them;
// everything else requires only Go. Builds are reproducible given the same commit and compilers.
//
// With -local, it builds one kind of test package for this machine only, writes it to dist/local, and prints the path
// of each file.
//
// The command owns the package formats. It does not contain the code that launches the broker, which is in the linux,
// python, node, java and spring directories.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
)

// output is the folder of the packages.
const output = "dist"

// platform is an operating system and a processor.
type platform struct {
	os, arch string // Go's names
	wheel    string // the tags of wheels for this platform, separated by dots
}

func platforms() []platform {
	return []platform{
		// The broker is a static program. So it works with both C libraries of Linux, glibc and musl.
		{"linux", "amd64", "manylinux2014_x86_64.musllinux_1_1_x86_64"},
		{"linux", "arm64", "manylinux2014_aarch64.musllinux_1_1_aarch64"},
		{"darwin", "amd64", "macosx_12_0_x86_64"},
		{"darwin", "arm64", "macosx_12_0_arm64"},
		{"windows", "amd64", "win_amd64.win_arm64"}, // Windows on ARM emulates x86
	}
}

// program returns the name of a program's file.
func (p platform) program(name string) string {
	if p.os == "windows" {
		return name + ".exe"
	}
	return name
}

func main() {
	local := flag.String("local", "", "build only this `package` for this machine: jars, wheel or npm")
	flag.Parse()
	var err error
	if *local != "" {
		err = runLocal(*local, os.Stdout)
	} else {
		err = run(flag.Args())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "dist:", err)
		os.Exit(1)
	}
}

func run(only []string) error {
	chosen := slices.DeleteFunc(platforms(), func(p platform) bool { return len(only) > 0 && !slices.Contains(only, p.os+"/"+p.arch) })
	if len(chosen) == 0 {
		return fmt.Errorf("unsupported platform %v", only)
	}
	licences, err := readLicences()
	if err != nil {
		return err
	}
	if err := save(output, licences...); err != nil {
		return err
	}
	completions, err := generateCompletions()
	if err != nil {
		return err
	}
	r := &release{folder: output}
	var programs []file
	for _, p := range chosen {
		program, err := compileBroker(output, p)
		if err != nil {
			return err
		}
		programs = append(programs, program)
		contents := slices.Concat([]file{{p.program("blumfeld"), program.data, program.mode}}, licences, completions)
		if err := errors.Join(r.writeArchive(p, contents), r.writeWheel(p, program.data, licences)); err != nil {
			return err
		}
		if p.os == "linux" {
			if err := r.writeLinuxPackages(p, contents); err != nil {
				return err
			}
		}
	}
	if err := r.writeNPM(programs, licences); err != nil {
		return err
	}
	if hasJava() {
		if err := r.writeJars(programs, licences); err != nil {
			return err
		}
	} else {
		fmt.Fprintln(os.Stderr, "dist: skipping the jars, which require Maven and a JDK")
	}
	return r.writeChecksums()
}

// readLicences returns the licence of Blumfeld, and the licences of the software that its programs contain.
func readLicences() ([]file, error) {
	own, err := os.ReadFile("LICENSE")
	if err != nil {
		return nil, fmt.Errorf("run this command from the module root: %w", err)
	}
	cmd := exec.Command("go", "run", "./integration/notices")
	cmd.Stderr = os.Stderr
	notices, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("cannot collect licenses: %w", err)
	}
	return []file{{"LICENSE", own, 0o644}, {"NOTICES", notices, 0o644}}, nil
}

// compileBroker compiles the broker for a platform into dir.
func compileBroker(dir string, p platform) (file, error) {
	name := p.program("blumfeld-" + p.os + "-" + p.arch)
	path := filepath.Join(dir, name)
	cmd := exec.Command("integration/dist/compile", path)
	cmd.Env = append(os.Environ(), "GOOS="+p.os, "GOARCH="+p.arch)
	if out, err := cmd.CombinedOutput(); err != nil {
		return file{}, fmt.Errorf("go build for %s on %s: %w\n%s", p.os, p.arch, err, out)
	}
	program, err := os.ReadFile(path)
	return file{name, program, 0o755}, err
}

// generateCompletions returns the completion scripts for all shells. They come from the program for this machine.
func generateCompletions() (scripts []file, err error) {
	program, err := compileBroker(output, platform{os: runtime.GOOS, arch: runtime.GOARCH})
	if err != nil {
		return nil, err
	}
	for _, shell := range []string{"bash", "fish", "zsh", "powershell"} {
		cmd := exec.Command(filepath.Join(output, program.name), "completion", shell)
		cmd.Stderr = os.Stderr
		script, err := cmd.Output()
		if err != nil {
			return nil, fmt.Errorf("cannot generate %s completion: %w", shell, err)
		}
		scripts = append(scripts, file{"completions/blumfeld." + strings.Replace(shell, "powershell", "ps1", 1), script, 0o644})
	}
	return scripts, nil
}

// hasJava reports whether this machine has Maven, and a JDK where Maven looks for one.
func hasJava() bool {
	_, noMaven := exec.LookPath("mvn")
	_, noCompiler := exec.LookPath("javac")
	return noMaven == nil && (noCompiler == nil || os.Getenv("JAVA_HOME") != "")
}

// writeJars compiles and writes the jar with the broker, and then the Spring jar that depends on it.
func (r *release) writeJars(programs, licences []file) error {
	classes, err := compileJava()
	if err != nil {
		return err
	}
	if err := r.writeJar(programs, classes, licences); err != nil {
		return err
	}
	return r.writeSpringJar(licences[0])
}

// compileJava compiles the code of both jars, and returns the classes of the first.
func compileJava() ([]file, error) {
	if out, err := exec.Command("mvn", "-q", "-B", "-ntp", "-f", "integration/dist/pom.xml", "compile").CombinedOutput(); err != nil {
		return nil, fmt.Errorf("mvn compile: %w\n%s", err, out)
	}
	return load("integration/dist/java/target/classes/blumfeld/kafkatest/*.class")
}
