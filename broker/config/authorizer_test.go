package config

import (
	"slices"
	"testing"
)

func TestSuperUsersKeepUnicodeSpaces(t *testing.T) {
	v, _, err := Parse(Properties{SuperUsers.Name(): "User:admin\u00a0; User:bob\t;"})
	if err != nil {
		t.Fatal(err)
	}
	if got := v.SuperUserList(); !slices.Equal(got, []string{"User:admin\u00a0", "User:bob"}) {
		t.Errorf("got %+q", got)
	}
}
