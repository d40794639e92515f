package integration

import (
	"slices"
	"strings"
	"testing"
)

// publicPackages are the product packages that other modules can import. Each of their exported names must stay for ever, which
// compat/promises tests. So add none.
var publicPackages = strings.Fields(`
	admin admin/jsonl admin/placement
	broker broker/api broker/balance broker/cluster broker/cluster/member broker/cluster/seats broker/config broker/config/provider
	broker/console broker/console/internals broker/console/schema broker/coordinators broker/disks broker/door broker/fetcher broker/health
	broker/inventory broker/join broker/kafkadir broker/logdirs broker/markers broker/metrics broker/network broker/offsetlog broker/peer
	broker/registry broker/registry/journal broker/registry/rest broker/registry/validate broker/repair broker/replica broker/replica/follow
	broker/replica/isr broker/search broker/server broker/settings broker/share broker/share/coordinator broker/share/deadletter
	broker/share/leader broker/share/router broker/share/service broker/share/sharetest broker/share/state broker/throttle broker/trace
	broker/web
	cli cli/access cli/call cli/cluster cli/container cli/group cli/kafkatools cli/records cli/schemas cli/secure cli/terminal cli/topic
	controller controller/etcd controller/etcd/kv controller/etcd/remote controller/group controller/group/assignor controller/group/classic
	controller/group/consumer controller/group/grouptest controller/group/membership controller/group/share controller/group/streams
	controller/liveness controller/metadata controller/shard controller/store controller/store/storetest controller/txn
	logstore logstore/checkpoint logstore/compact logstore/epoch logstore/index logstore/producer logstore/vfs
	protocol protocol/batch
	schema schema/avro schema/codec schema/jsonschema schema/protobuf schema/registry
	security/acl security/certs security/jaas security/login security/oauth security/quota security/sasl security/token
`)

// The product is everything outside the folders compat and integration.
func TestNewPackagesAreInternal(t *testing.T) {
	module, packages := listPackages(t)
	found := map[string]bool{}
	for _, p := range packages {
		pkg := p.path(module)
		found[pkg] = true
		folders := strings.Split(pkg, "/")
		if folders[0] == "compat" || folders[0] == "integration" || p.Name == "main" { // nobody can import a program
			continue
		}
		if !slices.Contains(folders, "internal") && !slices.Contains(publicPackages, pkg) {
			t.Errorf("other modules can import the new package %q, so its names could never change: move it below a folder internal", pkg)
		}
	}
	for _, pkg := range publicPackages {
		if !found[pkg] {
			t.Errorf("package %q is gone, but other modules may import it", pkg)
		}
	}
}
