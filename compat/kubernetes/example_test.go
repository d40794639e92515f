//go:build helm && linux

package kubernetes

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// TestExample runs the Helm command in the README of examples/billing.
func TestExample(t *testing.T) {
	const example = "../../examples/billing"
	readme, err := os.ReadFile(example + "/README.md")
	check(t, err)
	_, section, _ := strings.Cut(string(readme), "\n## Helm\n")
	_, block, _ := strings.Cut(section, "```sh\n")
	script, _, found := strings.Cut(block, "```")
	if !found {
		t.Fatal("the README has no sh block under the heading Helm")
	}

	r := newRelease(t)
	image, namespace := "IMAGE="+currentImage, "HELM_NAMESPACE="+r.namespace
	_, err = command(t.Context(), script, "env", "-C", example, image, namespace, "sh", "-e")
	check(t, err)
	checkCluster := func() {
		t.Helper()
		r.awaitHealthy(3)
		prices := strings.Fields(r.exec(0, "blumfeld consume prices --exit -K :"))
		slices.Sort(prices)
		if want := []string{"apple:40", "pear:55", "plum:25"}; !slices.Equal(prices, want) {
			t.Errorf("the prices are %q, want %q", prices, want)
		}
		r.awaitReplicas("orders", 6)
	}
	checkCluster()

	t.Log("each start applies the file again, but does not repeat the seed records")
	r.deletePods(0, 1, 2)
	checkCluster()
}
