package reconcile

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/sr"

	"blumfeld/internal/clusterfile"
	"blumfeld/internal/clusterfile/plan"
)

// Export returns the file of a running cluster. gaps says which parts of the cluster it lacks, for example because the
// caller may not describe them. The file's warnings name what it omits by design.
func Export(ctx context.Context, cluster Cluster) (_ *clusterfile.File, gaps []error, _ error) {
	e := &exporter{session: newSession(cluster)}
	if err := e.readBrokers(ctx); err != nil {
		return nil, nil, err
	}
	sections := []struct {
		name string
		read func(context.Context) error
	}{
		{"topics", e.exportTopics}, {"schemas", e.exportSchemas}, {"users", e.exportUsers},
		{"acls", e.exportACLs}, {"quotas", e.exportQuotas}, {"groups", e.exportGroups},
	}
	for _, section := range sections {
		if err := section.read(ctx); err != nil {
			gaps = append(gaps, fmt.Errorf("%s: %w", section.name, err))
		}
	}
	return &e.file, gaps, ctx.Err()
}

type exporter struct {
	*session
	file clusterfile.File
}

func (e *exporter) warnf(format string, args ...any) {
	e.file.Warnings = append(e.file.Warnings, fmt.Sprintf(format, args...))
}

func (e *exporter) exportTopics(ctx context.Context) error {
	brokers, err := e.countBrokers(ctx)
	if err != nil {
		return err
	}
	var topics map[string]*plan.Topic
	err = e.retryWhileTopicsChange(ctx, func() error {
		existing, err := e.findTopics(ctx, nil)
		if err == nil {
			topics, err = e.describeTopics(ctx, existing)
		}
		return err
	})
	if err != nil {
		return err
	}

	for _, name := range slices.Sorted(maps.Keys(topics)) {
		have := topics[name]
		if have.Mirrored {
			e.warnf("topic %s is omitted, because a mirror manages it", name)
			continue
		}
		t := clusterfile.Topic{Name: name, Partitions: int32(len(have.Partitions))}
		t.Config = plan.Overrides(have.Settings)
		if brokers > 1 { // a single broker's replication factor must not carry over to a cluster
			t.Replicas = int16(have.Replicas)
		}
		e.file.Topics = append(e.file.Topics, t)
	}
	return e.checkAllTopicsVisible(ctx)
}

func (e *exporter) exportUsers(ctx context.Context) error {
	users, err := e.admin.Users(ctx)
	for _, u := range users {
		e.file.Users = append(e.file.Users, clusterfile.User{Name: u.Name, Mechanisms: u.Credentials})
	}
	return err
}

func (e *exporter) exportACLs(ctx context.Context) error {
	access, err := e.readAccess(ctx, false)
	for _, b := range access.ACLs {
		if plan.IsStandIn(b) {
			err = errors.New("a stored ACL is corrupt; see blumfeld acl list")
		} else {
			e.file.ACLs = append(e.file.ACLs, clusterfile.ACL{Binding: b})
		}
	}
	return err
}

func (e *exporter) exportQuotas(ctx context.Context) error {
	quotas, err := e.admin.Quotas(ctx)
	for _, q := range quotas {
		entity := clusterfile.EntityKey(q.Entity)
		if entity.User.Text == clusterfile.DefaultEntity || entity.ClientID.Text == clusterfile.DefaultEntity {
			err = fmt.Errorf("a quota for the literal name %s cannot be written in a file", clusterfile.DefaultEntity)
		} else {
			e.file.Quotas = append(e.file.Quotas, clusterfile.Quota{Quota: q})
		}
	}
	return err
}

func (e *exporter) exportGroups(ctx context.Context) error {
	groups, err := e.readGroups(ctx, nil, true)
	if errors.Is(err, kerr.UnsupportedVersion) {
		e.warnf("%v", err)
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		if values := plan.Overrides(groups[name]); len(values) > 0 {
			e.file.Groups = append(e.file.Groups, clusterfile.Group{Name: name, Config: values})
		}
	}
	return err
}

func (e *exporter) exportSchemas(ctx context.Context) error {
	if e.Registry == nil {
		return nil
	}
	names, err := e.Registry.Subjects(ctx)
	if err != nil {
		return err
	}

	slices.Sort(names)
	stored := make(map[string][]sr.SubjectSchema)
	for _, name := range names {
		if stored[name], err = e.readVersions(ctx, name); err != nil {
			return fmt.Errorf("subject %s: %w", name, err)
		}
	}
	for _, name := range names {
		s := clusterfile.Subject{Name: name}
		if s.Compatibility, err = ownCompatibility(ctx, e.Registry, name); err != nil {
			return fmt.Errorf("subject %s: %w", name, err)
		}
		for _, version := range stored[name] {
			if version.SchemaMetadata != nil || version.SchemaRuleSet != nil {
				e.warnf("the metadata and rules of version %d of subject %s are omitted", version.Version, name)
			}
			schema, err := exportSchema(version.Schema, stored)
			if err != nil {
				return fmt.Errorf("subject %s: %w", name, err)
			}
			s.Versions = append(s.Versions, schema)
		}
		e.file.Schemas = append(e.file.Schemas, s)
	}
	return nil
}

// readVersions sends one request at a time, unlike sr.Client.Schemas.
func (e *exporter) readVersions(ctx context.Context, subject string) ([]sr.SubjectSchema, error) {
	numbers, err := e.Registry.SubjectVersions(ctx, subject)
	if err != nil {
		return nil, err
	}
	slices.Sort(numbers)
	versions := make([]sr.SubjectSchema, len(numbers))
	for i, number := range numbers {
		if versions[i], err = e.Registry.SchemaByVersion(ctx, subject, number); err != nil {
			return nil, err
		}
	}
	return versions, nil
}

// exportSchema renumbers references, because deleted versions leave gaps that a file does not have.
func exportSchema(s sr.Schema, stored map[string][]sr.SubjectSchema) (clusterfile.Schema, error) {
	out := clusterfile.Schema{Type: s.Type, Text: s.Schema}
	for _, r := range s.References {
		ref := clusterfile.Reference{Name: r.Name, Subject: r.Subject, Version: r.Version}
		if versions, exported := stored[r.Subject]; exported {
			isReferenced := func(v sr.SubjectSchema) bool { return v.Version == r.Version }
			ref.Version = 1 + slices.IndexFunc(versions, isReferenced)
		}
		if ref.Version <= 0 {
			return out, fmt.Errorf("reference %s names version %d of %s, which is deleted",
				r.Name, r.Version, r.Subject)
		}
		out.References = append(out.References, ref)
	}
	return out, nil
}
