// Package inventory owns the evidence of what a broker's log directories had. At a start it collects the facts for package disks, tells the
// cluster about lost logs, and keeps the partitions away from them. While the broker runs, it keeps the evidence up to date.
//
// This package must not know clients or connections, and it makes no decision about a loss.
//
// # Files
//
// Each log directory has these files. Kafka has none of them, and older versions of the program ignore the last four.
//
//	broker.epoch    the broker epoch of the last registration in a cluster
//	broker.dirs     the number of log directories; a user can delete the file to accept that directories are lost
//	broker.stamp    the directory's id and its stamp; see package disks. Without the file, the id is the one in meta.properties
//	broker.mark     how new the metadata was that the broker has seen in a cluster; see package rollback
//	broker.cluster  the cluster id, only in a new directory whose meta.properties had to stay without it
//	broker.logs     one line for each log: topic id, partition, topic, and either "log" or a loss. A later line replaces an earlier one
//
// From format 5 on, the manifest of the directory has the list of logs, and there is no broker.logs.
//
// # Order
//
// A start reports its losses to the cluster, then writes them to the list, and only then replaces the evidence from which it has learned
// them. So after a crash at any point, the next start finds the same losses.
package inventory
