package integration

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// allowed is the map of imports. For each package it lists the packages of this module
// that the package may import. The main package has the name "". Discuss a new import
// before you add it: it is a design decision. Most of the map follows from one rule:
// logstore owns the files of partitions, and controller owns the data in etcd. These
// two packages never import each other. Only broker and the packages in its folder may
// import both.
var allowed = map[string][]string{
	"":                            {"cli"},
	"cli":                         {"internal/clientmetrics/clientcmd", "internal/mirror/mirrorcmd", "internal/doctor/doctorcmd", "broker", "broker/config", "broker/config/provider", "broker/join", "cli/access", "cli/call", "cli/cluster", "cli/container", "cli/group", "cli/internal/clientfile", "internal/fault/faultcmd", "cli/kafkatools", "cli/records", "cli/schemas", "cli/secure", "cli/terminal", "cli/topic", "controller/etcd", "controller/etcd/remote", "controller/store", "internal/lib/units", "internal/version", "logstore/vfs", "security/jaas", "internal/lib/textfile", "internal/lib/escape", "cli/internal/pod", "internal/clusterfile"}, // cli opens the store for the broker. A temporary broker never syncs its files
	"cli/container":               {"broker/config", "broker/kafkadir", "security/certs", "security/jaas", "security/sasl", "internal/lib/textfile"},                                                                                                                                                                                                                                                                                                                                                                                                                                                                                                                  // kafkadir reads the node id of existing data
	"broker":                      {"internal/lib/sizedpool", "broker/internal/finalupload", "broker/internal/membership", "broker/internal/starttopics", "internal/clientmetrics", "internal/mirror/acls", "broker/share", "internal/mirror/schemas", "internal/mirror/manager", "internal/mirror/offsets", "internal/mirror", "internal/mirror/copier", "internal/mirror/source", "internal/tier/snapshots", "internal/bucket", "internal/bucket/folder", "internal/bucket/s3", "internal/tier/uploader", "internal/tier/reader", "broker/internal/listeners", "security/certs", "broker/internal/reset", "internal/fault", "internal/fault/injector", "broker/internal/rollback", "broker/api", "broker/cluster", "broker/config", "broker/console", "broker/coordinators", "broker/door", "broker/fetcher", "broker/health", "broker/internal/pace", "broker/internal/powerloss", "broker/internal/logrepair", "broker/internal/selfcheck", "broker/internal/strays", "broker/inventory", "broker/join", "broker/logdirs", "broker/metrics", "broker/network", "broker/peer", "broker/registry", "broker/repair", "broker/replica", "broker/search", "broker/server", "broker/settings", "broker/throttle", "broker/trace", "broker/web", "controller", "controller/metadata", "controller/store", "internal/kafka/rpc", "internal/status", "logstore", "logstore/vfs", "protocol", "schema/registry", "security/acl", "security/quota", "internal/tier/identity", "internal/audit", "broker/internal/startfile", "internal/clusterfile", "broker/internal/queuereport", "internal/grouphistory", "internal/queue", "internal/queue/queuestatus"},
	"compat/kerberos":             {"compat/broker", "compat/kafka", "compat/report", "integration/process"},
	"compat/security":             {"compat/broker", "compat/kafka", "compat/report", "integration/process"},
	"cli/secure":                  {"broker", "broker/config", "broker/logdirs", "controller/metadata", "controller/store", "internal/lib/atomicfile", "logstore/vfs", "security/certs", "security/jaas", "security/sasl", "internal/lib/textfile"}, // --secure configures the package broker, for cli and kafkatest. It replaces an earlier user admin in the store
	"cli/access":                  {"admin", "cli/call", "cli/internal/clientfile", "cli/terminal", "internal/lib/units", "security/acl"},
	"security/token":              {},
	"security/oauth":              {"security/certs", "internal/lib/textfile"},
	"security/quota":              {},
	"security/login":              {"internal/kerberos", "security/jaas", "security/oauth", "security/sasl"},
	"broker/cluster":              {"broker/api", "broker/balance", "broker/cluster/member", "broker/cluster/seats", "broker/config", "broker/door", "broker/join", "broker/logdirs", "broker/network", "broker/peer", "broker/replica", "broker/server", "broker/settings", "broker/web", "controller", "controller/liveness", "controller/metadata", "controller/store", "internal/status", "internal/status/degraded", "internal/kafka/wire", "logstore", "security/acl", "security/certs", "internal/audit"}, // cluster owns the controller listener, so it uses server
	"broker/cluster/seats":        {},
	"broker/join":                 {"broker/config", "broker/network", "controller", "controller/metadata", "logstore/vfs", "security/certs", "internal/audit"},   // join admits nodes through the controller
	"broker/cluster/member":       {"broker/inventory", "broker/replica", "controller", "controller/liveness", "controller/metadata", "internal/status/degraded"}, // member has no clock and no connection, so that the simulation can run it
	"broker/coordinators":         {"broker/api", "broker/config", "broker/markers", "broker/offsetlog", "broker/peer", "broker/replica", "broker/settings", "broker/share/service", "controller", "controller/group", "controller/metadata", "controller/store", "controller/txn", "protocol/batch"},
	"broker/health":               {"broker/config", "broker/peer"},
	"broker/logdirs":              {"broker/config", "broker/internal/diskwatch", "broker/internal/writebehind", "broker/inventory", "broker/kafkadir", "broker/replica", "broker/settings", "controller", "controller/metadata", "controller/store", "logstore", "logstore/vfs"},
	"broker/metrics":              {"internal/clientmetrics", "internal/mirror", "internal/tier", "internal/tier/uploader", "internal/tier/reader", "admin", "broker/door", "broker/peer", "broker/replica", "broker/server", "broker/share", "broker/share/leader", "broker/share/router", "controller", "controller/group", "controller/metadata", "controller/txn", "internal/kafka/listoffsets", "internal/status", "internal/version", "logstore", "internal/queue", "internal/queue/queuestatus"},                                                        // metrics only reads the numbers of these parts
	"broker/repair":               {"internal/tier/restore", "internal/bucket", "internal/tier", "internal/tier/catalog", "broker/internal/committed", "broker/internal/rollback", "broker/registry", "broker/api", "broker/config", "broker/kafkadir", "broker/logdirs", "broker/network", "broker/replica", "broker/settings", "broker/share", "broker/share/state", "controller", "controller/group", "controller/metadata", "controller/store", "controller/txn", "internal/lib/atomicfile", "logstore", "logstore/vfs", "protocol/batch", "security/acl"}, // api has the specifications of the internal topics
	"broker/server":               {"internal/doctor", "internal/doctor/evidence", "broker/api", "broker/config", "broker/door", "broker/network", "broker/replica", "broker/trace", "broker/web", "controller/metadata", "protocol", "security/acl", "security/quota", "security/sasl"},
	"broker/settings":             {"internal/tier/uploader", "broker/api", "broker/config", "broker/fetcher", "broker/inventory", "broker/replica", "broker/share/deadletter", "broker/share/leader", "controller", "controller/group", "controller/metadata", "controller/store", "controller/txn", "logstore", "logstore/vfs", "protocol/batch"}, // settings returns the options of other packages; api has the rules of dynamic configurations
	"broker/share/service":        {"broker/api", "broker/config", "broker/peer", "broker/replica", "broker/settings", "broker/share", "broker/share/coordinator", "broker/share/deadletter", "broker/share/leader", "broker/share/router", "controller", "controller/group", "controller/metadata", "protocol/batch"},
	"broker/trace":                {"broker/api", "broker/config", "protocol", "protocol/batch", "internal/lib/escape"}, // config says which values are secret
	"integration/rawclient":       {"broker/network", "protocol/batch"},
	"internal/election":           {"controller/metadata", "internal/lineage"},
	"internal/bucket":             {},
	"internal/bucket/folder":      {"internal/lib/atomicfile", "internal/bucket"},
	"internal/bucket/s3":          {"internal/bucket", "internal/lib/textfile"},
	"internal/mirror":             {"security/acl"},
	"internal/kafka/clientconfig": {"broker/config", "security/certs"},
	"internal/mirror/source":      {"internal/kerberos", "broker/config", "broker/network", "internal/kafka/clientconfig", "internal/mirror", "protocol", "security/certs", "security/jaas", "security/login", "security/oauth", "security/sasl"},
	"internal/mirror/copier":      {"broker/replica", "controller", "controller/metadata", "internal/mirror", "protocol/batch"},
	"internal/tier":               {"internal/lineage", "internal/bucket"},
	"internal/tier/reader":        {"broker/replica", "internal/bucket", "internal/tier", "logstore", "protocol/batch"},
	"internal/mirror/manager":     {"broker/config", "broker/peer", "broker/replica", "controller", "controller/metadata", "controller/store", "internal/kafka/listoffsets", "internal/mirror", "internal/mirror/copier", "internal/mirror/source", "internal/kafka/rpc", "security/acl"},
	"internal/tier/snapshots":     {"broker/config", "broker/registry", "broker/replica", "broker/share", "broker/share/state", "controller", "controller/metadata", "controller/store", "internal/bucket", "internal/tier", "internal/tier/catalog", "protocol/batch"},
	"internal/tier/restore":       {"broker/config", "broker/replica", "broker/settings", "broker/share", "broker/share/state", "controller", "controller/metadata", "controller/store", "internal/bucket", "internal/tier", "internal/tier/catalog", "internal/tier/snapshots", "logstore", "protocol/batch"},
	"internal/tier/identity":      {"controller", "controller/metadata", "internal/bucket", "internal/tier"},
	"internal/tier/catalog":       {"controller", "controller/metadata", "internal/bucket", "internal/tier"},
	"internal/tier/uploader":      {"broker/replica", "controller", "controller/metadata", "internal/bucket", "internal/tier", "logstore", "protocol/batch"}, // not below broker, so that the simulation can run it
	"internal/lib/background":     {},
	"internal/lib/sizedpool":      {},
	"internal/lib/clocktest":      {},
	"internal/lib/heaptest":       {},
	"internal/lib/histogram":      {},
	"internal/lib/units":          {},
	"internal/lib/system":         {},
	"internal/version":            {},
	"broker/api":                  {"internal/lib/sizedpool", "internal/decision", "internal/clientmetrics", "internal/clientmetrics/collector", "internal/lineage", "internal/replication", "internal/tier/uploader", "internal/fault/injector", "internal/fault", "internal/doctor/evidence", "internal/doctor", "broker/config", "broker/internal/pace", "broker/replica", "broker/share", "broker/share/coordinator", "broker/share/leader", "broker/share/router", "broker/share/state", "broker/throttle", "controller", "controller/group", "controller/group/streams", "controller/liveness", "controller/metadata", "controller/txn", "internal/kafka/listoffsets", "internal/kafka/rpc", "internal/status/degraded", "internal/version", "internal/kafka/wire", "protocol", "protocol/batch", "security/acl", "security/quota", "security/sasl", "security/token", "broker/internal/adminevents", "internal/audit", "internal/queue"},
	"broker/replica":              {"internal/decision", "internal/lineage", "internal/replication", "internal/tier", "internal/doctor/writetimes", "broker/replica/follow", "broker/replica/isr", "controller/metadata", "logstore", "protocol/batch"},
	"broker/offsetlog":            {"broker/replica", "controller/group", "controller/metadata", "logstore", "protocol/batch"},                                                                                          // offsetlog stores the committed offsets of groups in partitions
	"broker/markers":              {"internal/decision", "internal/kafka/rpc", "internal/kafka/wire", "broker/peer", "broker/replica", "controller/group", "controller/metadata", "controller/store", "controller/txn"}, // markers writes the end of a transaction to partitions and groups
	"broker/config":               {"internal/bucket", "internal/lib/spelling", "internal/lib/textfile", "security/acl", "security/certs", "security/jaas", "security/login", "security/oauth", "security/quota", "security/sasl", "security/token", "internal/queue"},
	"broker/config/provider":      {"broker/config", "internal/lib/textfile"}, // apart from config, which reads no files: only cli may resolve placeholders
	"broker/network":              {},
	"broker/fetcher":              {"internal/lineage", "internal/replication", "broker/config", "broker/peer", "broker/replica", "broker/throttle", "controller/metadata"},                                                                                                                                                                                                                                                                                                                                                                                                                          // fetcher copies records from leaders to followers: the package replica has the followers, metadata names the leaders, and peer has the connections; config declares the property that throttles a follower
	"broker/search":               {"broker/internal/committed", "broker/internal/readable", "broker/replica", "logstore", "protocol/batch", "schema", "schema/codec"},                                                                                                                                                                                                                                                                                                                                                                                                                               // search reads the batches of partitions like a consumer
	"broker/share":                {"internal/queue"},                                                                                                                                                                                                                                                                                                                                                                                                                                                                                                                                                // share owns the rules by which the members of a share group get records; it uses no logs and no clock
	"broker/share/state":          {"broker/share", "protocol/batch"},                                                                                                                                                                                                                                                                                                                                                                                                                                                                                                                                // state owns the state of share partitions, and the format of the records that store it; it uses no logs and no clock
	"broker/share/deadletter":     {"broker/replica", "broker/share", "protocol/batch"},                                                                                                                                                                                                                                                                                                                                                                                                                                                                                                              // deadletter copies records from the log to the dead letter topic
	"broker/share/router":         {"broker/share", "broker/share/coordinator", "broker/share/state", "internal/kafka/wire"},                                                                                                                                                                                                                                                                                                                                                                                                                                                                         // router finds the coordinator that stores the state of a share partition. If this coordinator runs in the same broker, router calls it without the network
	"broker/share/coordinator":    {"broker/replica", "broker/share", "broker/share/state", "controller/metadata", "controller/shard", "logstore", "protocol/batch"},                                                                                                                                                                                                                                                                                                                                                                                                                                 // coordinator stores the states of share partitions in the topic __share_group_state; shard has the loop that all coordinators use
	"broker/throttle":             {},                                                                                                                                                                                                                                                                                                                                                                                                                                                                                                                                                                // throttle owns the limits for the copying of replicas; leaders and followers both need them
	"broker/peer":                 {"broker/network", "controller/metadata", "protocol", "security/certs"},                                                                                                                                                                                                                                                                                                                                                                                                                                                                                           // peer owns the connections to other nodes, whose addresses are in the metadata
	"broker/console":              {"internal/lib/escape", "internal/clientmetrics", "internal/mirror", "internal/kafka/rpc", "internal/doctor", "internal/doctor/examine", "internal/grouphistory", "admin", "admin/jsonl", "broker/config", "broker/console/internals", "broker/internal/committed", "broker/peer", "broker/search", "broker/trace", "internal/lib/units", "internal/status", "internal/status/survey", "protocol/batch", "schema", "schema/codec", "schema/registry", "security/acl", "internal/audit", "internal/audit/collect", "internal/queue", "internal/queue/queuestatus"}, // console shows a cluster in a browser. It is a Kafka client: it asks through admin, dials through peer, and reads record batches. Only its search reads the log of the broker, and its schemas are those of the broker's registry
	"broker/web":                  {"internal/lib/escape", "security/acl", "security/sasl", "internal/audit"},                                                                                                                                                                                                                                                                                                                                                                                                                                                                                        // web answers HTTP requests; the package broker gives it the state of the node
	// leader gives the records of logs to the members of share groups. sharetest has a store in memory for the tests of other packages.
	"broker/share/leader":    {"broker/internal/committed", "broker/replica", "broker/share", "broker/share/deadletter", "logstore", "protocol/batch", "broker/share/internal/chunk", "internal/queue"},
	"broker/share/sharetest": {"broker/share"},
	// kafkadir reads the log directories of Apache Kafka. These directories have the same
	// batch format and the same internal topics as Blumfeld's directories.
	"broker/kafkadir": {"broker/config", "controller/metadata", "protocol/batch", "security/acl", "security/quota", "security/sasl"}, // config reads Java's properties files
	// disks decides whether a replica has lost records. inventory keeps the evidence in the log directories, and tells the cluster.
	"broker/disks":     {"controller/metadata"},
	"broker/inventory": {"broker/disks", "broker/replica", "controller", "controller/metadata", "logstore", "logstore/vfs"},
	// These two keep the write-back of pages, and moves, from delaying clients.
	"broker/internal/writebehind": {"logstore/vfs"},
	"broker/internal/pace":        {"broker/throttle"},

	// degraded decides that a broker cannot do its work, and diskwatch has the evidence about its disks.
	"internal/status/degraded":  {"internal/kafka/wire"},
	"broker/internal/diskwatch": {"internal/status/degraded", "logstore/vfs"},
	// rollback compares the counter in the log directories with the store, and moves the counters of old metadata ahead.
	"internal/mirror/offsets": {"internal/mirror/manager", "controller/group", "controller/metadata", "internal/mirror", "internal/kafka/rpc", "broker/config", "protocol"},

	"broker/internal/rollback": {"internal/mirror", "broker/inventory", "controller", "controller/metadata", "controller/store", "controller/txn"},
	// The pure parts of replication: the rules for the log of a follower, and the leader's view of its followers.
	"broker/replica/follow": {},
	"broker/replica/isr":    {},
	"internal/decision":     {},
	"internal/invariants":   {},
	"internal/lineage":      {},
	"internal/replication":  {"broker/replica/follow", "controller/metadata", "internal/kafka/wire", "internal/lineage", "internal/tier", "logstore", "protocol/batch"}, // only for their types
	// schema decodes the values of producers that use a schema registry.
	"schema":                   {"schema/avro", "schema/codec", "schema/jsonschema", "schema/protobuf"},
	"schema/registry":          {"schema"},
	"broker/registry":          {"broker/config", "broker/peer", "broker/registry/journal", "broker/registry/rest", "broker/registry/validate", "broker/replica", "controller", "controller/metadata", "controller/store", "internal/kafka/rpc", "internal/status", "protocol", "protocol/batch", "schema", "schema/registry", "security/acl", "internal/audit"},
	"broker/registry/journal":  {"broker/internal/committed", "broker/replica", "controller", "controller/metadata", "logstore", "protocol/batch"},
	"broker/registry/validate": {"broker/config", "protocol/batch", "schema", "schema/codec"},
	"broker/registry/rest":     {"schema", "schema/registry", "internal/audit"},
	"schema/internal/spelling": {},
	"schema/codec":             {},
	"schema/avro":              {"schema/codec", "schema/internal/spelling"},
	"schema/jsonschema":        {"schema/codec", "schema/internal/spelling"},
	"schema/protobuf":          {"schema/codec", "schema/internal/spelling"},
	"broker/console/schema":    {"schema", "schema/registry"},

	"broker/console/internals": {"broker/share", "broker/share/state", "internal/queue"}, // state has the format of __share_group_state
	"admin/jsonl":              {"internal/lib/escape"},                                  // the commands and the console write records in one form

	// admin owns what the console and the commands ask of a cluster. It is a Kafka client, so it knows no part of the broker.
	"admin": {"admin/placement", "internal/kafka/listoffsets", "internal/kafka/rpc", "internal/lib/units", "protocol", "security/acl"},
	// balance runs on the active controller. It shares the pure planner with the commands, so both see the same plan.
	"broker/balance": {"admin/placement", "broker/config", "broker/peer", "controller", "controller/metadata"},

	// The commands for a cluster are clients. They import no part of a broker, except the reader of properties.
	"cli/call":              {"internal/kerberos", "admin", "broker/config", "broker/config/provider", "broker/peer", "cli/internal/clientfile", "cli/terminal", "internal/kafka/clientconfig", "internal/mirror/source", "internal/status", "internal/status/survey", "security/certs", "security/jaas", "security/login"}, // peer logs in on a connection that then speaks HTTP
	"cli/schemas":           {"admin", "broker/config", "cli/call", "cli/terminal", "internal/lib/textfile", "schema", "schema/codec", "schema/registry", "cli/internal/registryclient"},                                                                                                                                    // registry has the error codes and the names of subjects
	"internal/lib/textfile": {},
	"internal/lib/escape":   {},
	"cli/terminal":          {"internal/lib/textfile", "internal/lib/escape"},
	"cli/group":             {"internal/clientmetrics", "internal/status/survey", "internal/grouphistory", "admin", "cli/call", "cli/terminal", "admin/jsonl", "cli/internal/redrive", "cli/internal/topicread", "cli/schemas", "internal/queue", "internal/queue/queuestatus"},
	"cli/topic":             {"internal/kafka/rpc", "internal/status/survey", "admin", "broker/config", "cli/call", "cli/terminal", "internal/lib/units", "internal/status", "internal/retention"}, // config reads the format of --topic
	"cli/records":           {"cli/internal/strayread", "internal/kafka/rpc", "admin", "admin/jsonl", "cli/call", "cli/schemas", "cli/terminal", "internal/kafka/listoffsets", "cli/internal/topicread"},
	"cli/kafkatools":        {"admin", "cli/call", "cli/records", "cli/terminal", "internal/version"}, // Kafka's console tools are other flags for produce and consume

	"controller":                 {"internal/election", "internal/lineage", "internal/tier", "controller/liveness", "controller/metadata", "controller/store", "internal/kafka/wire", "security/acl", "security/quota", "security/sasl", "security/token"}, // controller creates topics, elects leaders and changes configurations
	"controller/metadata":        {"internal/lineage", "internal/tier", "controller/store", "internal/status/degraded", "security/acl", "security/quota", "security/sasl", "security/token"},                                                               // metadata owns the metadata in memory, and its keys and values in the store
	"controller/store":           {},                                                                                                                                                                                                                       // store owns the Store interface and a store in memory
	"controller/store/storetest": {"controller/store"},                                                                                                                                                                                                     // storetest owns the tests that every Store passes
	"controller/etcd":            {"controller/etcd/kv", "controller/store", "internal/lib/atomicfile"},
	"controller/etcd/kv":         {"controller/store"},                       // kv owns the requests for etcd that all stores in the cluster send
	"controller/etcd/remote":     {"controller/etcd/kv", "controller/store"}, // remote owns the connections to the voters, for nodes that are not voters; only voters store the metadata
	"controller/group":           {"internal/grouphistory", "controller/group/assignor", "controller/group/classic", "controller/group/consumer", "controller/group/membership", "controller/group/share", "controller/group/streams", "controller/shard", "controller/store"},
	"controller/group/assignor":  {},                                                                                                                // assignor divides partitions between the members of a group
	"controller/group/classic":   {"internal/grouphistory"},                                                                                         // classic is the state machine of a classic group
	"controller/group/consumer":  {"internal/grouphistory", "controller/group/assignor", "controller/group/classic", "controller/group/membership"}, // consumer is the state machine of a consumer group, which can have classic members
	"controller/group/streams":   {"internal/grouphistory", "controller/group/membership"},                                                          // streams is the state machine of a streams group
	"controller/group/share":     {"internal/grouphistory", "controller/group/assignor", "controller/group/membership"},                             // share is the state machine of a share group
	// membership owns the list of a group's members, for the state machines consumer, streams and share.
	"controller/group/membership": {"internal/grouphistory"},
	// grouptest owns the common code in the tests of classic, consumer, streams and share.
	"controller/group/grouptest": {"controller/group/membership", "integration/script"},
	"controller/liveness":        {"internal/status/degraded", "internal/kafka/wire"}, // liveness decides which brokers are alive; it uses no clock and no network
	"controller/shard":           {"controller/store"},                                // shard owns the common code of the coordinators for groups and transactions
	"controller/txn":             {"internal/decision", "controller/shard", "controller/store"},

	// grouphistory owns the events of groups, for the coordinator and for those who show them.
	"internal/grouphistory": {"internal/queue", "internal/queue/queuestatus"},
	// rpc owns the calls between nodes that Kafka's protocol lacks. wire lists the tags that Blumfeld adds to this protocol.
	"internal/kafka/rpc":  {"internal/kafka/wire", "protocol", "security/acl"},
	"internal/kafka/wire": {},

	// fault is the language of fault rules, for the broker that keeps them and for the command.
	"internal/fault":            {},
	"internal/fault/injector":   {"internal/fault"},
	"internal/mirror/mirrorcmd": {"admin", "cli/call", "cli/terminal", "internal/mirror", "internal/mirror/fence", "internal/kafka/rpc", "internal/lib/units", "internal/status"},
	"internal/fault/faultcmd":   {"cli/call", "cli/terminal", "internal/fault"},

	// Each of these has one rule that several packages need.
	"broker/internal/committed":  {"logstore", "protocol/batch"}, // logstore has the type of an aborted transaction
	"internal/lib/atomicfile":    {},
	"internal/kafka/listoffsets": {},

	"internal/kerberos":              {"internal/principal", "internal/lib/javaregexp", "internal/lib/textfile", "security/jaas", "security/sasl"},
	"internal/kerberos/kerberostest": {},
	"internal/lib/javaregexp":        {},
	"internal/principal":             {"internal/lib/javaregexp"},

	// security has the rules and formats that brokers and commands share. Its packages know neither.
	"security/acl":       {},
	"security/certs":     {"internal/principal", "internal/lib/javaregexp", "internal/lib/textfile"},
	"security/jaas":      {"internal/lib/textfile"},
	"security/sasl":      {},
	"broker/door":        {"internal/kerberos", "broker/api", "broker/config", "controller/metadata", "protocol", "security/acl", "security/certs", "security/oauth", "security/sasl", "security/token", "internal/audit"},
	"integration/secure": {},

	"logstore":            {"internal/invariants", "internal/lineage", "logstore/checkpoint", "logstore/compact", "logstore/epoch", "logstore/index", "logstore/internal/manifest", "logstore/producer", "logstore/vfs", "protocol/batch", "logstore/internal/journal"},
	"logstore/checkpoint": {}, // checkpoint owns the text format that the offsets of a directory and the leader epochs share
	"logstore/epoch":      {"logstore/checkpoint"},
	"logstore/index":      {"logstore/vfs", "protocol/batch"}, // an index is too large for memory, so it reads and writes its file itself
	"logstore/producer":   {"protocol/batch"},                 // producer derives its state from batches; it uses no files
	"logstore/compact":    {"protocol/batch"},                 // compact owns the rules of compaction; it uses no files
	"logstore/vfs":        {"internal/lib/atomicfile"},

	"logstore/internal/manifest": {"internal/lineage", "logstore/epoch"},
	"protocol":                   {"internal/kafka/wire"},
	"protocol/batch":             {},
	"protocol/layoutgen":         {}, // layoutgen runs in go generate

	// Tools and tests that run Blumfeld as a process do not import the packages of the
	// broker. The only exception is protocol/batch.
	"compat":                {"compat/diagnosis", "integration/process"},
	"compat/apache":         {"compat/report", "integration/process"},
	"compat/avro":           {"compat/report", "schema"},                                               // it compares our Avro schemas with those of Java, without a broker
	"compat/broker":         {"compat/kafka", "integration/process"},                                   // some test cases kill their broker; this package starts a Blumfeld or an Apache Kafka for them
	"compat/connect":        {"compat/broker", "compat/kafka", "compat/report", "integration/process"}, // some cases kill a broker; MirrorMaker copies from and to an Apache Kafka
	"compat/differential":   {"integration/process", "protocol/batch", "security/acl"},                 // differential builds the batches that it sends, and reads the batches that it fetches
	"compat/dump":           {"compat/kafka", "compat/report", "integration/process"},
	"compat/import":         {"admin", "compat/broker", "compat/kafka", "compat/report", "integration/process"},
	"compat/diagnosis":      {},
	"compat/telemetry":      {"compat/broker", "compat/report"},
	"compat/doctor":         {"compat/broker", "compat/diagnosis", "compat/report", "integration/process", "internal/lib/backoff"},
	"compat/faults":         {"compat/report", "integration/process", "internal/lib/backoff"},
	"compat/helm":           {},
	"compat/jsonschema":     {"compat/report", "schema/codec", "schema/jsonschema"}, // the official test suite calls the validator directly
	"compat/kafka":          {},
	"compat/legacy":         {"compat/broker", "compat/report", "integration/process"}, // the SASL and failover cases start their own brokers
	"compat/mirror":         {},
	"compat/promises":       {},
	"compat/registry":       {"compat/report"},
	"compat/report":         {},
	"compat/streams":        {"compat/broker", "compat/kafka", "compat/report", "integration/process"}, // some cases kill a broker; a tool of Apache Kafka resets the offsets of Streams applications
	"integration":           {},
	"integration/release":   {"compat/report", "integration/internal/markdown", "internal/lib/atomicfile", "logstore/vfs"},
	"integration/bench":     {"integration/internal/markdown", "integration/process", "security/certs"},
	"integration/dist":      {"internal/version"}, // the packages have the version of the program
	"integration/memnet":    {},                   // memnet owns the network of the tests in testing/synctest
	"integration/namespace": {},                   // namespace owns the private networks of tests
	"integration/node":      {},
	"integration/notices":   {}, // notices prints the licences of the software that the program contains
	"integration/process":   {},
	"integration/wait":      {},
	"internal/lib/backoff":  {},
	"internal/lib/oserr":    {},
	"integration/script":    {}, // script reads test cases from text files, for all packages

	"compat/console/cluster": {"integration/process"}, // it starts the brokers for the tests in a browser

	"integration/search": {},

	"integration/internal/powerloss": {"integration/rawclient", "protocol/batch"}, // its clients send raw requests

	// sim runs several brokers in one goroutine. So it connects the parts of a broker itself, like the package broker.
	"integration/sim": {"internal/lineage", "internal/replication", "internal/bucket", "internal/bucket/buckettest", "internal/tier", "internal/tier/catalog", "internal/tier/identity", "internal/tier/uploader", "internal/tier/reader", "broker/api", "broker/balance", "broker/cluster/member", "broker/config", "broker/fetcher", "broker/inventory", "broker/replica", "broker/throttle", "controller", "controller/liveness", "controller/metadata", "controller/store", "internal/status/degraded", "logstore", "logstore/vfs", "protocol", "protocol/batch"},

	// kafkatest runs a broker inside the tests of Blumfeld's users. So it configures the package broker, like cli.
	// The metadata is in the store in memory: users of kafkatest must not need etcd.
	// To inject faults, it replaces handlers of broker/api. Its file system never syncs.
	"integration/kafkatest": {"admin", "broker", "broker/api", "broker/config", "cli/secure", "controller/store", "internal/fault", "logstore/vfs", "security/acl", "security/sasl", "internal/clusterfile"},

	// cluster has the faults and clients of all tests with several brokers. It damages disks through vfs, and builds batches for brokers
	// that no client would choose.
	"integration/cluster": {"integration/members", "integration/process", "logstore/vfs", "protocol/batch"},

	// bubble configures the package broker, like cli, with a network, a store and disks in memory.
	"integration/cluster/bubble": {"internal/bucket", "broker", "broker/config", "broker/network", "controller/store", "integration/cluster", "integration/memnet", "logstore/vfs"},
	"integration/commands":       {},

	// reset empties the store and the directories, and keeps the sockets for the next node.
	"broker/internal/listeners": {"broker/config", "broker/door", "broker/network", "broker/server"},

	"broker/internal/reset": {"broker/config", "broker/network", "broker/server", "controller/metadata", "controller/store", "logstore", "logstore/vfs"},

	// logrepair repairs damaged logs. readable finds the damage, also for search.
	"broker/internal/logrepair": {"broker/fetcher", "broker/internal/readable", "broker/peer", "broker/replica", "controller", "controller/metadata", "internal/kafka/rpc", "internal/status", "logstore"},
	"broker/internal/readable":  {"logstore", "protocol/batch"},

	// clientmetrics has the form of what clients have measured. collector takes it from them.
	"internal/clientmetrics":           {"admin", "internal/kafka/rpc"},
	"internal/clientmetrics/clientcmd": {"admin", "broker/config", "cli/call", "cli/terminal", "internal/clientmetrics"},
	"internal/clientmetrics/collector": {"broker/config", "controller/metadata", "internal/clientmetrics", "internal/kafka/rpc", "protocol/batch", "security/acl"},

	// doctor judges applications. examine asks the brokers for their evidence.
	"internal/doctor":            {"internal/clientmetrics", "admin", "internal/grouphistory", "internal/lib/spelling", "internal/status", "internal/queue", "internal/queue/queuestatus"},
	"internal/doctor/examine":    {"admin", "internal/doctor", "internal/kafka/rpc", "protocol/batch"},
	"internal/lib/spelling":      {},
	"internal/doctor/evidence":   {"internal/clientmetrics", "broker/replica", "controller/group", "controller/metadata", "internal/doctor", "internal/grouphistory", "internal/kafka/rpc", "protocol/batch", "security/acl", "internal/queue", "internal/queue/queuestatus"},
	"internal/doctor/writetimes": {},
	"internal/doctor/doctorcmd":  {"admin", "cli/call", "cli/terminal", "internal/doctor", "internal/doctor/examine", "internal/status"},

	// powerloss compares committed offsets with the logs that they point into.
	"broker/internal/powerloss": {"broker/offsetlog", "broker/replica", "controller/group", "controller/metadata", "internal/status", "logstore", "logstore/vfs"},

	// status judges the facts that admin reads. survey adds what each broker finds in its selfcheck.
	"internal/status/survey": {"internal/grouphistory", "admin", "internal/kafka/rpc", "internal/status", "internal/queue", "internal/queue/queuestatus"},
	"cli/internal/strayread": {"internal/kafka/rpc", "protocol/batch"},
	"broker/internal/strays": {"internal/tier/snapshots", "broker/peer", "broker/replica", "controller/metadata", "internal/kafka/rpc", "internal/status", "logstore", "protocol/batch", "security/acl"},

	"internal/mirror/fence":   {"admin", "internal/mirror", "internal/kafka/rpc", "security/acl"},
	"internal/mirror/acls":    {"internal/mirror/manager", "broker/peer", "controller", "controller/group", "controller/metadata", "controller/store", "controller/txn", "internal/mirror", "internal/mirror/source", "internal/kafka/rpc", "security/acl"},
	"internal/mirror/schemas": {"broker/config", "internal/mirror/manager", "broker/registry", "controller/metadata", "internal/mirror", "internal/mirror/source", "schema/registry"},

	"broker/internal/selfcheck": {"broker/peer", "internal/tier/identity", "internal/mirror", "internal/tier/snapshots", "internal/bucket", "internal/tier", "internal/tier/uploader", "internal/tier/reader", "admin", "broker/config", "broker/replica", "controller", "controller/metadata", "internal/kafka/rpc", "internal/status", "security/acl"},
	"internal/status":           {"admin"},

	// cli/cluster is `blumfeld cluster`. placement computes the plan of a move, without a connection.
	"cli/cluster":     {"cli/records", "admin", "admin/placement", "broker/config", "cli/call", "cli/terminal", "internal/kafka/rpc", "internal/lib/units", "internal/status", "internal/status/survey", "internal/audit", "internal/audit/collect", "broker/peer", "cli/internal/registryclient", "internal/clusterfile", "internal/clusterfile/plan", "internal/clusterfile/reconcile", "security/acl", "security/sasl"},
	"admin/placement": {},
	"compat/commands": {"compat/broker"}, // it starts an Apache Kafka for the tests of the commands

	"integration/groupcheck": {},                                                // groupcheck owns the rules for correct groups
	"integration/members":    {"integration/groupcheck", "integration/process"}, // members owns the members of groups in the tests with faults, and records their history for groupcheck
	"integration/operator":   {"integration/process", "integration/txncheck", "protocol/batch"},
	"integration/proxy":      {}, // proxy causes network faults between a client and its brokers
	"integration/soak":       {"compat/report", "integration/members", "integration/process", "integration/txncheck", "integration/workload", "integration/internal/queuecheck"},
	"integration/txncheck":   {},                                            // txncheck owns the rules for correct transactions
	"integration/workload":   {"integration/proxy", "integration/txncheck"}, // workload owns the clients of the tests with faults, and records their history for txncheck

	"broker/internal/finalupload": {"broker/config", "controller", "controller/metadata", "internal/tier/identity", "internal/tier/snapshots", "internal/tier/uploader"},
	"broker/internal/membership":  {"broker/cluster", "broker/config", "broker/inventory", "broker/join", "broker/logdirs", "broker/network", "broker/peer", "broker/repair", "broker/server", "broker/settings", "controller", "controller/metadata", "logstore/vfs", "security/acl", "security/certs"},
	"broker/internal/starttopics": {"broker/config", "broker/replica", "controller", "controller/metadata"},

	"cli/internal/clientfile": {"broker/config", "internal/lib/atomicfile", "security/certs", "security/jaas", "security/sasl", "internal/lib/textfile", "internal/kafka/clientconfig", "internal/lib/spelling"},

	"internal/bucket/buckettest":      {"internal/bucket"},
	"compat/tier":                     {},
	"compat/windows":                  {},
	"broker/internal/adminevents":     {"broker/config", "controller/metadata", "internal/audit", "internal/kafka/rpc", "internal/mirror", "security/acl"},
	"cli/internal/pod":                {"admin", "cli/call", "cli/terminal", "logstore/vfs"},
	"internal/audit":                  {"logstore/vfs"},
	"internal/audit/collect":          {"admin", "internal/audit", "internal/kafka/rpc"},
	"broker/internal/startfile":       {"broker/config", "broker/peer", "internal/clusterfile", "internal/clusterfile/reconcile"},
	"cli/internal/registryclient":     {"cli/call", "schema/registry"},
	"compat/clusterfile":              {"compat/broker", "compat/kafka", "compat/report", "integration/process"},
	"compat/kubernetes":               {},
	"examples/billing":                {},
	"internal/clusterfile":            {"admin", "admin/jsonl", "broker/config", "controller/metadata", "internal/lib/escape", "internal/lib/spelling", "internal/lib/textfile", "internal/lib/units", "schema", "schema/codec", "security/acl", "security/quota"},
	"internal/clusterfile/plan":       {"admin", "broker/config", "internal/clusterfile", "internal/retention", "security/acl", "security/quota"},
	"internal/clusterfile/reconcile":  {"admin", "internal/clusterfile", "internal/clusterfile/plan", "internal/clusterfile/seed", "internal/kafka/rpc", "internal/mirror", "security/acl", "security/quota"},
	"internal/clusterfile/seed":       {"admin", "admin/jsonl", "internal/clusterfile", "protocol/batch"},
	"internal/retention":              {"admin", "broker/config"},
	"broker/internal/queuereport":     {"broker/replica", "internal/kafka/rpc", "internal/queue", "internal/queue/queuestatus", "protocol/batch", "security/acl"},
	"broker/share/internal/chunk":     {"internal/queue", "protocol/batch"},
	"cli/internal/redrive":            {"cli/internal/topicread", "internal/kafka/listoffsets"},
	"cli/internal/topicread":          {"cli/call", "internal/kafka/listoffsets", "internal/kafka/rpc"},
	"compat/queues":                   {"compat/report", "integration/process"},
	"examples/queue":                  {},
	"integration/internal/queuecheck": {},
	"integration/internal/markdown":   {},
	"internal/queue":                  {"protocol/batch"},
	"internal/queue/queuestatus":      {"internal/queue"},
	"logstore/internal/journal":       {},
}

// everywhere lists the small packages that every package may import. Only tests and their tools need the last three.
var everywhere = []string{"internal/lib/system", "internal/lib/oserr", "internal/lib/background", "internal/lib/backoff", "internal/lib/histogram", "internal/lib/clocktest", "internal/lib/heaptest", "integration/wait"}

// allowedInTests lists additional packages that test files may import.
var allowedInTests = map[string][]string{
	"integration/search": {"broker/replica/isr", "controller/metadata", "internal/election", "internal/lineage", "internal/replication", "internal/tier", "logstore", "logstore/epoch", "protocol/batch"},

	"internal/tier/reader":   {"controller", "controller/metadata", "controller/store", "internal/tier/uploader", "logstore/vfs"},
	"internal/tier/catalog":  {"controller/store"},
	"internal/tier/identity": {"controller/store"},
	"internal/mirror/copier": {"controller/store", "logstore", "logstore/epoch", "logstore/vfs"},
	"internal/tier/uploader": {"controller/store", "logstore/vfs"},

	"internal/doctor/evidence": {"internal/doctor/writetimes"},

	"internal/clientmetrics/collector": {"controller/store"},

	"broker/internal/strays": {"logstore/vfs"},

	"internal/bucket/s3":      {"integration/memnet"},
	"internal/mirror/fence":   {"internal/kafka/wire"},
	"internal/mirror/source":  {"integration/memnet", "internal/kerberos/kerberostest"},
	"internal/fault/faultcmd": {"integration/memnet"},
	"internal/kerberos":       {"internal/kerberos/kerberostest"},
	"cli/call":                {"internal/kerberos/kerberostest"},
	"compat/windows":          {"integration/process", "integration/workload"},
	"compat/tier":             {"compat/broker", "integration/namespace", "integration/process", "integration/rawclient", "internal/bucket/s3", "protocol/batch"},

	"broker/balance": {"controller/liveness", "controller/store"},
	"broker/join":    {"controller/store", "integration/memnet"},

	"broker/registry/journal": {"controller/store"},

	"cli":                  {"integration/script"},                                                                                                                                    // a test holds docs/reference/commands.md
	"broker":               {"broker/kafkadir", "broker/share", "integration/memnet", "integration/process", "integration/rawclient", "protocol", "protocol/batch", "security/certs"}, // process.FreePort finds ports for brokers that fail to start
	"broker/door":          {"internal/kerberos/kerberostest", "security/login", "security/jaas"},
	"broker/cluster":       {"controller/store/storetest", "integration/process"},
	"broker/server":        {"integration/memnet", "integration/rawclient", "logstore", "logstore/vfs"},
	"broker/share/service": {"broker/markers", "controller/store", "controller/txn", "integration/rawclient"},
	"broker/trace":         {"integration/rawclient"},
	// The handlers' tests use partitions with a log in memory.
	"broker/api":       {"broker/markers", "broker/offsetlog", "broker/share/deadletter", "broker/share/sharetest", "controller/store", "logstore", "logstore/vfs"},
	"broker/console":   {"broker/network", "integration/kafkatest"}, // the tests open the pages of a real broker, one without a network
	"broker/markers":   {"controller", "logstore", "logstore/vfs"},
	"broker/offsetlog": {"controller", "controller/group/classic", "controller/store", "integration/script", "logstore/vfs"},
	"broker/fetcher":   {"controller/store", "integration/script"}, // the tests write metadata in the format of the store
	"broker/replica":   {"controller", "controller/store", "logstore/vfs"},
	"broker/search":    {"controller/metadata", "controller/store", "logstore/vfs"}, // the tests search partitions with a log in memory
	// The pure parts of replication have scripts as tests.
	"broker/replica/follow": {"integration/script"},
	"broker/replica/isr":    {"integration/script"},
	// A test checks that each version in ApiVersions has a test case in compat/differential/rows.
	"compat/differential":       {"broker/api"},
	"compat/mirror":             {"compat/broker", "compat/kafka", "integration/process", "internal/lib/backoff", "internal/mirror", "security/certs"},
	"compat/helm":               {"integration/namespace", "integration/process", "security/certs"},
	"compat/promises":           {"integration/members", "integration/process", "integration/workload", "internal/kafka/listoffsets"}, // clients work during a rolling update
	"broker/share":              {"integration/script"},
	"broker/share/state":        {"integration/script"},
	"broker/share/coordinator":  {"controller", "controller/store", "logstore/vfs"},
	"internal/election":         {"integration/script"},
	"controller/etcd":           {"controller", "controller/etcd/remote", "controller/liveness", "controller/metadata", "controller/store/storetest", "integration/process"}, // process holds the ports of voters that restart
	"controller/liveness":       {"integration/script"},
	"controller/group":          {"controller/etcd", "controller/group/grouptest", "integration/script"}, // the tests measure the cost of groups in the real store, etcd
	"controller/group/classic":  {"controller/group/grouptest", "integration/script"},
	"controller/group/consumer": {"controller/group/grouptest", "integration/script"},
	"controller/group/streams":  {"controller/group/grouptest", "integration/script"},
	"controller/group/share":    {"controller/group/grouptest", "integration/script"},
	"controller/store":          {"controller/store/storetest"},
	"controller/txn":            {"controller/etcd", "integration/script"}, // the tests measure the cost of transactions in the real store, etcd
	"integration":               {"integration/process"},
	"integration/node":          {"integration/internal/powerloss", "integration/namespace", "integration/process", "integration/txncheck", "integration/workload"},
	"integration/operator":      {"integration/namespace"},
	"integration/cluster":       {"broker/peer", "integration/namespace", "integration/workload", "security/certs"},
	"logstore":                  {"integration/script"},

	"broker/config":  {"integration/script"}, // a test holds docs/reference/properties.md
	"broker/metrics": {"integration/script"}, // a test holds docs/reference/metrics.md

	"integration/cluster/bubble": {"logstore", "internal/election", "internal/kerberos/kerberostest", "security/jaas", "security/sasl", "internal/mirror/fence", "internal/mirror/source", "security/acl", "internal/mirror", "admin", "broker/api", "cli", "cli/call", "cli/terminal", "internal/fault", "broker/health", "broker/join", "broker/peer", "controller/metadata", "integration/internal/powerloss", "integration/members", "integration/rawclient", "internal/lib/atomicfile", "internal/kafka/rpc", "broker/replica", "internal/kafka/listoffsets", "internal/tier", "internal/status", "internal/status/survey", "internal/version", "protocol", "protocol/batch", "security/certs", "internal/audit", "internal/audit/collect", "internal/clusterfile", "integration/internal/queuecheck"},
	"integration/secure":         {"broker/console", "integration/cluster", "integration/cluster/bubble", "integration/rawclient", "protocol", "security/certs", "admin", "internal/audit", "internal/audit/collect"},
	"integration/commands":       {"admin", "cli", "cli/call", "cli/kafkatools", "cli/terminal", "integration/cluster", "integration/cluster/bubble", "integration/kafkatest", "integration/process", "internal/doctor", "internal/doctor/examine", "internal/status", "logstore/vfs", "protocol/batch", "security/certs", "internal/audit", "broker/config"}, // a hanging transaction needs a batch that no client would send

	// The tests start voters: nodes that store the metadata.
	"controller/etcd/remote": {"controller/etcd", "controller/store/storetest"},
	"cli/internal/pod":       {"broker/join", "broker", "broker/config", "cli/container", "integration/memnet", "integration/process"},
	"compat/kubernetes":      {"security/certs"},
	"examples/billing":       {"integration/kafkatest"},
	"broker/share/leader":    {"broker/share/state", "controller", "controller/metadata", "controller/store", "logstore/vfs"},
	"examples/queue":         {"integration/kafkatest"},
}

// forbidden lists standard packages that a package must not import. Without "os" it cannot
// use files, and without "net" it cannot use connections.
var forbidden = map[string][]string{
	"broker/cluster/member":     {"net", "os"},
	"broker/cluster/seats":      {"net", "os"},
	"broker/disks":              {"net", "os"},
	"broker/inventory":          {"net", "os"},
	"broker/share":              {"net", "os"},
	"broker/share/state":        {"net", "os"},
	"controller":                {"net", "os"},
	"controller/group":          {"net", "os"},
	"controller/liveness":       {"net", "os"},
	"controller/metadata":       {"net", "os"},
	"controller/group/classic":  {"net", "os"},
	"controller/group/consumer": {"net", "os"},
	"controller/group/streams":  {"net", "os"},
	"controller/group/share":    {"net", "os"},
	"controller/shard":          {"net", "os"},
	"controller/store":          {"net", "os"},
	"controller/txn":            {"net", "os"},
	"logstore":                  {"net"},
	"logstore/checkpoint":       {"net", "os"},
	"logstore/compact":          {"net", "os"},
	"logstore/epoch":            {"net", "os"},
	"logstore/index":            {"net", "os"},
	"logstore/producer":         {"net", "os"},
	"logstore/vfs":              {"net"},
	"protocol":                  {"net", "os"},
	"protocol/batch":            {"net", "os"},
	"schema/registry":           {"net", "os"},
	"security/quota":            {"net", "os"},

	"internal/doctor":      {"net", "os"},
	"admin/placement":      {"net", "os"},
	"internal/status":      {"net", "os"},
	"integration/sim":      {"net", "os"},
	"integration/txncheck": {"net", "os"},

	"integration/groupcheck":      {"net", "os"},
	"controller/group/membership": {"net", "os"},
}

const etcdPackage = "controller/etcd"

// goPackage is a package in the output of go list -json.
type goPackage struct {
	ImportPath   string
	Dir          string
	Name         string
	GoFiles      []string
	Imports      []string
	TestImports  []string
	XTestImports []string
}

// path returns the path of the package in the module, for example "controller/group".
func (p goPackage) path(module string) string {
	return strings.TrimPrefix(strings.TrimPrefix(p.ImportPath, module), "/")
}

// listPackages returns the path and all packages of the module, including files behind test build tags.
func listPackages(t *testing.T) (module string, packages []goPackage) {
	t.Helper()
	run := func(args ...string) []byte {
		cmd := exec.Command("go", args...)
		cmd.Dir = ".."
		var stderr bytes.Buffer
		cmd.Stderr = &stderr
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("go %s: %v\n%s", strings.Join(args, " "), err, &stderr)
		}
		return out
	}
	module = strings.TrimSpace(string(run("list", "-m")))
	for dec := json.NewDecoder(bytes.NewReader(run("list", "-tags", "long,system,history,helm,synctests", "-json", "./..."))); ; {
		var p goPackage
		switch err := dec.Decode(&p); {
		case errors.Is(err, io.EOF):
			return module, packages
		case err != nil:
			t.Fatal(err)
		}
		packages = append(packages, p)
	}
}

func TestImportDirections(t *testing.T) {
	module, packages := listPackages(t)
	for _, p := range packages {
		pkg := p.path(module)
		targets, listed := allowed[pkg]
		if !listed {
			t.Errorf("package %q is not in the map of imports_test.go: add it with its allowed imports", pkg)
			continue
		}
		check := func(kind string, imports, also []string) {
			for _, path := range imports {
				target, ours := strings.CutPrefix(path, module+"/")
				switch {
				case ours && target != pkg && !slices.Contains(everywhere, target) && !slices.Contains(targets, target) && !slices.Contains(also, target):
					t.Errorf("package %q %s %q, which the map of imports does not allow", pkg, kind, target)
				case strings.HasPrefix(path, "go.etcd.io/") && pkg != etcdPackage && !strings.HasPrefix(pkg, etcdPackage+"/"):
					t.Errorf("package %q %s %s, which only %s may import", pkg, kind, path, etcdPackage)
				}
			}
		}
		check("imports", p.Imports, nil)
		check("imports in its tests", slices.Concat(p.TestImports, p.XTestImports), append([]string{"internal/bucket", "internal/bucket/buckettest"}, allowedInTests[pkg]...))
		for _, path := range forbidden[pkg] {
			if slices.Contains(p.Imports, path) {
				t.Errorf("package %q imports %q, but it must not use files or connections", pkg, path)
			}
		}
	}
}

// The map has no cycles, and it has an entry for each package that another package may
// import.
func TestImportMapHasNoCycle(t *testing.T) {
	const (
		unseen = iota
		open
		done
	)
	state := map[string]int{}
	var visit func(pkg string, path []string)
	visit = func(pkg string, path []string) {
		path = append(path, pkg)
		switch state[pkg] {
		case open:
			t.Errorf("the map of imports has a cycle: %s", strings.Join(path, " -> "))
			return
		case done:
			return
		}
		state[pkg] = open
		for _, target := range allowed[pkg] {
			if _, ok := allowed[target]; !ok {
				t.Errorf("package %q may import %q, which is not in the map of imports", pkg, target)
			}
			visit(target, path)
		}
		state[pkg] = done
	}
	for pkg := range allowed {
		visit(pkg, nil)
	}
}
