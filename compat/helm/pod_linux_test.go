//go:build helm

package helm

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"blumfeld/integration/wait"
)

// template has the fields of a pod that the tests follow.
type template struct {
	Metadata meta
	Spec     struct {
		SecurityContext struct{ RunAsUser, RunAsGroup, FSGroup uint32 }
		Containers      [1]struct {
			Command, Args []string
			Env           []variable
			Ports         []struct {
				Name          string
				ContainerPort int
			}
			VolumeMounts []struct{ Name, MountPath string }
			Lifecycle    struct {
				PreStop struct{ Exec struct{ Command []string } }
			}
			StartupProbe, ReadinessProbe, LivenessProbe probe
		}
		Volumes []volume
	}
}

type variable struct {
	Name, Value string
	ValueFrom   struct {
		FieldRef        struct{ FieldPath string }
		ConfigMapKeyRef struct{ Name, Key string }
	}
}

type volume struct {
	Name      string
	EmptyDir  *struct{}
	ConfigMap struct{ Name string }
	Secret    struct{ SecretName string }
}

type probe struct{ HTTPGet struct{ Port, Path string } }

// pod is one run of a pod. Its root directory has only the program, a shell and the volumes, and its user can write only to the claimed volume.
type pod struct {
	template
	t              *testing.T
	cluster        *cluster
	name, ip, root string
	subdomain      string
	host           int
	env            []string
	process        *os.Process
	ended          chan struct{}
	ready          atomic.Bool // as the Services see it
}

// newPod prepares the files and variables. An empty zone is that of a Kubernetes that does not give pods the labels of their nodes.
func newPod(c *cluster, index, host int, zone string) *pod {
	set := c.set()
	p := &pod{t: c.t, cluster: c, name: fmt.Sprint(set.Metadata.Name, "-", index), host: host, ip: c.network.Addresses()[host], root: c.t.TempDir()}
	p.subdomain = set.Spec.ServiceName
	check(p.t, json.Unmarshal(set.Spec.Template, &p.template))
	maps.Copy(p.Metadata.Labels, map[string]string{
		"apps.kubernetes.io/pod-index": strconv.Itoa(index), "statefulset.kubernetes.io/pod-name": p.name, "topology.kubernetes.io/zone": zone,
	})
	p.write("/etc/resolv.conf", []byte("nameserver "+nameServer+"\nsearch "+space+".svc"+domain+" svc"+domain+" "+domain[1:]+"\noptions ndots:5\n"))
	p.write("/etc/hosts", fmt.Appendf(nil, "127.0.0.1 localhost\n%s %s.%s.%s.svc%s %[2]s\n", p.ip, p.name, p.subdomain, space, domain))
	check(p.t, os.MkdirAll(p.root+"/usr/bin", 0o755))
	check(p.t, os.Link(os.Getenv("BLUMFELD"), p.root+"/usr/bin/blumfeld"))
	for _, name := range strings.Fields("sh grep sleep xargs date timeout wget") {
		check(p.t, os.Link(os.Getenv("BUSYBOX"), p.root+"/usr/bin/"+name))
	}
	for _, name := range []string{"/proc", "/dev"} { // busybox needs both
		check(p.t, os.Mkdir(p.root+name, 0o755))
	}
	check(p.t, syscall.Mknod(p.root+"/dev/null", syscall.S_IFCHR, 1<<8|3))
	check(p.t, os.Chmod(p.root+"/dev/null", 0o666))
	check(p.t, syscall.Mount("proc", p.root+"/proc", "proc", syscall.MS_RDONLY, ""))
	p.t.Cleanup(func() { syscall.Unmount(p.root+"/proc", syscall.MNT_DETACH) })
	for _, m := range p.Spec.Containers[0].VolumeMounts {
		if m.Name == set.Spec.VolumeClaimTemplates[0].Metadata.Name {
			check(p.t, os.MkdirAll(p.root+m.MountPath, 0o755))
			check(p.t, syscall.Mount(c.claim(index, p.Spec.SecurityContext.FSGroup), p.root+m.MountPath, "", syscall.MS_BIND, ""))
			p.t.Cleanup(func() { syscall.Unmount(p.root+m.MountPath, syscall.MNT_DETACH) })
		} else {
			p.project(p.Spec.Volumes[slices.IndexFunc(p.Spec.Volumes, func(v volume) bool { return v.Name == m.Name })], m.MountPath)
		}
	}
	for _, v := range p.Spec.Containers[0].Env {
		p.env = append(p.env, v.Name+"="+p.value(v))
	}
	return p
}

func (p *pod) write(path string, data []byte) {
	check(p.t, os.MkdirAll(filepath.Dir(p.root+path), 0o755))
	check(p.t, os.WriteFile(p.root+path, data, 0o644))
}

// project gives a Secret or ConfigMap the links that it has in Kubernetes.
func (p *pod) project(v volume, dir string) {
	if v.EmptyDir != nil {
		check(p.t, os.MkdirAll(p.root+dir, 0o777))
		check(p.t, os.Chmod(p.root+dir, 0o777))
		return
	}
	kind, name := "ConfigMap", v.ConfigMap.Name
	if name == "" {
		kind, name = "Secret", v.Secret.SecretName
	}
	for key, text := range p.cluster.objects.find(p.t, kind, name).Data {
		data, err := []byte(text), error(nil)
		if kind == "Secret" {
			data, err = base64.StdEncoding.DecodeString(text)
			check(p.t, err)
		}
		p.write(dir+"/..1/"+key, data)
		check(p.t, os.Symlink("..data/"+key, p.root+dir+"/"+key))
	}
	check(p.t, os.Symlink("..1", p.root+dir+"/..data"))
}

func (p *pod) value(v variable) string {
	field, ref := v.ValueFrom.FieldRef.FieldPath, v.ValueFrom.ConfigMapKeyRef
	label, isLabel := strings.CutPrefix(field, "metadata.labels['")
	switch {
	case ref.Name != "":
		return p.cluster.objects.find(p.t, "ConfigMap", ref.Name).Data[ref.Key]
	case isLabel:
		return p.Metadata.Labels[strings.TrimSuffix(label, "']")]
	case field == "metadata.name":
		return p.name
	case v.Value == "":
		p.t.Fatalf("the test cannot fill the variable %+v", v)
	}
	return p.expand(v.Value)
}

// expand replaces $(NAME) and $$ as Kubernetes does.
func (p *pod) expand(text string) string {
	return regexp.MustCompile(`\$\$|\$\([^)]*\)`).ReplaceAllStringFunc(text, func(match string) string {
		if match == "$$" {
			return "$"
		}
		for _, entry := range p.env {
			if value, ok := strings.CutPrefix(entry, match[2:len(match)-1]+"="); ok {
				return value
			}
		}
		return match
	})
}

// launch starts a program of the image inside the pod.
func (p *pod) launch(out io.Writer, line ...string) *exec.Cmd {
	user := p.Spec.SecurityContext
	cmd := &exec.Cmd{
		Path: "/usr/bin/" + line[0], Args: line, Env: p.env, Dir: "/", Stdout: out, Stderr: out,
		SysProcAttr: &syscall.SysProcAttr{Chroot: p.root, Credential: &syscall.Credential{Uid: user.RunAsUser, Gid: user.RunAsGroup, Groups: []uint32{user.FSGroup}}},
	}
	check(p.t, p.cluster.network.On(p.host, cmd.Start))
	return cmd
}

func (p *pod) line() []string {
	line := slices.Concat(p.Spec.Containers[0].Command, p.Spec.Containers[0].Args)
	for i := range line {
		line[i] = p.expand(line[i])
	}
	return line
}

func (p *pod) start() {
	log, err := os.OpenFile(p.root+"/log", os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	check(p.t, err)
	defer log.Close()
	cmd := p.launch(log, p.line()...)
	p.process, p.ended = cmd.Process, make(chan struct{})
	go func() {
		cmd.Wait()
		p.ready.Store(false)
		close(p.ended)
	}()
	p.t.Cleanup(func() {
		p.process.Kill()
		p.awaitEnd()
		if p.t.Failed() {
			p.t.Logf("%s at %s:\n%s", p.name, p.ip, p.log())
		}
	})
}

func (p *pod) awaitEnd() { wait.Receive(p.t, p.ended) }

// exec is `kubectl exec`. It returns the output.
func (p *pod) exec(line string) (string, error) {
	var out strings.Builder
	if err := p.launch(&out, strings.Fields(line)...).Wait(); err != nil {
		return "", fmt.Errorf("%s in %s: %w\n%s", line, p.name, err, &out)
	}
	return out.String(), nil
}

func (p *pod) log() string {
	text, err := os.ReadFile(p.root + "/log")
	check(p.t, err)
	return string(text)
}

func (p *pod) awaitLog(text string) {
	p.t.Helper()
	wait.Until(p.t, p.name+" logs "+text, func() bool { return strings.Contains(p.log(), text) })
}

// address returns the address of a named port.
func (p *pod) address(port string) string {
	for _, candidate := range p.Spec.Containers[0].Ports {
		if candidate.Name == port {
			return net.JoinHostPort(p.ip, strconv.Itoa(candidate.ContainerPort))
		}
	}
	return "no port " + port
}

// ask sends a probe. Kubernetes would restart a pod that has ended, but the test fails.
func (p *pod) ask(pr probe) error {
	select {
	case <-p.ended:
		p.t.Fatalf("%s has ended:\n%s", p.name, p.log())
	default:
	}
	_, err := get(&http.Transport{}, "http://"+p.address(pr.HTTPGet.Port)+pr.HTTPGet.Path)
	return err
}

// awaitReady waits for the probes, in the order of Kubernetes.
func (p *pod) awaitReady() {
	p.t.Helper()
	c := p.Spec.Containers[0]
	wait.For(p.t, func() error { return p.ask(c.StartupProbe) })
	wait.For(p.t, func() error { return p.ask(c.ReadinessProbe) })
	wait.For(p.t, func() error { return p.ask(c.LivenessProbe) })
	p.ready.Store(true)
}

// get returns a page with the status 200.
func get(transport *http.Transport, url string) (string, error) {
	defer transport.CloseIdleConnections()
	resp, err := (&http.Client{Transport: transport, Timeout: 10 * time.Second}).Get(url)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	page, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s: %s", resp.Request.URL.Redacted(), resp.Status, page)
	}
	return string(page), err
}
