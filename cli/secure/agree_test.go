package secure

import (
	"context"
	"os"
	"testing"
	"testing/synctest"

	"blumfeld/broker/config"
	"blumfeld/controller/store"
)

func TestAgree(t *testing.T) { synctest.Test(t, testAgree) }

func testAgree(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	from := func(sites ...*Site) func(context.Context) [][]byte {
		return func(context.Context) [][]byte {
			answers := [][]byte{[]byte("{}")}
			for _, s := range sites {
				secrets, err := s.marshalSecrets()
				check(err)
				answers = append(answers, secrets)
			}
			return answers
		}
	}
	fresh := func() *Site { return open(t, config.Properties{"log.dirs": t.TempDir()}) }
	restart := func(s *Site, without ...string) *Site {
		for _, name := range without {
			check(os.Remove(s.path(name)))
		}
		return open(t, config.Properties{"log.dirs": s.dir})
	}
	want := func(what string, secrets joinSecrets, sites ...*Site) {
		t.Helper()
		secrets.Tentative = false
		for i, s := range sites {
			pair, err := s.readPair(brokerFile)
			check(err)
			check(pair.Certificate.CheckSignatureFrom(s.authority.Certificate))
			if again := restart(s); again.own() != secrets || again.newAdmin {
				t.Fatalf("%s: site %d has other files", what, i)
			}
		}
	}
	ctx, st := t.Context(), store.NewMem()
	defer st.Close()

	a, b := fresh(), restart(fresh()) // b was killed while it waited for a majority
	first := a.own()
	check(b.agree(ctx, st, func(ctx context.Context) [][]byte {
		answers := from(a)(ctx)
		check(a.agree(ctx, st, from(b)))
		return answers
	}))
	want("a start at the same time", first, a, b)

	late, asked := fresh(), 0
	check(late.agree(ctx, st, func(ctx context.Context) [][]byte {
		if asked++; asked < 3 {
			return [][]byte{nil}
		}
		return from(a)(ctx)
	}))
	want("the others answer late", first, late)
	cutOff := fresh()
	check(cutOff.agree(ctx, st, func(context.Context) [][]byte { return [][]byte{nil} }))
	check(a.agree(ctx, st, from(cutOff)))
	check(cutOff.agree(ctx, st, from(a)))
	want("the others do not answer", first, a, cutOff)

	old := fresh()
	check(old.settle())
	its := old.own()
	check(old.agree(ctx, st, from()))
	want("an own authority, and nobody answers", its, old)
	check(a.agree(ctx, st, from(old)))
	check(old.agree(ctx, st, from(a)))
	want("an own authority", first, a, old)

	b = restart(b, authorityFile)
	check(b.agree(ctx, st, from(a)))
	want("a lost authority", first, b)

	b = restart(b, javaFile)
	reset := joinSecrets{Authority: first.Authority, Password: b.password}
	check(b.agree(ctx, st, from(a)))
	check(a.agree(ctx, st, from(old, b)))
	want("a new password", reset, a, b)

	a, b = restart(a, authorityFile), restart(b, authorityFile)
	next := b.own()
	check(b.agree(ctx, st, from(a)))
	check(a.agree(ctx, st, from(b)))
	want("a new authority for all", next, a, b)
}
