package console

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kadm"

	"blumfeld/admin"
	"blumfeld/security/acl"
)

// Kafka's limits for the iteration count of a SCRAM credential.
const (
	minIterations = 4096
	maxIterations = 16384
)

// maxUserName is the length in bytes of the longest name that the form accepts.
const maxUserName = 255

// createUserPage has the fields of the form. It has no field for the password, so a template cannot echo it.
type createUserPage struct {
	Name, Iterations string
	Mechanisms       []checkbox
	Anonymous        bool // the visitor has not authenticated
	NoAuthorizer     bool
	Error            string
}

// checkbox is one of several values that a form field can have at the same time.
type checkbox struct {
	Value   string
	Checked bool
}

func checkboxes(values, checked []string) (boxes []checkbox) {
	for _, value := range values {
		boxes = append(boxes, checkbox{value, slices.Contains(checked, value)})
	}
	return boxes
}

func scramMechanisms() []kadm.ScramMechanism {
	return []kadm.ScramMechanism{kadm.ScramSha256, kadm.ScramSha512}
}

// readCreateUser is the form for a new SCRAM user. An anonymous visitor may use it too, because a Kafka client on the
// same listener has the same permissions, and a cluster needs its users before it can require authentication.
func readCreateUser(_ context.Context, v *visit) (any, error) {
	page := v.createUserPage()
	for i := range page.Mechanisms {
		page.Mechanisms[i].Checked = true
	}
	return page, nil
}

func (v *visit) createUserPage() *createUserPage {
	v.title = "Create a user"
	var names []string
	for _, m := range scramMechanisms() {
		names = append(names, m.String())
	}
	return &createUserPage{
		Name:         strings.TrimSpace(v.form.Get("name")),
		Iterations:   strings.TrimSpace(v.form.Get("iterations")),
		Mechanisms:   checkboxes(names, v.form["mechanism"]),
		Anonymous:    v.Principal == acl.Anonymous,
		NoAuthorizer: v.console.Policy == nil,
	}
}

// createUser creates a user. After an error, the form appears again.
func createUser(ctx context.Context, v *visit) (any, error) {
	page := v.createUserPage()
	if err := v.addUser(ctx, page); err != nil {
		page.Error = sentence(err)
		return page, nil
	}
	return redirectToAccess(page.Name), nil
}

func (v *visit) addUser(ctx context.Context, page *createUserPage) error {
	if err := checkUserName(page.Name); err != nil {
		return err
	}
	credentials, err := page.credentials()
	if err != nil {
		return err
	}
	password := v.form.Get("password")
	if password == "" {
		return invalidField("Enter a password.")
	}
	if password != v.form.Get("confirmation") {
		return invalidField("The passwords do not match.")
	}

	// The protocol has only an upsert, which would replace the password of an existing user.
	_, exists, err := v.findUser(ctx, page.Name)
	if err != nil {
		return err
	}
	if exists {
		return invalidField("User %.255q already exists, and its password was not changed. "+
			"To change it, use blumfeld user set.", page.Name)
	}
	return v.admin.SetUser(ctx, admin.User{Name: page.Name, Credentials: credentials}, password, nil)
}

func checkUserName(name string) error {
	switch {
	case name == "":
		return invalidField("Enter a user name.")
	case len(name) > maxUserName:
		return invalidField("The user name must not exceed %d bytes.", maxUserName)
	case !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl):
		return invalidField("The user name must be valid UTF-8 without control characters.")
	case strings.HasPrefix(strings.ToLower(name), "user:"):
		return invalidField(`Enter the name without "User:". The broker adds that prefix to form the principal.`)
	}
	return nil
}

func (p *createUserPage) credentials() (credentials []admin.Credential, err error) {
	iterations := int64(minIterations)
	if p.Iterations != "" {
		iterations, err = admin.ParseNumber(p.Iterations, 32)
	}
	if err != nil || iterations < minIterations || iterations > maxIterations {
		return nil, invalidField("The iteration count must be between %d and %d.", minIterations, maxIterations)
	}
	for i, m := range scramMechanisms() {
		if p.Mechanisms[i].Checked {
			credentials = append(credentials, admin.Credential{Mechanism: m, Iterations: int32(iterations)})
		}
	}
	if len(credentials) == 0 {
		return nil, invalidField("Select at least one mechanism.")
	}
	return credentials, nil
}

func (v *visit) findUser(ctx context.Context, name string) (u admin.User, found bool, err error) {
	users, err := v.admin.Users(ctx)
	i := slices.IndexFunc(users, func(u admin.User) bool { return u.Name == name })
	if err != nil || i < 0 {
		return admin.User{}, false, err
	}
	return users[i], true, nil
}

type deleteUserPage struct {
	admin.User
	Own       bool // the visitor is signed in as this user
	SuperUser bool
}

// readDeleteUser is the confirmation page for deleteUser.
func readDeleteUser(ctx context.Context, v *visit) (any, error) { return v.deleteUserPage(ctx) }

func (v *visit) deleteUserPage(ctx context.Context) (*deleteUserPage, error) {
	name := v.form.Get("name")
	u, exists, err := v.findUser(ctx, name)
	if err != nil {
		return nil, err
	}
	if !exists {
		return nil, problem{http.StatusNotFound, fmt.Sprintf("SCRAM user %.255q does not exist.", name)}
	}
	v.title = "Delete user " + name
	principal := "User:" + name
	policy := v.console.Policy
	return &deleteUserPage{
		User:      u,
		Own:       principal == v.Principal,
		SuperUser: policy != nil && slices.Contains(policy.SuperUsers, principal),
	}, nil
}

// deleteUser deletes all credentials of a user.
func deleteUser(ctx context.Context, v *visit) (any, error) {
	page, err := v.deleteUserPage(ctx)
	if err != nil {
		return nil, err
	}
	if page.Own && !v.acknowledged() {
		return page, nil
	}
	return redirectToAccess(""), v.admin.DeleteUser(ctx, page.User)
}
