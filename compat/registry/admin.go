package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/sr"
)

// registerDelivery registers a schema with a reference, which gets the subject with the suffix ".address".
func (s *suite) registerDelivery(ctx context.Context, f format, subject string) (sr.SubjectSchema, error) {
	address, err := s.registry.CreateSchema(ctx, subject+".address", sr.Schema{Type: f.kind, Schema: f.address})
	if err != nil {
		return address, err
	}
	return s.registry.CreateSchema(ctx, subject, sr.Schema{Type: f.kind, Schema: f.delivery,
		References: []sr.SchemaReference{{Name: f.reference, Subject: address.Subject, Version: address.Version}}})
}

// administer takes subjects through their life with franz-go's client.
func (s *suite) administer(ctx context.Context, f format) (failed error) {
	check := func(step string, got any, err error, ok bool) {
		if err != nil || !ok {
			failed = errors.Join(failed, fmt.Errorf("%s: got %+v, %v", step, got, err))
		}
	}
	refused := func(step string, code int, err error) {
		response, ok := errors.AsType[*sr.ResponseError](err)
		check(step, err, nil, ok && response.ErrorCode == code)
	}
	cl, subject := s.registry, s.prefix+".sr/"+f.kind.String()
	schema := sr.Schema{Type: f.kind, Schema: f.order}
	reordered, incompatible := sr.Schema{Type: f.kind, Schema: f.reordered}, f.changed(schema, f.other)
	normalizing := sr.WithParams(ctx, sr.Normalize)

	first, err := cl.CreateSchema(normalizing, subject, schema)
	check("register", first, err, first.Version == 1 && first.Type == f.kind)
	found, err := cl.LookupSchema(normalizing, subject, reordered)
	check("look up another spelling", found, err, found.ID == first.ID)
	if plain, err := cl.LookupSchema(ctx, subject, schema); f.kind == sr.TypeAvro { // the order of its properties never counts
		check("look up without normalization", plain, err, plain.ID == first.ID)
	} else {
		refused("look up without normalization", 40403, err)
	}
	byID, err := cl.SchemaByID(ctx, first.ID)
	check("by id", byID, err, byID.Schema == first.Schema.Schema)
	byGUID, err := cl.SchemaByGUID(ctx, found.GUID)
	check("by GUID", byGUID, err, byGUID.Schema.Schema == byID.Schema)
	subjects, err := cl.Subjects(ctx)
	check("list", subjects, err, slices.Contains(subjects, subject))

	verdict, err := cl.CheckCompatibility(sr.WithParams(ctx, sr.Verbose), subject, -1, incompatible)
	check("test a change", verdict, err, !verdict.Is && len(verdict.Messages) > 0)
	_, err = cl.CreateSchema(ctx, subject, incompatible)
	refused("an incompatible change", 40901, err)
	level := cl.SetCompatibility(ctx, sr.SetCompatibility{Level: sr.CompatNone}, subject)[0]
	check("set the level", level, level.Err, level.Level == sr.CompatNone)
	mode := cl.SetMode(ctx, sr.ModeReadOnly, subject)[0]
	check("set the mode", mode, mode.Err, mode.Mode == sr.ModeReadOnly)
	_, err = cl.CreateSchema(ctx, subject, incompatible)
	refused("a change in READONLY", 42205, err)
	mode = cl.ResetMode(ctx, subject)[0]
	check("reset the mode", mode, mode.Err, true)
	second, err := cl.CreateSchema(ctx, subject, incompatible)
	check("a change with NONE", second, err, second.Version == 2)

	user, err := s.registerDelivery(ctx, f, subject+".delivery")
	check("register a reference", user, err, len(user.References) == 1)
	users, err := cl.SchemaReferences(ctx, user.Subject+".address", 1)
	check("referenced by", users, err, len(users) == 1 && users[0].ID == user.ID)
	refused("delete a reference", 42206, cl.DeleteSchema(ctx, user.Subject+".address", 1, sr.SoftDelete))

	for _, how := range []sr.DeleteHow{sr.SoftDelete, sr.HardDelete} {
		versions, err := cl.DeleteSubject(ctx, subject, how)
		check("delete", versions, err, slices.Equal(versions, []int{1, 2}))
	}
	_, err = cl.SubjectVersions(sr.WithParams(ctx, sr.ShowDeleted), subject)
	refused("a deleted subject", 40401, err)
	return failed
}
