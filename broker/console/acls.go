package console

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/admin"
	"blumfeld/security/acl"
)

// maxResources is how many resources one form can name. It bounds the size of the preview.
const maxResources = 50

// aclID identifies an ACL in links and forms. Browsers rewrite line breaks and invalid UTF-8 in form fields, so the
// ACL's own fields could come back as those of another ACL.
func aclID(b acl.Binding) string {
	fields := fmt.Appendf(nil, "%d %q %d %q %q %d %d",
		b.Type, b.Name, b.Pattern, b.Principal, b.Host, b.Operation, b.Permission)
	sum := sha256.Sum256(fields)
	return hex.EncodeToString(sum[:16])
}

// allACLs returns the ACLs, sorted.
func (v *visit) allACLs(ctx context.Context) ([]acl.Binding, error) {
	all, err := v.admin.ACLs(ctx, admin.AllACLs())
	if errors.Is(err, kerr.SecurityDisabled) {
		return nil, problem{http.StatusConflict, noAuthorizer}
	}
	return all, err
}

// aclForm has the arguments of `blumfeld acl add`, as the user has written them.
type aclForm struct {
	Principal, Resources, Host string
	Operations                 []string
	Deny, Literal              bool
}

type createACLsPage struct {
	aclForm
	Roles, Singles []checkbox // the choices for Operations
	Users          []admin.User
	Error          string

	// The preview.
	New         []acl.Binding
	Existing    int  // how many ACLs of the form already exist
	UnknownUser bool // the principal may be misspelled
	Lost        lostAccess
}

// readCreateACLs is the form for new ACLs. Once it is submitted, the page also previews them.
func readCreateACLs(ctx context.Context, v *visit) (any, error) { return v.createACLsPage(ctx) }

func (v *visit) createACLsPage(ctx context.Context) (*createACLsPage, error) {
	v.title = "Create ACLs"
	all, err := v.allACLs(ctx)
	if err != nil {
		return nil, err
	}
	users, err := v.admin.Users(ctx)
	if err != nil {
		return nil, err
	}
	roles, singles := []string{"producer", "consumer", "all"}, operationWords()
	unchecked := func(word string) bool { return !slices.Contains(v.form["operation"], word) }
	form := aclForm{
		Principal:  strings.TrimSpace(v.form.Get("principal")),
		Resources:  strings.TrimSpace(v.form.Get("resources")),
		Host:       strings.TrimSpace(v.form.Get("host")),
		Operations: slices.DeleteFunc(slices.Concat(roles, singles), unchecked),
		Deny:       v.form.Get("permission") == "deny",
		Literal:    v.form.Has("literal"),
	}
	page := &createACLsPage{
		aclForm: form,
		Roles:   checkboxes(roles, form.Operations),
		Singles: checkboxes(singles, form.Operations),
		Users:   users[:min(len(users), maxRows)],
	}
	if !v.form.Has("resources") {
		return page, nil
	}

	bindings, err := form.bindings()
	if err != nil {
		page.Error = sentence(err)
		return page, nil
	}
	for _, b := range bindings {
		if _, exists := slices.BinarySearchFunc(all, b, acl.Binding.Compare); exists {
			page.Existing++
		} else {
			page.New = append(page.New, b)
		}
	}
	page.UnknownUser = isUnknownUser(admin.Principal(form.Principal), users)
	page.Lost = v.lostAccess(all, slices.Concat(all, page.New))
	return page, nil
}

// createACLs creates the ACLs of the preview.
func createACLs(ctx context.Context, v *visit) (any, error) {
	page, err := v.createACLsPage(ctx)
	if err != nil {
		return nil, err
	}
	unconfirmed := page.Lost.Any() && !v.acknowledged()
	if len(page.New) == 0 || unconfirmed {
		return page, nil
	}
	if err := v.admin.AddACLs(ctx, page.New); err != nil {
		page.Error = sentence(err)
		return page, nil
	}
	return redirectToAccess(page.New[0].Principal), nil
}

// operationWords returns the operations of all resource types.
func operationWords() (words []string) {
	for kind := acl.TopicType; kind <= acl.UserType; kind++ {
		for _, op := range acl.Operations(kind) {
			if word := admin.Word(op); !slices.Contains(words, word) {
				words = append(words, word)
			}
		}
	}
	return words
}

// bindings returns the ACLs that the form describes, sorted.
func (f aclForm) bindings() ([]acl.Binding, error) {
	grant := admin.Grant{
		User:       f.Principal,
		Operations: strings.Join(f.Operations, ","),
		Host:       f.Host,
		Deny:       f.Deny,
		Literal:    f.Literal,
	}
	for line := range strings.Lines(f.Resources) {
		if line = strings.TrimSpace(line); line != "" {
			grant.Resources = append(grant.Resources, line)
		}
	}
	switch {
	case len(f.Operations) == 0:
		return nil, invalidField("Select at least one operation.")
	case len(grant.Resources) > maxResources:
		return nil, invalidField("Enter at most %d resources at a time.", maxResources)
	case !isACLHost(cmp.Or(f.Host, acl.Wildcard)):
		return nil, invalidField("Host %.255q is not an IP address or a CIDR block. "+
			"Brokers do not resolve client host names.", f.Host)
	}

	bindings, err := grant.ACLs()
	if err != nil {
		return nil, &admin.Error{Text: err.Error()}
	}
	for _, b := range bindings {
		if err := b.Validate(); err != nil {
			return nil, &admin.Error{Text: err.Error()}
		}
	}
	return bindings, nil
}

// isACLHost reports whether an ACL with this host can match a client.
func isACLHost(host string) bool {
	_, notAddress := netip.ParseAddr(host)
	_, notBlock := netip.ParsePrefix(host)
	return host == acl.Wildcard || notAddress == nil || notBlock == nil
}

// isUnknownUser reports whether a principal looks like a SCRAM user that does not exist. Users of other mechanisms
// cannot be listed, so this justifies only a warning.
func isUnknownUser(principal string, users []admin.User) bool {
	name, isUser := strings.CutPrefix(principal, "User:")
	special := principal == acl.Everyone || principal == acl.Anonymous || strings.Contains(name, "CN=")
	if !isUser || special || len(users) == 0 {
		return false
	}
	return !slices.ContainsFunc(users, func(u admin.User) bool { return u.Name == name })
}

type deleteACLPage struct {
	ACL   acl.Binding
	Query string // the filter of the access page, to which the browser returns
	Lost  lostAccess
	// Opens is true if this is the last ACL that covers its resource, and allow.everyone.if.no.acl.found is set.
	Opens bool
}

// readDeleteACL is the confirmation page for deleteACL.
func readDeleteACL(ctx context.Context, v *visit) (any, error) { return v.deleteACLPage(ctx) }

func (v *visit) deleteACLPage(ctx context.Context) (*deleteACLPage, error) {
	v.title = "Delete an ACL"
	all, err := v.allACLs(ctx)
	if err != nil {
		return nil, err
	}
	id := v.form.Get("id")
	i := slices.IndexFunc(all, func(b acl.Binding) bool { return aclID(b) == id })
	if i < 0 {
		return nil, problem{http.StatusNotFound, "This ACL no longer exists."}
	}
	page := &deleteACLPage{ACL: all[i], Query: v.form.Get("q")}
	rest := slices.DeleteFunc(slices.Clone(all), func(b acl.Binding) bool { return b == page.ACL })
	page.Lost = v.lostAccess(all, rest)
	if policy := v.console.Policy; policy != nil {
		page.Opens = isOpen(*policy, rest, page.ACL)
	}
	return page, nil
}

// deleteACL deletes exactly one ACL.
func deleteACL(ctx context.Context, v *visit) (any, error) {
	page, err := v.deleteACLPage(ctx)
	if err != nil {
		return nil, err
	}
	if page.Lost.Any() && !v.acknowledged() {
		return page, nil
	}
	return redirectToAccess(page.Query), v.admin.DeleteACLs(ctx, []acl.Binding{page.ACL})
}
