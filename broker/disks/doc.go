// Package disks owns one decision: whether a replica that a broker finds at its start has everything that it is known to have had.
// [Decide] is a pure function. The start, the commands import, restore and recover, and the simulation all call it.
//
// This package must not know files or the metadata store. Package inventory collects the facts, and acts on the decision.
//
// # Directories
//
// A broker registers the id and the stamp of each log directory (KIP-858). It raises the stamp first in the directory and then in the
// cluster, so no crash leaves a directory with a lower stamp than the cluster knows, or with more than one above it.
//
//	the directory                                   is
//	cannot be read                                  Offline
//	has the metadata, and another one is far ahead  Old
//	is registered, and has at least its stamp       Current, or Returned if the broker has run without it
//	is not registered, and was never stamped        Current: the user has added it
//	any other                                       Old: a copy from an earlier time
//
// A registered id that no directory has is a missing directory. An older version of the program has registered nothing. Then a
// directory is missing if one has no cluster id yet, or if log.dirs is shorter than broker.dirs says.
//
// # Replicas
//
// The first row that applies decides.
//
//	the replica has                                                        verdict
//	only logs in Old directories, or in Returned ones that its partition   Lost: OldCopy
//	  has not waited for
//	a log that restore or recover has found short                          Lost: Rebuilt
//	only the source of a move, and a directory is or was missing           Lost: Directory
//	a log that cannot be checked now                                       Unknown
//	a log that lacks flushed records                                       Lost: Files
//	a log                                                                  Whole
//	no log, and a directory is Offline                                     Unknown
//	no log, and an earlier start has found it lost                         Lost, for the same cause
//	no log, and a directory is missing                                     Lost: Directory
//	no log, although a directory lists it or has an unfinished copy        Lost: Folder
//	no log, and a directory is Old                                         Lost: OldCopy, or Directory if it has only meta.properties
//	no log, and its partition waits for it                                 Lost: Folder
//	no log, nothing is registered, and the user has vouched                Lost: Directory
//	no log                                                                 New
//
// A power failure leads to no loss: a log is listed only after its folder is durable, and only flushed records count.
package disks
