package plan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"blumfeld/admin"
	"blumfeld/internal/clusterfile"
)

// UserStep sets the credentials of User and deletes the obsolete ones. A user without credentials no longer exists.
type UserStep struct {
	User     admin.User
	Password clusterfile.Secret
	Obsolete []admin.Credential
}

func (p *planner) planUsers() {
	declared := make(map[string]bool)
	var unverified, uncreated []string
	for _, want := range p.file.Users {
		declared[want.Name] = true
		have, exists := p.state.Users[want.Name]
		switch {
		case want.Password == "" && !exists:
			uncreated = append(uncreated, want.Name)
		case want.Password == "":
		case exists && p.CreateOnly:
			if missing := missingMechanisms(want, have); len(missing) > 0 {
				p.plan.Warnf("user %s lacks %s; blumfeld cluster apply adds it", want.Name, describeCredentials(missing))
			}
		case !exists:
			user := admin.User{Name: want.Name, Credentials: want.Mechanisms}
			fields := []Field{newField("mechanisms", describeCredentials(want.Mechanisms))}
			p.add(Change{Action: Create, Kind: "user", Name: want.Name, Fields: fields})
			p.plan.Steps.Users = append(p.plan.Steps.Users, UserStep{User: user, Password: want.Password})
		default:
			if updated := p.updateUser(want, have); !updated && have.Password == Unverified {
				unverified = append(unverified, want.Name)
			}
		}
	}
	if len(uncreated) > 0 {
		p.plan.Warnf("users without a password in the file are not created: %s", someOf(uncreated))
	}
	if len(unverified) > 0 {
		p.plan.Warnf("passwords were not compared, because this listener lacks their SCRAM mechanism; "+
			"--reset-passwords sets them: %s",
			someOf(unverified))
	}

	if !p.Prune || len(declared) == 0 {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(p.state.Users)) {
		if !declared[name] {
			p.pruneUser(name)
		}
	}
}

// updateUser reports whether it planned a change.
func (p *planner) updateUser(want clusterfile.User, have User) bool {
	credentials, obsolete := p.targetCredentials(want, have)
	setsPassword := have.Password == Differs || (have.Password == Unverified && p.ResetPasswords)

	var fields []Field
	if setsPassword {
		fields = append(fields, newField("password", want.Password))
	}
	if !slices.Equal(credentials, have.Credentials) {
		before, after := describeCredentials(have.Credentials), describeCredentials(credentials)
		fields = append(fields, changedField("mechanisms", before, after))
	}
	if len(fields) == 0 {
		return false
	}

	if p.usesSCRAM() && p.Caller.Principal == "User:"+want.Name {
		isInUse := func(c admin.Credential) bool { return c.Mechanism.String() == p.Caller.Mechanism }
		if have.Password != Matches || slices.ContainsFunc(obsolete, isInUse) {
			p.rejectf(want.Position, "the file changes the credentials of %s, which this client uses; apply it as "+
				"another user, or run blumfeld user set first", want.Name)
		}
	}
	p.add(Change{Action: Update, Kind: "user", Name: want.Name, Fields: fields})
	user := admin.User{Name: want.Name, Credentials: credentials}
	p.plan.Steps.Users = append(p.plan.Steps.Users, UserStep{user, want.Password, obsolete})
	return true
}

// targetCredentials includes the undeclared mechanisms that stay, so that a new password replaces the old one in all.
func (p *planner) targetCredentials(want clusterfile.User, have User) (credentials, obsolete []admin.Credential) {
	if !want.ExplicitMechanisms {
		// Each mechanism takes one request, so an interrupted run can have created only the first.
		credentials = slices.Concat(have.Credentials, missingMechanisms(want, have))
		slices.SortFunc(credentials, byMechanism)
		return credentials, nil
	}
	credentials = slices.Clone(want.Mechanisms)
	for _, c := range have.Credentials {
		switch {
		case slices.ContainsFunc(want.Mechanisms, func(w admin.Credential) bool { return w.Mechanism == c.Mechanism }):
		case p.Prune:
			obsolete = append(obsolete, c)
		default:
			credentials = append(credentials, c)
		}
	}
	slices.SortFunc(credentials, byMechanism)
	return credentials, obsolete
}

func byMechanism(a, b admin.Credential) int { return cmp.Compare(a.Mechanism, b.Mechanism) }

func missingMechanisms(want clusterfile.User, have User) []admin.Credential {
	return slices.DeleteFunc(slices.Clone(want.Mechanisms), func(w admin.Credential) bool {
		return slices.ContainsFunc(have.Credentials, func(c admin.Credential) bool { return c.Mechanism == w.Mechanism })
	})
}

func (p *planner) pruneUser(name string) {
	principal := "User:" + name
	usesToken := p.Caller.Principal == "" && p.usesSCRAM()
	switch {
	case principal == p.Caller.Principal:
		p.keep("user", name, "it is the caller")
	case usesToken:
		p.keep("user", name, "it may own the caller's delegation token")
	case slices.Contains(p.state.Access.SuperUsers, principal):
		p.keep("user", name, "it is a super user")
	default:
		p.add(Change{Action: Delete, Kind: "user", Name: name})
		step := UserStep{User: admin.User{Name: name}, Obsolete: p.state.Users[name].Credentials}
		p.plan.Steps.Users = append(p.plan.Steps.Users, step)
	}
}

func (p *planner) usesSCRAM() bool { return strings.HasPrefix(p.Caller.Mechanism, "SCRAM-") }

func describeCredentials(credentials []admin.Credential) string {
	words := make([]string, len(credentials))
	for i, c := range credentials {
		words[i] = fmt.Sprintf("%s(%d)", c.Mechanism, c.Iterations)
	}
	return strings.Join(words, ",")
}

// someOf lists the first few names.
func someOf(names []string) string {
	const shown = 10
	if len(names) <= shown {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
}
