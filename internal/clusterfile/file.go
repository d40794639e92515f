// Package clusterfile implements the cluster file, which declares the topics, schemas, users, ACLs, quotas and group
// settings of a cluster. It owns the format: parsing, validation and encoding. It does not depend on a running
// cluster; package plan compares a file with one, and package reconcile applies the result.
package clusterfile

import (
	"fmt"
	"io"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"blumfeld/admin"
	"blumfeld/security/acl"
)

// File is a validated cluster file, including the contents of the files and variables that it refers to.
type File struct {
	Topics  []Topic
	Schemas []Subject // each after the subjects that it references
	Users   []User
	ACLs    []ACL
	Quotas  []Quota
	Groups  []Group

	Warnings   []string
	Incomplete bool // the text begins with IncompleteMarker
}

// Topic is an entry of the topics section.
type Topic struct {
	Position
	Name       string
	Partitions int32 // 0: the broker's default
	Replicas   int16 // 0: the broker's default
	Config     Config
	Records    []Record
}

// Config maps configuration keys to their values, in the form that the protocol uses.
type Config map[string]string

// Record is a seed record. Its partition is -1 and its timestamp is zero unless the file sets them.
type Record struct {
	Position
	*kgo.Record
	// KeySchema and ValueSchema name the declared schema with which a part is encoded, if any. The part lacks its
	// prefix, because only the registry knows the schema's ID.
	KeySchema, ValueSchema SchemaVersion
}

// SchemaVersion identifies a declared schema. The zero value is none.
type SchemaVersion struct {
	Subject string
	Index   int // in Subject.Versions
}

// Subject is an entry of the schemas section.
type Subject struct {
	Position
	Name          string
	Compatibility sr.CompatibilityLevel // 0: not managed
	Versions      []Schema              // oldest first
}

// Schema is one version of a subject.
type Schema struct {
	Position
	Type       sr.SchemaType
	Text       string
	References []Reference
}

// Reference names a schema that another one uses.
type Reference struct {
	Name, Subject string
	// Version counts the entries of Subject.Versions from 1 if the file declares the subject, because version numbers
	// differ between registries. Otherwise it is the registry's version number. 0 means the last one.
	Version int
}

// User is an entry of the users section.
type User struct {
	Position
	Name       string
	Password   Secret // empty: the credentials are managed elsewhere
	Mechanisms []admin.Credential
	// ExplicitMechanisms is false if Mechanisms are the defaults, which apply only to a new user.
	ExplicitMechanisms bool
}

// Secret is a string that is never formatted or encoded.
type Secret string

// Format implements fmt.Formatter.
func (Secret) Format(f fmt.State, _ rune) { io.WriteString(f, "[hidden]") }

// MarshalText implements encoding.TextMarshaler.
func (Secret) MarshalText() ([]byte, error) { return []byte("[hidden]"), nil }

// ACL is one of the bindings that an entry of the acls section expands to.
type ACL struct {
	Position
	acl.Binding
}

// Quota is an entry of the quotas section.
type Quota struct {
	Position
	admin.Quota
}

// Group is an entry of the groups section.
type Group struct {
	Position
	Name   string
	Config Config
}

// Position is a line of a file. Line is 0 for the file as a whole.
type Position struct {
	Path string
	Line int
}

// Errorf returns a Problem at this position. It formats like fmt.Errorf.
func (p Position) Errorf(format string, args ...any) *Problem {
	return &Problem{p, fmt.Errorf(format, args...)}
}

// Problem is a reason why a file is invalid or cannot be applied to a cluster.
type Problem struct {
	Position
	Err error
}

func (p *Problem) Error() string {
	switch {
	case p.Path == "":
		return p.Err.Error()
	case p.Line == 0:
		return fmt.Sprintf("%s: %v", p.Path, p.Err)
	}
	return fmt.Sprintf("%s:%d: %v", p.Path, p.Line, p.Err)
}

func (p *Problem) Unwrap() error { return p.Err }

// Problems is an error with one line for each problem.
type Problems []*Problem

// maxReported limits the lines of an error, because one mistake in a generated file can repeat for every entry.
const maxReported = 20

// Lines returns the messages to show.
func (list Problems) Lines() []string {
	var lines []string
	for _, p := range list[:min(len(list), maxReported)] {
		lines = append(lines, p.Error())
	}
	if len(list) > maxReported {
		lines = append(lines, fmt.Sprintf("and %d more", len(list)-maxReported))
	}
	return lines
}

func (list Problems) Error() string { return strings.Join(list.Lines(), "\n") }

func (list Problems) Unwrap() []error {
	errs := make([]error, len(list))
	for i, p := range list {
		errs[i] = p
	}
	return errs
}

// Err returns the list as an error, or nil if it is empty.
func (list Problems) Err() error {
	if len(list) == 0 {
		return nil
	}
	return list
}
