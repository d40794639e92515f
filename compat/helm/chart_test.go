//go:build helm

package helm

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const secure = `
tls: {secret: certificate}
users: {secret: passwords, others: [billing]}
outside: {host: "kafka-{id}.example.com", annotations: {hostname: "kafka-{id}.example.com"}}
`

// everything enables all optional resources.
const everything = secure + `
networkPolicy: {enabled: true}
serviceMonitor: {enabled: true, user: prometheus}
prometheusRule: {enabled: true}
init: {file: "topics: {orders: }"}
`

func TestLint(t *testing.T) {
	t.Parallel()
	for _, values := range []string{"", everything} {
		_, err := helm(t, "image: blumfeld\n"+values, "lint", "--strict", chart)
		check(t, err)
	}
}

func TestWrongValues(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]string{
		`image: ""`:                                              "set image",
		`tier: {url: "s3://a:b@c"}`:                              "without credentials",
		`tier: {url: "file:///tmp/archive"}`:                     "shared by all pods",
		`properties: {blumfeld.tier.secret.access.key: a}`:       "tier.secret",
		`enabled: false`:                                         "condition",
		`init: {secret: passwords}`:                              "no cluster file",
		`rbac: {create: false}`:                                  "set existingSecret",
		`users: {secret: a}, serviceMonitor: {enabled: true}`:    "set serviceMonitor.user",
		`replica: 3`:                                             "replica",
		`replicas: -1`:                                           "replicas",
		`storage: {size: 10GB}`:                                  "size",
		`users: {admins: ["a,b"]}`:                               "admins",
		`properties: {num: {partitions: 3}}`:                     "num",
		`properties: {listeners: "SSL://:9093"}`:                 "remove listeners",
		`properties: {metadata.log.dir: /tmp}`:                   "remove metadata.log.dir",
		`replicas: 1, newCluster: false`:                         "set newCluster to true",
		`outside: {host: "kafka-{id}"}`:                          "set tls.secret and users.secret",
		`outside: {host: kafka, insecure: true}`:                 "must contain {id}",
		`outside: {host: kafka, insecure: true, type: NodePort}`: "free node ports",
	} {
		_, err := helm(t, "{image: blumfeld, "+values+"}", "template", release, chart)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v; want a failure with %q", values, err, want)
		}
	}
}

func TestSecret(t *testing.T) {
	t.Parallel()
	const name = release + "-cluster"
	first := render(t, "", nil)
	data := first.find(t, "Secret", name).Data
	if !maps.Equal(render(t, "", first).find(t, "Secret", name).Data, data) {
		t.Error("an upgrade changes the Secret")
	}
	for key, value := range render(t, "", nil).find(t, "Secret", name).Data {
		if value == data[key] {
			t.Errorf("two installations have the same %s", key)
		}
	}
	all := render(t, "existingSecret: mine", nil)
	all.find(t, "StatefulSet", release).expect(t, `"secret":{"secretName":"mine"}`)
	if slices.ContainsFunc(all, func(o object) bool { return o.Kind == "Secret" }) {
		t.Error("the chart creates a Secret despite existingSecret")
	}
}

func TestNodePorts(t *testing.T) {
	t.Parallel()
	all := render(t, `outside: {host: example.com, type: NodePort, port: 30900, insecure: true, annotations: {pod: "{id}"}}`, nil)
	all.find(t, "Service", release+"-outside-2").expect(t, `"nodePort":30902`, `"pod":"2"`)
	all.find(t, "ConfigMap", release).expect(t, `"outside-2":"example.com:30902"`)
}

func TestValuesOfThePod(t *testing.T) {
	t.Parallel()
	const own = `{"labelSelector":{"matchLabels":{"app.kubernetes.io/instance":"kafka","app.kubernetes.io/name":"blumfeld"}},"topologyKey":"kubernetes.io/hostname"}`
	for values, want := range map[string]string{
		``: `"preferredDuringSchedulingIgnoredDuringExecution":[{"podAffinityTerm":` + own,
		"spread: DoNotSchedule\naffinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: a}]}}": `[{"topologyKey":"a"},` + own,
		`podLabels: {team: a, app.kubernetes.io/name: b}`:                                                                          `"app.kubernetes.io/name":"blumfeld","team":"a"`,
		`priorityClassName: high`:                                      `"priorityClassName":"high"`,
		`env: [{name: TZ, value: UTC}]`:                                `{"name":"TZ","value":"UTC"}`,
		`volumes: [{name: v, emptyDir: {}}]`:                           `{"emptyDir":{},"name":"v"}`,
		`volumeMounts: [{name: v, mountPath: /v}]`:                     `{"mountPath":"/v","name":"v"}`,
		`consoleHosts: [a.example.com]`:                                `.cluster.local,a.example.com"`,
		`consoleHosts: []`:                                             `,kafka.shop,`,
		`clusterDomain: example.org`:                                   `,$(POD_NAME).kafka-pods.shop.svc.example.org`,
		`global: {imagePullSecrets: [a, {name: b}]}`:                   `"imagePullSecrets":[{"name":"a"},{"name":"b"}]`,
		`tls: {secret: certificate}`:                                   `"--override=ssl.allow.san.changes=true"`,
		"tls: {secret: a}\nproperties: {ssl.allow.san.changes: false}": `"--override=ssl.allow.san.changes=false"`,
		"stopWaitSeconds: 1\ndrainWaitSeconds: 10":                     `"terminationGracePeriodSeconds":131,`,
		"stopWaitSeconds: 0\nrbac: {create: false}":                    `"terminationGracePeriodSeconds":120,`,
	} {
		render(t, values, nil).find(t, "StatefulSet", release).expect(t, want)
	}
}

// The values volumes and volumeMounts share their names with the chart's volumes.
func TestVolumeNames(t *testing.T) {
	t.Parallel()
	set := render(t, everything+"tier: {caSecret: ca}", nil).find(t, "StatefulSet", release)
	var names []string
	for _, volume := range podTemplate(set, "spec")["volumes"].([]any) {
		names = append(names, volume.(map[string]any)["name"].(string))
	}
	slices.Sort(names)
	const want = "blumfeld-init blumfeld-kubernetes cluster config tier-ca tls tmp users"
	if got := strings.Join(names, " "); got != want {
		t.Errorf("the volumes are %s; want %s", got, want)
	}
	set.expect(t, `"mountPath":"/etc/blumfeld/tls","name":"tls"`,
		`"mountPath":"/etc/blumfeld/init","name":"blumfeld-init"`)
}

func TestTier(t *testing.T) {
	t.Parallel()
	for values, wants := range map[string][]string{
		`tier: {url: "s3://b/p", secret: keys, caSecret: ca}`: {
			`"--tier=s3://b/p"`, `{"name":"AWS_SECRET_ACCESS_KEY","valueFrom":{"secretKeyRef":{"key":"AWS_SECRET_ACCESS_KEY","name":"keys"}}}`,
			`"AWS_CA_BUNDLE","value":"/etc/blumfeld/tier-ca/ca.crt"`, `"mountPath":"/etc/blumfeld/tier-ca"`, `"secretName":"ca"`,
		},
		"tier: {url: 'file:///v'}\nvolumeMounts: [{name: v, mountPath: /v/}]": {`"--tier=file:///v"`},
		"tier: null\nserviceAccountName: role":                                {`"serviceAccountName":"role"`},
	} {
		render(t, values, nil).find(t, "StatefulSet", release).expect(t, wants...)
	}
}

// An upgrade with --reuse-values lacks the values that are newer than the release.
func TestMissingValues(t *testing.T) {
	t.Parallel()
	var values string
	for _, key := range strings.Fields(`imagePullPolicy nameOverride namespaceOverride clusterDomain commonLabels
		commonAnnotations init networkPolicy serviceMonitor prometheusRule rbac drainWaitSeconds stopWaitSeconds stopped
		podLabels consoleHosts`) {
		values += key + ": null\n"
	}
	digest := func(values string) string {
		return render(t, values, nil).find(t, "StatefulSet", release).Metadata.Annotations["blumfeld/pods"]
	}
	if digest(values) != digest("") {
		t.Error("the defaults in the templates differ from those in values.yaml")
	}
}

func TestMetadata(t *testing.T) {
	t.Parallel()
	const common = "commonLabels: {team: a}\ncommonAnnotations: {owner: b}\nnamespaceOverride: elsewhere\n"
	for values, prefix := range map[string]string{"fullnameOverride: other": "other", "nameOverride: b": "kafka-b"} {
		out, err := helm(t, "image: blumfeld\n"+everything+common+values, "template", release, chart)
		check(t, err)
		if bytes.Contains(out, []byte(namespace)) {
			t.Errorf("%s: the manifests refer to the release's namespace", values)
		}
		for _, o := range parse(t, out) {
			o.expect(t, `"metadata":{"name":"`+prefix, `"namespace":"elsewhere"`, `"team":"a"`, `"owner":"b"`,
				`"app.kubernetes.io/managed-by":"Helm"`, `"helm.sh/chart":"blumfeld-`)
		}
	}
}

func TestDependency(t *testing.T) {
	t.Parallel()
	parent := t.TempDir()
	check(t, os.CopyFS(filepath.Join(parent, "charts", "blumfeld"), os.DirFS(chart)))
	check(t, os.WriteFile(filepath.Join(parent, "Chart.yaml"), []byte(`{apiVersion: v2, name: app, version: 1.0.0,
  dependencies: [{name: blumfeld, version: "*", condition: blumfeld.enabled}]}`), 0o600))

	const enabled = `blumfeld: {image: x, enabled: true, init: {configMap: "{{ .Release.Name }}-topics"}}`
	out, err := upgrade(t, parent, enabled, nil)
	check(t, err)
	for _, o := range parse(t, out) {
		o.expect(t, `"metadata":{"name":"kafka-blumfeld`)
	}
	parse(t, out).find(t, "StatefulSet", "kafka-blumfeld").expect(t, `{"configMap":{"name":"kafka-topics"}}`)

	// Chart 0.2.0 accepted a dependency without `enabled`, and its volumes are named after the release.
	out, err = upgrade(t, parent, "blumfeld: {image: x}", nil)
	check(t, err)
	released := objects{parse(t, out).find(t, "StatefulSet", release)}
	if _, err := upgrade(t, parent, enabled, released); !strings.Contains(fmt.Sprint(err), "fullnameOverride=kafka") {
		t.Errorf("renaming a running cluster: %v", err)
	}
}

func TestRenderedManifests(t *testing.T) {
	t.Parallel()
	template := func(image string) []byte {
		out, err := helm(t, everything+"image: "+image, "template", release, chart)
		check(t, err)
		return out
	}
	if !bytes.Equal(template("a"), template("a")) {
		t.Error("two runs render different manifests")
	}

	var jobs []string
	for _, o := range slices.Concat(parse(t, template("a")), parse(t, template("b"))) {
		switch o.Kind {
		case "Pod":
			t.Errorf("the pod %s cannot be applied again after a change", o.Metadata.Name)
		case "Job":
			o.expect(t, `"args":["shop","kafka-cluster","join-secret","console-password"]`)
			jobs = append(jobs, o.Metadata.Name)
		}
	}
	if len(jobs) != 2 || jobs[0] == jobs[1] {
		t.Errorf("Jobs %v; want a new name for a new image", jobs)
	}
}

func TestInit(t *testing.T) {
	t.Parallel()
	all := render(t, `init:
  file: {topics: {orders: {config: {retention.ms: 604800000}}}}
  files: {a/order.avsc: first, b/order.avsc: second}
  secret: passwords`, nil)
	set := all.find(t, "StatefulSet", release)
	set.expect(t, `"BLUMFELD_INIT","value":"/etc/blumfeld/init/cluster.yaml"`, `"checksum/init"`,
		`"envFrom":[{"secretRef":{"name":"passwords"}}]`, `{"secret":{"name":"passwords"}}`)

	stored := all.find(t, "ConfigMap", release+"-init").BinaryData
	paths := map[string]string{"604800000": "cluster.yaml", "first": "a/order.avsc", "second": "b/order.avsc"}
	for key, content := range stored {
		for text, path := range paths {
			if bytes.Contains(content, []byte(text)) {
				set.expect(t, fmt.Sprintf(`{"key":%q,"path":%q}`, key, path))
				delete(paths, text)
			}
		}
	}
	if len(paths) > 0 {
		t.Errorf("the ConfigMap lacks %v: %q", paths, stored)
	}
}

func TestOptionalResources(t *testing.T) {
	t.Parallel()
	all := render(t, everything, nil)
	all.find(t, "PrometheusRule", release).expect(t, `"alert":"BlumfeldNodeDown"`, `{{ $labels.instance }}`)
	all.find(t, "NetworkPolicy", release).expect(t, `{"podSelector":{}}`, `{"ports":[{"port":9094}]}`)
	all.find(t, "ServiceMonitor", release).expect(t, `"app.kubernetes.io/component":"pods"`,
		`"password":{"key":"prometheus","name":"passwords"}`, `"scheme":"https"`, `"serverName":"kafka.shop.svc"`)
	all.find(t, "Service", release+"-pods").expect(t, `"app.kubernetes.io/component":"pods"`)
	// With the brokers' name label, the pod would become an endpoint of their Services.
	all.find(t, "Pod", release+"-test").expect(t, `"helm.sh/hook":"test"`, `"app.kubernetes.io/name":"blumfeld-tools"`)

	all = render(t, "serviceMonitor: {enabled: true}", nil)
	all.find(t, "ServiceMonitor", release).expect(t, `"password":{"key":"console-password","name":"kafka-cluster"}`)
}

// podTemplate returns the metadata or the spec of a StatefulSet's pods.
func podTemplate(set object, field string) map[string]any {
	return set.Spec["template"].(map[string]any)[field].(map[string]any)
}

// running returns a StatefulSet and its pods, of which the lowest are ready. It is an upgrade of previous, if given.
func running(t *testing.T, values string, pods, ready int, previous ...object) objects {
	set := render(t, fmt.Sprintf("replicas: %d\n%s", pods, values), previous).find(t, "StatefulSet", release)
	set.Status = map[string]any{"replicas": pods, "readyReplicas": ready}
	all := objects{set}
	for id := range pods {
		status := map[bool]string{true: "True", false: "False"}[id < ready]
		pod := object{Kind: "Pod", Spec: podTemplate(set, "spec"), Status: map[string]any{
			"conditions": []map[string]string{{"type": "Ready", "status": status}},
		}}
		pod.Metadata.Name = fmt.Sprintf("%s-%d", release, id)
		pod.Metadata.Annotations = map[string]string{}
		for key, value := range podTemplate(set, "metadata")["annotations"].(map[string]any) {
			pod.Metadata.Annotations[key] = value.(string)
		}
		all = append(all, pod)
	}
	return all
}

func TestUpgradeChecks(t *testing.T) {
	t.Parallel()
	const restart, noRole = "flags: [--log-level=info]\n", "rbac: {create: false}\n"
	const account = "serviceAccountName: other\n"
	stopped := render(t, "replicas: 0", running(t, "", 5, 5))
	for name, c := range map[string]struct {
		existing        objects
		values, refusal string
	}{
		"restart":                         {running(t, "", 3, 3), restart, ""},
		"restart while all pods are down": {running(t, "", 3, 0), restart, ""},
		"restart while one pod is down":   {running(t, "", 3, 2), restart, "loss of quorum"},
		"forced restart":                  {running(t, "", 3, 2), restart + "forceUpdate: true", ""},
		"no restart":                      {running(t, "", 3, 2), "replicas: 4\nstopped: [1]", ""},
		"5 to 3":                          {running(t, "", 5, 5), "replicas: 3", ""},
		"3 to 0":                          {running(t, noRole, 3, 3), "replicas: 0", ""},
		"3 to 1":                          {running(t, "", 3, 3), "replicas: 1", "three replicas"},
		"3 to 1 after drains":             {running(t, "", 3, 1), "replicas: 1", ""},
		"pods that cannot drain":          {running(t, noRole, 5, 5), "replicas: 3", "cluster drain 3"},
		"removing the Role":               {running(t, "", 5, 5), noRole + "replicas: 3", "cluster drain 3"},
		"same service account":            {running(t, account, 5, 5), account + "replicas: 3", ""},
		"changing the service account":    {running(t, "", 5, 5), account + "replicas: 3", "serviceAccountName"},
		"removing the service account":    {running(t, account, 5, 5), "replicas: 3", "serviceAccountName"},
		"5 to 3 after drains":             {running(t, noRole, 5, 3), noRole + "replicas: 3", ""},
		"restart with fewer pods":         {running(t, "", 5, 4), restart + "replicas: 4", "loss of quorum"},
		"5 to 0 to 3":                     {stopped, "replicas: 3", "set replicas=5"},
		"5 to 0 to 5":                     {stopped, "replicas: 5", ""},
	} {
		_, err := upgrade(t, chart, "image: blumfeld\n"+c.values, c.existing)
		if (err == nil) != (c.refusal == "") || !strings.Contains(fmt.Sprint(err), c.refusal) {
			t.Errorf("%s: %v; want refusal %q", name, err, c.refusal)
		}
	}
}

// An upgrade from chart 0.2.0 with --reuse-values keeps an image that does not drain.
func TestLegacyImage(t *testing.T) {
	t.Parallel()
	cluster := running(t, "", 5, 5)
	delete(cluster[0].Metadata.Annotations, "blumfeld/size") // as in chart 0.2.0
	for upgrades := 1; upgrades <= 2; upgrades++ {
		cluster = running(t, "", 5, 5, cluster...)
		_, err := upgrade(t, chart, "{image: blumfeld, replicas: 3}", cluster)
		if !strings.Contains(fmt.Sprint(err), "cluster drain 3") {
			t.Errorf("5 to 3 after %d upgrades with the same image: %v", upgrades, err)
		}
	}

	out, err := upgrade(t, chart, "{image: newer, replicas: 5}", cluster)
	check(t, err)
	parse(t, out).find(t, "StatefulSet", release).expect(t, `"blumfeld/drains":"true"`)
}

func TestDrainingPodsKeepTheirServices(t *testing.T) {
	t.Parallel()
	render(t, secure+"replicas: 3", running(t, secure, 5, 5)).find(t, "Service", release+"-outside-4")
	render(t, `outside: {host: "{id}", insecure: true, minServices: 5}`, nil).find(t, "Service", release+"-outside-4")
}
