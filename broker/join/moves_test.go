package join

import (
	"context"
	"errors"
	"net"
	"slices"
	"testing"
	"testing/synctest"
)

func TestMemberReturnsToItsListedAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFirst(t)
		listed, _ := f.admit(t).Me()
		moved := listed
		moved.Host = "10.0.0.3"
		f.Keyring.change(func(next *standing) bool { next.found = map[Key]Member{moved.Key: moved}; return false })
		var tried []string
		dial := Upkeep{Keyring: f.Keyring}.Redirect(func(_ context.Context, address string) (net.Conn, error) {
			tried = append(tried, address)
			return nil, errors.New("refused")
		})
		dial(t.Context(), listed.Address())
		dial(t.Context(), listed.Address())
		if want := []string{moved.Address(), listed.Address()}; !slices.Equal(tried, want) {
			t.Errorf("the dialer tries %v, want %v", tried, want)
		}
	})
}
