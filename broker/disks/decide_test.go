package disks

import (
	"slices"
	"testing"

	"blumfeld/controller/metadata"
)

func dir(id byte, stamp int64) Dir {
	return Dir{Path: "/" + string('a'+rune(id)), ID: [16]byte{id}, Stamp: stamp, Named: true, Count: 2}
}

func TestDecide(t *testing.T) {
	a, b := dir(1, 5), dir(2, 5)
	known := []metadata.Directory{{ID: a.ID, Stamp: 5}, {ID: b.ID, Stamp: 5}}
	bAway := []metadata.Directory{known[0], {ID: b.ID, Stamp: 5, Away: true}}
	empty, vouched, aVouched := Dir{ID: [16]byte{3}}, Dir{ID: [16]byte{3}, Named: true}, a
	aVouched.Count = 0
	inB := []Log{{Dir: 1}}
	for _, tt := range []struct {
		name       string
		dirs       []Dir
		registered []metadata.Directory
		replica    Replica
		state      State
		cause      Cause
		accepted   bool
	}{
		{"as it was", []Dir{a, b}, known, Replica{Logs: inB}, Whole, "", false},
		{"a crash came before the stamp was registered", []Dir{a, dir(2, 6)}, known, Replica{Logs: inB}, Whole, "", false},
		{"a crash came before the log was created", []Dir{a, b}, known, Replica{}, New, "", false},
		{"a directory is added", []Dir{a, b, empty}, known, Replica{}, New, "", false},
		{"the folder was moved to a new directory", []Dir{a, empty}, known, Replica{Logs: inB}, Whole, "", false},
		{"the folder is removed", []Dir{a, b}, known, Replica{Listed: true}, Lost, Folder, false},
		{"a file is removed", []Dir{a, b}, known, Replica{Logs: []Log{{Lacks: "x"}}}, Lost, Files, false},
		{"the disk is full", []Dir{a, b}, known, Replica{Logs: []Log{{Unchecked: true}}, Awaited: true}, Unknown, "", false},
		{"a disk has failed", []Dir{empty, {Offline: true}}, known, Replica{Listed: true}, Unknown, "", false},
		{"a disk is not mounted", []Dir{a, empty}, known, Replica{}, Lost, Directory, false},
		{"the user has added the cluster id", []Dir{a, vouched}, known, Replica{}, Lost, Directory, true},
		{"the user has kept meta.properties", []Dir{a, {ID: b.ID, Named: true, Empty: true}}, known, Replica{}, Lost, Directory, true},
		{"a directory is left out", []Dir{a}, known, Replica{}, Lost, Directory, false},
		{"the user has deleted broker.dirs", []Dir{aVouched}, known, Replica{}, Lost, Directory, true},
		{"this does not accept a removed folder", []Dir{aVouched, b}, known, Replica{Listed: true}, Lost, Folder, false},
		{"the disk is still away", []Dir{a}, bAway, Replica{Loss: Loss{Cause: Directory}}, Lost, Directory, false},
		{"a topic is new while a disk is away", []Dir{a}, bAway, Replica{}, New, "", false},
		{"the disk is back", []Dir{a, b}, bAway, Replica{Logs: inB, Awaited: true, Loss: Loss{Cause: Directory}}, Whole, "", false},
		{"the disk is back, but the partition has gone on", []Dir{a, b}, bAway, Replica{Logs: inB}, Lost, OldCopy, false},
		{"an old copy", []Dir{a, dir(2, 4)}, known, Replica{Logs: inB}, Lost, OldCopy, false},
		{"an old copy with the metadata", []Dir{{ID: a.ID, Stamp: 5, Metadata: true}, dir(2, 7)}, known, Replica{Logs: []Log{{}}}, Lost, OldCopy, false},
		{"a crash came before the metadata had the stamp", []Dir{{ID: a.ID, Stamp: 5, Metadata: true}, dir(2, 6)}, known, Replica{Logs: []Log{{}}}, Whole, "", false},
		{"an old copy from before the topic", []Dir{a, dir(2, 4)}, known, Replica{}, Lost, OldCopy, false},
		{"an old copy beside its original", []Dir{a, dir(1, 4), b}, known, Replica{Logs: []Log{{}, {Dir: 1}}}, Whole, "", false},
		{"a forgotten directory", []Dir{a, dir(7, 9)}, known, Replica{Logs: inB, Awaited: true}, Lost, OldCopy, false},
		{"an accepted old copy", []Dir{a, b}, known, Replica{Logs: []Log{{Old: true}}, Loss: Loss{Cause: OldCopy, Accepted: true}}, Lost, OldCopy, true},
		{"another loss than the accepted one", []Dir{a, b}, known, Replica{Logs: []Log{{Lacks: "x"}}, Loss: Loss{Cause: Folder, Accepted: true}}, Lost, Files, false},
		{"old data has no evidence", []Dir{dir(1, 0), dir(2, 0)}, nil, Replica{}, New, "", false},
		{"old data, and a disk is not mounted", []Dir{dir(1, 0), empty}, nil, Replica{}, Lost, Directory, false},
		{"old data, and a directory is left out", []Dir{dir(1, 0)}, nil, Replica{}, Lost, Directory, false},
		{"a restore leaves no generation number to compare", []Dir{a, dir(2, 4)}, nil, Replica{Logs: inB}, Whole, "", false},
		{"a restore does not hide missing files", []Dir{a, b}, nil, Replica{Logs: []Log{{Lacks: "x"}}}, Lost, Files, false},
		{"a restore on a new machine", []Dir{vouched}, nil, Replica{}, Lost, Directory, true},
	} {
		got := Decide(Facts{Dirs: tt.dirs, Registered: slices.Clone(tt.registered), Replicas: []Replica{tt.replica}}).Replicas[0]
		if got.State != tt.state || got.Loss.Cause != tt.cause || got.Loss.Accepted != tt.accepted {
			t.Errorf("%s: %+v, want state %d, cause %q, accepted %t", tt.name, got, tt.state, tt.cause, tt.accepted)
		}
	}
}
