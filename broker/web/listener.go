package web

import (
	"context"
	"time"

	"blumfeld/internal/audit"
)

// Listener is the security of a listener. The zero value is PLAINTEXT.
type Listener struct {
	TLS          bool
	Certificates bool  // it asks clients for a certificate
	Users        Users // nil without SASL
}

// Authenticates reports whether the clients of the listener prove who they are.
func (l Listener) Authenticates() bool { return l.Certificates || l.Users != nil }

func (o Options) listener(name string) Listener {
	if o.Added != nil {
		if l, ok := o.Added(name); ok {
			return l
		}
	}
	return o.Listeners[name]
}

// Connection is what a client has proved before its first HTTP request.
type Connection struct {
	Listener  string
	Encrypted bool
	// Principal comes from the client's certificate, or from its SASL login. It is empty if the client has proved nothing.
	Principal string
	// Session is not nil if the client has logged in with Kafka's protocol. It returns an error when this login has expired.
	Session func(now time.Time) error
	// Admitted is called for each request that may see the console. It can be nil.
	Admitted func()
	// UsesRegistry is called for each request that may reach the schema registry. It can be nil.
	UsesRegistry func()
	// OnlyRegistry is true on the registry's own port.
	OnlyRegistry bool
	// AuditLog records failed authentication and the use of controls. It can be nil.
	AuditLog *audit.Log
}

type connectionKey struct{}

// Over marks the context of a connection.
func Over(connection context.Context, c Connection) context.Context {
	return context.WithValue(connection, connectionKey{}, c)
}

func connectionOf(request context.Context) Connection {
	c, _ := request.Value(connectionKey{}).(Connection)
	return c
}

type principalKey struct{}

// PrincipalOf returns the visitor of the console or the metrics, for example User:alice. It returns "" for a request that was not admitted,
// and after the end of its login.
func PrincipalOf(request context.Context) string {
	if s, ok := request.Value(stayKey{}).(*stay); ok && s.ended() {
		return ""
	}
	principal, _ := request.Value(principalKey{}).(string)
	return principal
}
