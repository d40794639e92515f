//go:build helm && linux

package kubernetes

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"blumfeld/security/certs"
)

const (
	zone    = "zone-a"
	volumes = 80 // each is used once
	// patience limits steps that Kubernetes performs, such as a rolling update.
	patience = 8 * time.Minute
)

// startCluster starts the control plane and the node, and loads the images.
func startCluster() error {
	var s setup
	s.do(s.writeCredentials)
	s.start("containerd", "--config=containerd.toml")
	s.start("etcd", "--data-dir=etcd")
	s.start("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379",
		"--advertise-address="+nodeIP, "--service-cluster-ip-range="+serviceCIDR,
		"--tls-cert-file=api.crt", "--tls-private-key-file=api.key",
		"--token-auth-file=tokens.csv", "--authorization-mode=RBAC",
		"--service-account-issuer=https://kubernetes.default.svc",
		"--service-account-key-file=api.crt", "--service-account-signing-key-file=api.key",
		"--kubelet-preferred-address-types=InternalIP",
		"--feature-gates=PodTopologyLabelsAdmission=true") // the source of broker.rack; the default from 1.35
	s.await("ctr", "version")
	s.do(loadImages)
	s.await("kubectl", "get", "--raw=/readyz")

	s.start("kube-controller-manager", "--kubeconfig=kubeconfig", "--leader-elect=false",
		"--root-ca-file=ca.crt", "--service-account-private-key-file=api.key",
		"--flex-volume-plugin-dir=/var/lib/flexvolume")
	s.start("kube-scheduler", "--kubeconfig=kubeconfig", "--leader-elect=false")
	s.start("kubelet", "--kubeconfig=kubeconfig", "--config=kubelet.yaml", "--node-ip="+nodeIP,
		"--node-labels=topology.kubernetes.io/zone="+zone)
	s.start("kube-proxy", "--config=kube-proxy.yaml")
	s.start("coredns")
	s.createVolumes()
	s.await("kubectl", "wait", "--for=condition=Ready", "node/node")
	s.await("kubectl", "get", "serviceaccount", "default")
	return s.err
}

func (s *setup) writeCredentials() error {
	const validFor = 24 * time.Hour
	authority, err := certs.NewAuthority("kubernetes", time.Now(), validFor)
	if err != nil {
		return err
	}
	hosts := []string{nodeIP, "10.96.0.1", "kubernetes.default.svc"}
	api, err := authority.Issue("kube-apiserver", hosts, time.Now(), validFor)
	if err != nil {
		return err
	}
	token := rand.Text()
	s.write(nodeDir+"/ca.crt", authority.CertificatePEM())
	s.write(nodeDir+"/api.crt", api.CertificatePEM())
	s.write(nodeDir+"/api.key", api.KeyPEM())
	s.write(nodeDir+"/token", token)
	s.write(nodeDir+"/tokens.csv", token+",admin,admin,system:masters\n")
	return s.err
}

// start starts a daemon, which runs until the PID namespace ends.
func (s *setup) start(name string, args ...string) {
	s.do(func() error {
		log, err := os.Create("/var/log/" + name + ".log")
		if err != nil {
			return err
		}
		defer log.Close()
		cmd := exec.Command(name, args...)
		cmd.Dir, cmd.Stdout, cmd.Stderr = nodeDir, log, log
		return cmd.Start()
	})
}

// await repeats a command until it succeeds. It cannot use package wait, because no test is running yet.
func (s *setup) await(line ...string) {
	s.do(func() error {
		deadline := time.Now().Add(3 * time.Minute)
		for pace := time.Tick(time.Second); ; <-pace {
			_, err := command(context.Background(), "", line...)
			if err == nil {
				return nil
			}
			if time.Now().After(deadline) {
				return fmt.Errorf("%s\n%w", daemonLogs(), err)
			}
		}
	})
}

func daemonLogs() string {
	files, _ := filepath.Glob("/var/log/*.log") // the pattern is valid
	out, err := command(context.Background(), "", append([]string{"tail", "-n", "3"}, files...)...)
	if err != nil {
		return err.Error()
	}
	return out
}

// createVolumes creates local volumes that look like new ext4 file systems. Their size is not enforced.
func (s *setup) createVolumes() {
	const volume = `---
apiVersion: v1
kind: PersistentVolume
metadata: { name: volume-%d }
spec:
  storageClassName: local
  accessModes: [ReadWriteOnce]
  capacity: { storage: 100Gi }
  local: { path: %s }
  nodeAffinity:
    required:
      nodeSelectorTerms:
        - matchExpressions: [{ key: kubernetes.io/hostname, operator: In, values: [node] }]
`
	var manifests strings.Builder
	for i := range volumes {
		dir := fmt.Sprint("/var/lib/volumes/", i)
		s.mkdir(dir)
		s.do(func() error { return os.Mkdir(dir+"/lost+found", 0o700) })
		fmt.Fprintf(&manifests, volume, i, dir)
	}
	s.pipe(manifests.String(), "kubectl", "create", "-f", nodeDir+"/storage-class.yaml", "-f", "-")
}
