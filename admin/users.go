package admin

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// User is a user of SCRAM. The protocol does not tell the users of other mechanisms.
type User struct {
	Name        string
	Credentials []Credential // sorted
}

// Credential is what the protocol tells about a stored password.
type Credential struct {
	Mechanism  kadm.ScramMechanism
	Iterations int32
}

// Users returns the users, sorted.
func (c *Client) Users(ctx context.Context) ([]User, error) {
	answer, err := c.askHome(ctx, kmsg.NewPtrDescribeUserSCRAMCredentialsRequest())
	if err != nil {
		return nil, err
	}
	return readUsers(answer.(*kmsg.DescribeUserSCRAMCredentialsResponse))
}

func readUsers(out *kmsg.DescribeUserSCRAMCredentialsResponse) (users []User, err error) {
	err = refused(out.ErrorCode, out.ErrorMessage)
	for _, r := range out.Results {
		if r.ErrorCode == kerr.ResourceNotFound.Code {
			continue
		}
		err = cmp.Or(err, refused(r.ErrorCode, r.ErrorMessage))
		u := User{Name: r.User}
		for _, info := range r.CredentialInfos {
			u.Credentials = append(u.Credentials, Credential{kadm.ScramMechanism(info.Mechanism), info.Iterations})
		}
		slices.SortFunc(u.Credentials, func(a, b Credential) int { return cmp.Compare(a.Mechanism, b.Mechanism) })
		users = append(users, u)
	}
	slices.SortFunc(users, func(a, b User) int { return cmp.Compare(a.Name, b.Name) })
	return users, err
}

// SetUser gives a user these credentials for a password, and deletes `obsolete`. The password itself is not sent.
//
// A request may name a user only once, so a failure can leave a part of the change.
func (c *Client) SetUser(ctx context.Context, u User, password string, obsolete []Credential) error {
	if _, err := c.Metadata(ctx, []string{}); err != nil {
		return err
	}
	for _, credential := range u.Credentials {
		set := kadm.UpsertSCRAM{User: u.Name, Mechanism: credential.Mechanism, Iterations: credential.Iterations, Password: password}
		if err := c.alterUser(ctx, nil, []kadm.UpsertSCRAM{set}); err != nil {
			return err
		}
	}
	for _, credential := range obsolete {
		if err := c.alterUser(ctx, []kadm.DeleteSCRAM{{User: u.Name, Mechanism: credential.Mechanism}}, nil); err != nil {
			return err
		}
	}
	// No response shows whether a broker has a new password for an old mechanism.
	await(ctx, c, func() kmsg.Request {
		return &kmsg.DescribeUserSCRAMCredentialsRequest{Users: []kmsg.DescribeUserSCRAMCredentialsRequestUser{{Name: u.Name}}}
	}, func(out *kmsg.DescribeUserSCRAMCredentialsResponse) bool {
		users, err := readUsers(out)
		if len(users) == 0 {
			return err != nil || len(u.Credentials) == 0
		}
		return slices.Equal(users[0].Credentials, u.Credentials)
	})
	return nil
}

// DeleteUser deletes the credentials of a user. Its ACLs and quotas stay.
func (c *Client) DeleteUser(ctx context.Context, u User) error {
	return c.SetUser(ctx, User{Name: u.Name}, "", u.Credentials)
}

func (c *Client) alterUser(ctx context.Context, remove []kadm.DeleteSCRAM, set []kadm.UpsertSCRAM) error {
	results, err := c.kadm.AlterUserSCRAMs(ctx, remove, set)
	for _, r := range results {
		err = cmp.Or(err, Refusal(r.Err, r.ErrMessage))
	}
	return err
}
