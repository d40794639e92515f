// Package metadata holds the cluster's metadata as one immutable [Image]: topics, partitions, brokers, configurations,
// features and producer ids. It owns the keys and the values in the store, and it builds an Image from them: [Load]
// reads all keys, [Replay.Apply] applies later changes. It also writes and reads backups of the store.
//
// This package must not know why the metadata changes: package controller makes the decisions.
//
// # Keys
//
// All keys begin with "meta/", and one watch covers them. Groups and transactions have other prefixes, so that this watch
// does not deliver their changes: clients change them much more often than administrators change metadata.
//
//	meta/format                             level of the stored formats; a node refuses a level that it does not know
//	meta/acls/<hash of the value>           one ACL
//	meta/cluster-id                         the cluster id, 22 characters, as in meta.properties
//	meta/controller                         the active controller and some of its properties, in a cluster with several brokers
//	meta/brokers/<id>                       registration of one broker
//	meta/configs/brokers/<id>               dynamic configuration of one broker; an empty <id> means all brokers
//	meta/configs/client-metrics/<name>      configuration of a client metrics subscription (KIP-714)
//	meta/configs/groups/<group>             dynamic configuration of one group (KIP-1000)
//	meta/configs/topics/<topic id>          dynamic configuration of one topic
//	meta/deleted/<topic id>                 a user has deleted this topic; only the newest are kept
//	meta/features                           finalized levels of the cluster's features (KIP-584)
//	meta/first-users/<name>                 a user from the configuration of a node was stored, and is not stored again
//	meta/join-tokens/<hash>                 when a token for --join expires
//	meta/last-member                        the highest id that a member has had
//	meta/members/<id>                       public key and address of one node of a joined cluster
//	meta/mirror-logins/<name>               credentials of one mirror
//	meta/mirrors/<name>                     settings of one mirror, as JSON
//	meta/names/<name with . as _>           prevents two topics with colliding metric names
//	meta/names/~<name in lower case>        the same for names that differ in case, if a log directory ignores case
//	meta/nodes/<id>                         what one node can read, its log directories, and its proof of the store
//	meta/partitions/<topic id>/<partition>  state of one partition; <partition> has ten digits, so that the order is numeric
//	meta/producer-ids                       the first producer id that no broker has reserved yet
//	meta/quotas/<hash of the entity>        the client quotas of one entity
//	meta/rebuild                            exists while the metadata is being rebuilt
//	meta/roster                             written with each meta/nodes/<id>, so that one condition covers all nodes
//	meta/secret                             random text, from which the salts of unknown users are made
//	meta/skipped                            stands for the revisions that an old copy of the store has lost
//	meta/tier-identity                      which store is the cluster's
//	meta/tier-owner                         whether this cluster may change its objects in the bucket
//	meta/tier/<topic id>/<partition>        what the bucket has of one partition
//	meta/tokens/<id>                        one delegation token, without its HMAC
//	meta/topics/<name>                      id of the topic and number of its partitions
//	meta/users/<name>                       SCRAM credentials of one user
//	meta/voters                             the controllers, if a request has changed them since the cluster was formed
//
// A topic id in a key has Kafka's text form (22 characters of URL base64).
//
// Values have the wire format of protocol buffers (codec.go). A decoder skips unknown fields, so a newer broker may add
// fields. A change that an older broker would misread needs a new level of meta/format; see [Image.Format].
//
// # Invariants
//
//   - A topic exists if and only if meta/topics/<name> exists. The keys of its partitions are written in the same
//     transaction. If there are too many partitions for one transaction, earlier transactions write their keys. An
//     Image shows a partition only if its number is below the number of partitions in meta/topics/<name>. The
//     controller removes the keys of all other partitions when it starts or when its term begins.
//   - Deleting a topic removes all its keys, and writes meta/deleted/<topic id>, in one transaction.
//   - PartitionEpoch counts the changes of a partition. It has 32 bits, as in Kafka. So it cannot be a revision of the
//     store, which has 64 bits.
//   - Except for meta/topics and meta/names, all keys of a topic contain the topic's id, not its name. A new topic of the
//     same name inherits nothing.
package metadata
