package door

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/api"
	"blumfeld/internal/lib/backoff"
	"blumfeld/protocol"
	"blumfeld/security/acl"
	"blumfeld/security/sasl"
)

// login is a connection during its first login. It reads only whole frames, so the bytes after the login stay in the connection.
type login struct {
	*Door
	nc       net.Conn
	session  *sasl.Session
	versions func(*api.Request) api.Reply
	bare     bool // after version 0 of SaslHandshake, the frames have only the messages of the mechanism
}

// maxFrames ends a client that never begins its login.
const maxFrames = 16

// tlsHandshake is the first byte that a client of TLS sends. The second is the major version.
const tlsHandshake = 22

func (d *Door) login(ctx context.Context, nc net.Conn, encrypted bool, versions func(*api.Request) api.Reply) (Entry, error) {
	l := &login{Door: d, nc: nc, session: &sasl.Session{Server: d.sasl, Lasts: d.isNode, Counts: &d.sessions}, versions: versions}
	for n := range maxFrames {
		var length [4]byte
		if _, err := io.ReadFull(nc, length[:]); err != nil {
			return Entry{}, err
		}
		if n == 0 && length[0] >= 'A' { // the name of a method, and no length
			return Entry{Conn: &replayed{nc, length[:]}, Identity: api.Identity{Principal: acl.Anonymous}, OnlyHTTP: true, Encrypted: encrypted}, nil
		}
		if n == 0 && length[0] == tlsHandshake && length[1] == 3 && !encrypted {
			return Entry{}, fmt.Errorf("client connected with TLS, but listener %s uses SASL_PLAINTEXT", d.listener)
		}
		if err := l.step(ctx, int32(binary.BigEndian.Uint32(length[:]))); err != nil {
			return Entry{}, err
		}
		if who := l.session.Login(); who != nil {
			return Entry{Conn: nc, Identity: api.Identity{Principal: who.Principal, ByToken: who.ByToken}, Session: l.session, Encrypted: encrypted}, nil
		}
	}
	return Entry{}, errors.New("too many requests before SASL authentication")
}

// step reads a frame and answers it.
func (l *login) step(ctx context.Context, size int32) error {
	if size < 0 || size > l.maxFrame {
		return fmt.Errorf("received a frame of %d bytes before SASL authentication; the limit is %d", uint32(size), l.maxFrame)
	}
	var frame bytes.Buffer // grows with the bytes that arrive, not with those that the client announces
	if _, err := io.CopyN(&frame, l.nc, int64(size)); err != nil {
		return err
	}
	response, err := l.answer(frame.Bytes())
	if err != nil {
		return err
	}
	if l.session.Err() != nil {
		l.RecordFailedLogin(l.nc, l.session.Err())
		backoff.Sleep(ctx, l.failureDelay)
	}
	if len(response) > 0 {
		_, err = l.nc.Write(response)
	}
	if failure := l.session.Err(); failure != nil {
		return failure
	}
	return err
}

func (l *login) answer(frame []byte) ([]byte, error) {
	if l.bare {
		reply, _, refusal := l.session.Authenticate(frame, l.now())
		if refusal != nil || l.session.Login() != nil && l.session.Mechanism() == sasl.GSSAPI { // there the client has the last word
			return nil, nil
		}
		return append(binary.BigEndian.AppendUint32(nil, uint32(len(reply))), reply...), nil
	}
	pr, err := protocol.Check(frame, api.ServedBeforeLogin)
	if unsupported, ok := errors.AsType[*protocol.UnsupportedVersionError](err); ok && unsupported.Key == kmsg.ApiVersions.Int16() {
		pr = &protocol.Request{Header: unsupported.Header}
		pr.Version = 0
		return pr.AppendResponse(nil, api.UnsupportedApiVersions())
	}
	if unknown, ok := errors.AsType[*protocol.UnknownKeyError](err); ok {
		return nil, fmt.Errorf("listener %s requires SASL authentication, but the client sent %s", l.listener, kmsg.NameForKey(unknown.Key))
	}
	if err == nil {
		err = pr.Decode()
	}
	if err != nil {
		return nil, err
	}
	if pr.Key == kmsg.ApiVersions.Int16() && l.session.Exchanging() {
		refusal := pr.Body.ResponseKind().(*kmsg.ApiVersionsResponse)
		refusal.ErrorCode = l.session.Interrupt("ApiVersions").Code
		return pr.AppendResponse(nil, refusal)
	}
	r := &api.Request{Request: pr, Identity: api.Identity{Principal: acl.Anonymous}, Listener: l.listener, Received: l.now(), SASL: l.session}
	handle := api.Login
	if pr.Key == kmsg.ApiVersions.Int16() {
		handle = l.versions
	}
	reply := handle(r)
	if reply.Response == nil {
		return nil, errors.Join(errors.New("no response"), reply.Hangup)
	}
	l.bare = pr.Key == kmsg.SASLHandshake.Int16() && pr.Version == 0
	return pr.AppendResponse(nil, reply.Response)
}

// replayed is a connection whose first bytes were already read.
type replayed struct {
	net.Conn
	first []byte
}

// Read implements net.Conn.
func (c *replayed) Read(p []byte) (int, error) {
	if len(c.first) == 0 {
		return c.Conn.Read(p)
	}
	n := copy(p, c.first)
	c.first = c.first[n:]
	return n, nil
}
