package main

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// client sends the requests of the rows to one broker and returns the responses.
type client struct {
	addr     string
	symbols  *symbols
	t0       int64 // value of $t0 in ms, the same for both brokers
	versions func(key int16) (low, high int16, ok bool)
	keys     map[string]int16 // API keys by request name
	conns    map[string]*conn
	changes  int // number of configuration changes that awaitMetadata has made
	// If login is true, a connection that a row names logs in as the user of this name, and stays open. The others log in as adminUser.
	login bool
}

// stepResponse is the response to one step of a row.
type stepResponse struct {
	step   *step
	key    int16
	fields *field
}

func newClient(addr string, began time.Time, versions func(int16) (low, high int16, ok bool)) (*client, error) {
	_, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	return &client{
		addr:     addr,
		symbols:  newSymbols(port, began),
		t0:       began.Add(-24 * time.Hour).UnixMilli(),
		versions: versions,
		keys:     apiKeys(),
		conns:    make(map[string]*conn),
	}, nil
}

// begin reads the broker's cluster id and log directory. It also creates the topic
// that awaitMetadata needs.
func (cl *client) begin() error {
	if err := cl.topic(changedTopic, 1, nil); err != nil {
		return err
	}
	meta := kmsg.NewPtrMetadataRequest()
	meta.Version = 12
	meta.Topics = []kmsg.MetadataRequestTopic{}
	response, err := cl.call(meta)
	if err != nil {
		return err
	}
	if id := response.(*kmsg.MetadataResponse).ClusterID; id != nil {
		cl.symbols.cluster = *id
	}
	dirs := kmsg.NewPtrDescribeLogDirsRequest()
	dirs.Version = 4
	if response, err = cl.call(dirs); err != nil {
		return err
	}
	for _, d := range response.(*kmsg.DescribeLogDirsResponse).Dirs {
		cl.symbols.dir = d.Dir
	}
	return nil
}

func (cl *client) close() {
	for _, c := range cl.conns {
		c.Close()
	}
}

// runRow runs a row once, in one version of the API that the row tests.
func (cl *client) runRow(ctx context.Context, r *run) (all []stepResponse, err error) {
	cl.symbols.forget()
	defer func() {
		for name, c := range cl.conns {
			if name != "main" && !cl.login || len(c.waiting) > 0 {
				c.Close()
				delete(cl.conns, name)
			}
		}
	}()
	vars := cl.variables(r.version, r.number)
	for i := range r.row.steps {
		if err := ctx.Err(); err != nil {
			return all, err
		}
		s := &r.row.steps[i]
		one, err := cl.step(s, r.version, vars)
		if err != nil {
			return all, fmt.Errorf("%s:%d: %w", r.file.name, s.line, err)
		}
		if one != nil {
			all = append(all, *one)
		}
	}
	return all, nil
}

// setUp runs a step between rows.
func (cl *client) setUp(f file, s *step) error {
	if _, err := cl.step(s, 0, cl.variables(0, 0)); err != nil {
		return fmt.Errorf("%s:%d: %w", f.name, s.line, err)
	}
	return nil
}

func (cl *client) variables(version int16, run int) variables {
	return variables{
		"v":   strconv.Itoa(int(version)),
		"run": strconv.Itoa(run),
		"t0":  strconv.FormatInt(cl.t0, 10),
		"now": strconv.FormatInt(time.Now().UnixMilli(), 10),
	}
}

// step runs one step. The result is nil if there is no response to compare.
func (cl *client) step(s *step, version int16, vars variables) (*stepResponse, error) {
	vars["@nope"], vars["@zero"] = "AAAAAAAAAAAAAAAAAAAABw", zeroID
	for name, id := range cl.symbols.latest {
		vars["@"+name] = id
	}
	switch s.verb {
	case "topic":
		return nil, cl.topicStep(s, vars)
	case "records":
		return nil, cl.recordsStep(s, vars)
	case "raw":
		return cl.raw(s, vars)
	case "close":
		if c := cl.conns[s.conn]; c != nil {
			c.Close()
			delete(cl.conns, s.conn)
		}
		return nil, nil
	}
	if s.mode == collect {
		return cl.collect(s, vars)
	}
	key := cl.keys[s.verb]
	v := version
	switch s.version {
	case subjectVersion:
	case latestVersion:
		_, high, ok := cl.versions(key)
		if !ok {
			return nil, fmt.Errorf("one of the brokers does not serve %s", s.verb)
		}
		v = high
	default:
		v = s.version
	}
	req, err := newRequest(key, v, s.items, vars)
	if err != nil {
		return nil, err
	}
	for deadline := time.Now().Add(patience); ; {
		c, err := cl.conn(s.conn)
		if err != nil {
			return nil, err
		}
		// If the broker has closed the connection, the method `receive` reports this.
		if err := c.send(req); err != nil && !isClosed(err) {
			return nil, err
		}
		if s.mode == post {
			return nil, nil
		}
		if produce, ok := req.(*kmsg.ProduceRequest); ok && produce.Acks == 0 {
			return cl.expectNoResponse(s, key, c)
		}
		got, err := cl.read(c, s, s.patience())
		if err != nil {
			return nil, err
		}
		if !cl.until(s, got, vars) {
			if time.Now().After(deadline) {
				return nil, fmt.Errorf("%s: after %v, the response is still %s", s.verb, patience, got)
			}
			// Brokers do not notify clients when a group or the metadata changes. So send the request again.
			time.Sleep(5 * time.Millisecond)
			continue
		}
		if changesMetadata(req, got.fields) {
			if err := cl.awaitMetadata(); err != nil {
				return nil, err
			}
		}
		if err := capture(s, got.raw, vars); err != nil {
			return nil, err
		}
		return &stepResponse{s, key, got.fields}, nil
	}
}

// patience returns the longest wait for the response to s.
func (s *step) patience() time.Duration {
	if s.briefly {
		return time.Second
	}
	return patience
}

// response is a response in two forms.
type response struct {
	fields *field        // for the comparison
	raw    kmsg.Response // as received; nil if there was no response
}

func (r response) String() string { return r.fields.String() }

func (cl *client) read(c *conn, s *step, within time.Duration) (response, error) {
	fetch, isFetch := c.waiting[0].Request.(*kmsg.FetchRequest)
	fields, raw, err := c.receive(cl.symbols, within)
	if err != nil {
		return response{}, err
	}
	// Without a valid response, the state of the connection is unknown. So the next request gets a new connection.
	if raw == nil {
		c.Close()
		delete(cl.conns, s.conn)
		return response{fields: fields}, nil
	}
	got := response{fields, raw}
	if isFetch && fetch.Version <= lastMessageSetFetch {
		return got, cl.consume(c, fetch, got)
	}
	return got, nil
}

func (cl *client) collect(s *step, vars variables) (*stepResponse, error) {
	c := cl.conns[s.conn]
	if c == nil || len(c.waiting) == 0 {
		return nil, fmt.Errorf("no request waits for a response on connection %s", s.conn)
	}
	key := c.waiting[0].Key()
	got, err := cl.read(c, s, patience)
	if err != nil {
		return nil, err
	}
	if err := capture(s, got.raw, vars); err != nil {
		return nil, err
	}
	return &stepResponse{s, key, got.fields}, nil
}

// expectNoResponse checks that the broker does not answer a request. It sends a second request: the first response
// on the connection must belong to the second request.
func (cl *client) expectNoResponse(s *step, key int16, c *conn) (*stepResponse, error) {
	c.waiting = nil
	if c.open() {
		return &stepResponse{s, key, outcome("no response, then open")}, nil
	}
	c.Close()
	delete(cl.conns, s.conn)
	return &stepResponse{s, key, outcome("closed")}, nil
}

func (cl *client) until(s *step, r response, vars variables) bool {
	for _, it := range s.until {
		want, err := it.string(vars)
		if err != nil {
			return true // an earlier step has not stored the wanted value, so do not wait for it
		}
		path, not := strings.CutSuffix(it.name, "!")
		got := r.fields.at(path)
		if got == nil || (strings.Trim(got.text, `"`) == want) == not {
			return false
		}
	}
	return true
}

func isClosed(err error) bool {
	var op *net.OpError
	return errors.As(err, &op)
}

// conn returns the connection with this name. It opens the connection if necessary.
func (cl *client) conn(name string) (*conn, error) {
	if c := cl.conns[name]; c != nil {
		return c, nil
	}
	c, err := dial(cl.addr)
	if err != nil {
		return nil, err
	}
	cl.conns[name] = c
	switch {
	case !cl.login:
		return c, nil
	case name == "main" || name == "set-up":
		return c, c.logIn(adminUser)
	}
	return c, c.logIn(name)
}

// call sends a request on a connection that no row uses, and returns the response.
func (cl *client) call(req kmsg.Request) (kmsg.Response, error) {
	const own = "set-up"
	c, err := cl.conn(own)
	if err != nil {
		return nil, err
	}
	if err := c.send(req); err != nil {
		return nil, err
	}
	fields, response, err := c.receive(cl.symbols, patience)
	if err != nil {
		return nil, err
	}
	if response == nil {
		return nil, fmt.Errorf("%s: %s", kmsg.NameForKey(req.Key()), fields)
	}
	return response, nil
}

// capture stores fields of a response in vars, for later steps of the row.
func capture(s *step, response kmsg.Response, vars variables) error {
	for _, it := range s.capture {
		text, err := rawText(response, it.text)
		if err != nil {
			return fmt.Errorf("%s=%s: %w", it.name, it.text, err)
		}
		vars[it.name] = text
	}
	return nil
}

// idText returns an id in Kafka's text format.
func idText(id [16]byte) string { return base64.RawURLEncoding.EncodeToString(id[:]) }
