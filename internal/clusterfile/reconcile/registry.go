package reconcile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"

	"blumfeld/internal/clusterfile"
	"blumfeld/internal/clusterfile/plan"
)

// Special version numbers: the latest version, and those that the compatibility level selects.
const (
	latestVersion = -1
	allVersions   = -2
)

// registry applies the schemas section.
type registry struct {
	client   *sr.Client
	subjects []clusterfile.Subject
	declared map[string]clusterfile.Subject

	// What the registry has of the declared schemas. apply adds those that it registers.
	state map[string]plan.Subject
	ids   map[clusterfile.SchemaVersion]int
}

func newRegistry(client *sr.Client, file *clusterfile.File) *registry {
	r := &registry{
		client: client, subjects: file.Schemas,
		declared: make(map[string]clusterfile.Subject), state: make(map[string]plan.Subject),
		ids: make(map[clusterfile.SchemaVersion]int),
	}
	for _, s := range file.Schemas {
		r.declared[s.Name] = s
	}
	return r
}

// isNotFound excludes a bare 404, which comes from a server that is not a registry.
func isNotFound(err error) bool {
	response, ok := errors.AsType[*sr.ResponseError](err)
	return ok && response.ErrorCode/100 == http.StatusNotFound
}

// schemaError gives a rejection by the registry the position of the schema.
func schemaError(at clusterfile.Position, subject string, err error) error {
	if _, rejected := errors.AsType[*sr.ResponseError](err); rejected {
		return clusterfile.Problems{at.Errorf("subject %s: %w", subject, err)}
	}
	return err
}

func (r *registry) read(ctx context.Context) (map[string]plan.Subject, error) {
	if r.client == nil {
		return nil, clusterfile.Problems{r.subjects[0].Errorf("the cluster has no schema registry")}
	}
	for _, s := range r.subjects {
		if err := r.readSubject(ctx, s); err != nil {
			return nil, schemaError(s.Position, s.Name, err)
		}
	}
	return r.state, nil
}

func (r *registry) readSubject(ctx context.Context, s clusterfile.Subject) error {
	_, err := r.client.SubjectVersions(ctx, s.Name)
	if err != nil && !isNotFound(err) {
		return err
	}
	have := plan.Subject{Exists: err == nil, Versions: make([]int, len(s.Versions))}
	if s.Compatibility != 0 {
		if have.Compatibility, err = ownCompatibility(ctx, r.client, s.Name); err != nil {
			return err
		}
	}
	r.state[s.Name] = have

	for i, version := range s.Versions {
		schema, complete, err := r.resolve(ctx, version)
		if err != nil {
			return err
		}
		if !complete || !have.Exists {
			continue
		}
		found, err := r.client.LookupSchema(ctx, s.Name, schema)
		if err != nil && !isNotFound(err) {
			return err
		}
		r.remember(s.Name, i, found)
	}
	return nil
}

func (r *registry) remember(subject string, index int, registered sr.SubjectSchema) {
	r.state[subject].Versions[index] = registered.Version
	r.ids[clusterfile.SchemaVersion{Subject: subject, Index: index}] = registered.ID
}

// ownCompatibility returns 0 if the subject inherits its level.
func ownCompatibility(ctx context.Context, client *sr.Client, subject string) (sr.CompatibilityLevel, error) {
	result := client.Compatibility(ctx, subject)[0]
	if isNotFound(result.Err) {
		return 0, nil
	}
	return result.Level, result.Err
}

// resolve gives the references of a schema their version numbers. complete is false if it references a declared schema
// that is not registered yet.
func (r *registry) resolve(ctx context.Context, s clusterfile.Schema) (_ sr.Schema, complete bool, _ error) {
	out := sr.Schema{Schema: s.Text, Type: s.Type}
	complete = true
	for _, ref := range s.References {
		version := ref.Version
		if target, declared := r.declared[ref.Subject]; declared {
			version = r.state[ref.Subject].Versions[target.Index(ref)]
		} else {
			found, err := r.client.SchemaByVersion(ctx, ref.Subject, cmp.Or(version, latestVersion))
			if err != nil {
				return out, false, fmt.Errorf("reference %s: %w", ref.Name, err)
			}
			version = found.Version
		}
		complete = complete && version > 0
		out.References = append(out.References,
			sr.SchemaReference{Name: ref.Name, Subject: ref.Subject, Version: version})
	}
	return out, complete, nil
}

// validate checks the first new version of each subject. A registry cannot check a schema against versions, references
// or a level that it does not have yet. That is why schemas are applied before everything else.
func (r *registry) validate(ctx context.Context, steps []plan.SchemaStep) error {
	var problems clusterfile.Problems
	for _, step := range steps {
		name := step.Subject.Name
		if !r.state[name].Exists || step.SetCompatibility || len(step.Register) == 0 {
			continue
		}
		version := step.Subject.Versions[step.Register[0]]
		schema, complete, err := r.resolve(ctx, version)
		if err != nil {
			return schemaError(version.Position, name, err)
		}
		if !complete {
			continue
		}
		result, err := r.client.CheckCompatibility(sr.WithParams(ctx, sr.Verbose), name, allVersions, schema)
		if err != nil {
			return schemaError(version.Position, name, err)
		}
		if !result.Is {
			reasons := strings.Join(result.Messages, "; ")
			problems = append(problems,
				version.Errorf("the schema is not compatible with subject %s: %.500s", name, reasons))
		}
	}
	return problems.Err()
}

func (r *registry) apply(ctx context.Context, steps []plan.SchemaStep) error {
	for _, step := range steps {
		s := step.Subject
		if step.SetCompatibility {
			result := r.client.SetCompatibility(ctx, sr.SetCompatibility{Level: s.Compatibility}, s.Name)[0]
			if result.Err != nil {
				return schemaError(s.Position, s.Name, result.Err)
			}
		}
		for _, i := range step.Register {
			added, err := r.register(ctx, s.Name, s.Versions[i])
			if err != nil {
				return schemaError(s.Versions[i].Position, s.Name, err)
			}
			r.remember(s.Name, i, added)
		}
	}
	return nil
}

// register avoids sr.Client.CreateSchema, which also reads every subject that uses the same schema.
func (r *registry) register(ctx context.Context, subject string, s clusterfile.Schema) (sr.SubjectSchema, error) {
	schema, _, err := r.resolve(ctx, s)
	if err != nil {
		return sr.SubjectSchema{}, err
	}
	var added sr.SubjectSchema
	err = r.client.Do(ctx, http.MethodPost, "/subjects/"+url.PathEscape(subject)+"/versions", schema, &added)
	if err == nil && added.Version == 0 { // older registries return only the ID
		added, err = r.client.LookupSchema(ctx, subject, schema)
	}
	return added, err
}
