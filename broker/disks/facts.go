package disks

import "blumfeld/controller/metadata"

// Facts is what a broker knows at its start.
type Facts struct {
	Dirs       []Dir
	Registered []metadata.Directory // the directories of the last run, as the cluster knows them; empty if it knows none
	Replicas   []Replica            // the replicas that the metadata places on this broker
}

// Dir is a directory of log.dirs.
type Dir struct {
	Path     string
	Offline  bool // the other fields are not known
	ID       [16]byte
	Stamp    int64
	Metadata bool // it has the only copy of the metadata, and so of Facts.Registered
	Empty    bool // it has no logs
	Named    bool // meta.properties has a cluster id
	Count    int  // the number of directories that the file broker.dirs has; 0 without the file
}

// Replica has the traces of one replica in the directories.
type Replica struct {
	Logs       []Log // usually one; a crash during a move leaves two
	Listed     bool  // a directory knows that it had the log, or has an unfinished copy of it
	Start, End int64 // the offsets that the log is known to have had
	Loss       Loss  // the loss that an earlier start has found, if any
	Awaited    bool  // the partition has had no leader since this replica was reported lost
}

// Log is the folder of a replica.
type Log struct {
	Dir       int    // index in Facts.Dirs
	Unchecked bool   // the log cannot be opened now
	Lacks     string // what the log lacks of its flushed records; "" if nothing
	Prefix    bool   // it lacks only its end
	Old       bool   // an earlier start has found that this folder is an old copy
	Replaced  bool   // a move may have replaced it with a log in another directory
}

// Cause is the reason for a loss. Its text is stored in the directories.
type Cause string

// The causes. The zero value means no loss.
const (
	Directory Cause = "directory" // a directory is missing
	Folder    Cause = "folder"    // the folder of the log is missing
	Files     Cause = "files"     // files of the log are missing, too short or damaged
	Rebuilt   Cause = "rebuilt"   // like Files, but a rebuild of the metadata has opened the log, so the log no longer shows it
	OldCopy   Cause = "old-copy"  // the log, or its directory, is a copy from an earlier time
)

// Loss describes what a replica has lost.
type Loss struct {
	Cause    Cause
	Detail   string // for users
	Accepted bool   // the user has given up the records
}
