//go:build system

package operator

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"blumfeld/integration/namespace"
	"blumfeld/integration/process"
)

// Each history runs in a process of its own, which gets its job in this variable.
const jobVariable = "BLUMFELD_TEST_HISTORY"

const historyLimit = 15 * time.Minute

type job struct {
	Script  Script
	Options Options
}

var built process.Built

func TestMain(m *testing.M) {
	if text := os.Getenv(jobVariable); text != "" {
		if err := work(text); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	defer built.Remove()
	m.Run()
}

func work(text string) error {
	var j job
	if err := json.Unmarshal([]byte(text), &j); err != nil {
		return err
	}
	site, err := namespace.NewSite(j.Options.Dir)
	if err != nil {
		return err
	}
	defer runtime.KeepAlive(site)
	ctx, cancel := context.WithTimeout(context.Background(), historyLimit)
	defer cancel()
	return json.NewEncoder(os.Stdout).Encode(Run(ctx, j.Script, site, j.Options, os.Stderr))
}

type history struct {
	name   string
	script Script
}

type outcome struct {
	history
	Result
	dir       string // has the script, the journal and the logs
	took, cpu time.Duration
}

func (o outcome) String() string {
	return fmt.Sprintf("%s (%v): %d steps, %d records served, %d kept, %.0f s, %.1f s of CPU: %s",
		o.name, o.script.setups(), len(o.Done)+len(o.Refused), o.Fates.Served, o.Fates.Kept, o.took.Seconds(), o.cpu.Seconds(), cmp.Or(o.Failure, "ok"))
}

func (o outcome) discard() {
	if !*keep {
		os.RemoveAll(o.dir)
	}
}

func (h history) run(t *testing.T, binary, released string) outcome {
	h.script = h.script.Without(strings.Split(*without, ",")...)
	if rest := h.script.Without("hang"); os.Geteuid() != 0 && len(rest.Steps) < len(h.script.Steps) {
		t.Logf("%s runs without its hanging disks, which need root", h.name)
		h.script = rest
	}
	o := outcome{history: h}
	if err := o.spawn(t.Context(), binary, released); err != nil {
		o.Failure = fmt.Sprint("the history could not run; see its journal: ", err)
	}
	return o
}

func (o *outcome) spawn(ctx context.Context, binary, released string) (err error) {
	if o.dir, err = os.MkdirTemp("", "history-"+o.name+"-"); err != nil {
		return err
	}
	journal, err := os.Create(filepath.Join(o.dir, "journal"))
	if err != nil {
		return err
	}
	defer journal.Close()
	disks := filepath.Join(o.dir, "d") // the path of a socket must be short
	defer os.Remove(disks)
	text, err := json.Marshal(job{o.script, Options{Binary: binary, Released: released, Dir: disks, Logs: o.dir}})
	err = errors.Join(err, os.Mkdir(disks, 0o700), os.WriteFile(filepath.Join(o.dir, "script"), fmt.Appendf(nil, "# %s\n%v", o.name, o.script), 0o644))
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, historyLimit+3*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "/proc/self/exe")
	// With one thread and fewer collections, the many small processes need much less CPU.
	cmd.Env = []string{jobVariable + "=" + string(text), "PATH=" + os.Getenv("PATH"), "HOME=" + disks, "GOMAXPROCS=1", "GOGC=300"}
	cmd.SysProcAttr, cmd.Stderr = namespace.ForSite(), journal
	// The processes inherit the slack of this thread's timers. Go's runtime then wakes up far less often.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if err := unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(3*time.Millisecond), 0, 0, 0); err != nil {
		return err
	}
	began := time.Now()
	out, err := cmd.Output()
	if err != nil {
		return err
	}
	o.took, o.cpu = time.Since(began), cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime()
	return json.Unmarshal(out, &o.Result)
}

var install = sync.OnceValues(exec.Command("../../compat/promises/install").CombinedOutput)

// releasedBinary returns the old program of a setup, or "".
func releasedBinary(t *testing.T, setup Setup) string {
	name := "released"
	switch {
	case !setup.Released:
		return ""
	case setup.Format != 0:
		name = fmt.Sprint("format-", setup.Format)
	case *released != "":
		return *released
	}
	out, err := install()
	for line := range strings.Lines(string(out)) {
		if dir, ok := strings.CutPrefix(strings.TrimSpace(line), name+" "); ok {
			return filepath.Join(dir, "blumfeld")
		}
	}
	t.Fatalf("no program %s; -released can name the released one: %v\n%s", name, err, out)
	return ""
}
