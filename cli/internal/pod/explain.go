package pod

import (
	"errors"
	"fmt"
	"regexp"
)

// explain replaces advice about flags and container engines, which a user of the chart cannot follow.
func (s Settings) explain(err error) error {
	if err == nil {
		return nil
	}
	name := s.podName(s.Ordinal)
	service := regexp.QuoteMeta(s.StatefulSet + "." + s.Namespace + ".svc:" + brokerPort)

	text := err.Error()
	for _, rule := range []struct{ pattern, advice string }{
		{
			`to join as a new broker, choose another directory with --log-dirs`,
			"to join as a new broker, delete this volume with " +
				fmt.Sprintf("`kubectl -n %s delete pvc/data-%s pod/%[2]s`", s.Namespace, name),
		},
		{
			`the node that advertises ` + service + ` bootstraps the cluster`,
			"no pod creates a cluster while the chart value newCluster is false: " +
				"set it to true if the cluster has never run, and otherwise start its other pods",
		},
		{
			`(start it with --user|run this in a container with|set KAFKA_LOG_DIRS).*`,
			"restore podSecurityContext.runAsUser, or also change podSecurityContext.fsGroup, " +
				"so that Kubernetes grants access to the existing files",
		},
	} {
		text = regexp.MustCompile(rule.pattern).ReplaceAllLiteralString(text, rule.advice)
	}
	if text == err.Error() {
		return err
	}
	return errors.New(text)
}
