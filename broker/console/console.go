package console

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"html/template"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"sync"
	"time"

	"blumfeld/broker/peer"
	"blumfeld/broker/search"
	"blumfeld/internal/status"
	"blumfeld/schema/registry"
	"blumfeld/security/acl"
)

const (
	// pageTimeout is how long a page waits for the brokers. After this time, it shows the data that it has.
	pageTimeout = 10 * time.Second
	// maxForm is the size in bytes of the largest form that a browser can send. A form can contain a new record, and some characters of the
	// record need three bytes in the form, for example %C3.
	maxForm = 4 << 20
	// If a page has read more than reclaimAbove bytes of records, the console calls Options.Reclaim.
	reclaimAbove = 16 << 20
)

// Options configure a console.
type Options struct {
	NodeID int32 // the broker that serves the console
	// Dial opens a connection to this broker. ctx must have the values of the context of the browser's request, because the broker finds the
	// connection of the browser in them.
	Dial func(ctx context.Context) (net.Conn, error)
	// Visitor returns who has sent a request. It can be nil for a broker without security.
	Visitor func(request context.Context) (Visitor, error)
	// Policy has the settings of the authorizer, or is nil if there is none. The console uses it only for warnings.
	Policy *acl.Policy
	// Others connects to the other brokers, for a visitor without DialOther.
	Others peer.Dialer
	// SearchOwn searches the replicas of this broker, like search.Searcher.Run.
	SearchOwn func(ctx context.Context, topic string, partitions []int32, q search.Query, report func(search.Update)) error
	// OwnEnd returns the high watermark of this broker's replica, or -1. If it is nil, each replica in the ISR counts as current.
	OwnEnd func(topic string, partition int32) int64
	// SearchOthers searches partitions of other brokers, like search.Searcher.RunRemote.
	SearchOthers func(ctx context.Context, partitions []search.Source, q search.Query, report func(search.Update)) error
	// Schemas returns the state of the schema registry. With `current`, it has all that was registered before the call. If it is nil, there are
	// no schemas.
	Schemas func(ctx context.Context, current bool) (*registry.State, error)
	// Registry has the routes of the schema registry. It finds the visitor in the context of a request. If it is nil, subjects cannot change.
	Registry http.Handler
	// Go runs a function in a goroutine of its own. The function gets the values of ctx, but its context ends only when the broker stops. Then the
	// broker waits for the end of the function.
	Go func(ctx context.Context, f func(context.Context))
	// Facts returns what this broker knows about the health of the cluster, with the topics that a visitor sees. It can be nil.
	Facts func(sees func(topic string) bool) status.Facts
	// ActiveController returns a node id, or -1 if this broker knows none. It can be nil.
	ActiveController func() int32
	// Faults returns the warning that the broker fails on purpose, or "". It can be nil.
	Faults func(withRules bool) string
	// HasMirrors reports whether there is a mirror, and MirrorOf returns the one that keeps a topic read-only, or "". Both can be nil.
	HasMirrors func() bool
	MirrorOf   func(topic string) string
	// Reclaim returns free memory to the operating system. The console calls it after a page with large records.
	Reclaim func()
	Trace   Tracer
	// Consumed returns how many bytes of records consumers have read from this broker since its start.
	Consumed func() int64
	Now      func() time.Time
	Logger   *slog.Logger
}

// route connects a path with its page.
type route struct {
	pattern string // for http.ServeMux
	section string // the entry of the navigation that is marked on this page
	page    string // the file in the folder `pages`, without .html
	allowed rule
	// read returns the data for the HTML file. If the data is an http.Handler, this handler writes the response instead. If the data is of the
	// type `live`, the response stays open and sends new parts of the page; see stream.go.
	read func(context.Context, *visit) (any, error)
}

// routes lists all pages. Their paths have only one part, so each page can link to every other page with a relative link.
func routes() []route {
	return []route{
		{"GET /{$}", "overview", "overview", anyone, readOverview},
		{"GET /topics", "topics", "topics", anyone, readTopics},
		{"GET /create", "topics", "create", anyone, readCreate},
		{"POST /create", "topics", "create", anyone, createTopic},
		{"GET /topic", "topics", "records", onTopic(acl.Describe), readRecords},
		{"GET /search", "topics", "", anyone, readSearch},
		{"GET /matches", "topics", "", anyone, readMatches},
		{"GET /tail", "topics", "tail", onTopic(acl.Read), readTail},
		{"GET /record", "topics", "record", onTopic(acl.Read), readRecord},
		{"GET /value", "topics", "", onTopic(acl.Read), readValue},
		{"POST /download", "topics", "", onTopic(acl.Read), download},
		{"GET /write", "topics", "write", onTopic(acl.Write), readWrite},
		{"POST /write", "topics", "write", onTopic(acl.Write), writeRecord},
		{"GET /send", "topics", "send", onTopic(acl.Read), readSend},
		{"POST /send", "topics", "send", onTopic(acl.Read), sendAgain},
		{"GET /sending", "topics", "sending", anyone, readSending},
		{"POST /sending", "topics", "sending", anyone, stopSending},
		{"GET /partitions", "topics", "partitions", onTopic(acl.Describe), readPartitions},
		{"GET /grow", "topics", "grow", onTopic(acl.Alter), readGrow},
		{"POST /grow", "topics", "grow", onTopic(acl.Alter), growTopic},
		{"GET /configuration", "topics", "configuration", onTopic(acl.DescribeConfigs), readConfiguration},
		{"GET /setting", "topics", "setting", onTopic(acl.DescribeConfigs), readSetting},
		{"POST /setting", "topics", "setting", onTopic(acl.AlterConfigs), changeSetting},
		{"GET /readers", "topics", "readers", onTopic(acl.Describe), readReaders},
		{"GET /empty", "topics", "empty", onTopic(acl.Delete), readEmpty},
		{"POST /empty", "topics", "empty", onTopic(acl.Delete), emptyTopic},
		{"GET /delete", "topics", "delete", onTopic(acl.Delete), readDelete},
		{"POST /delete", "topics", "delete", onTopic(acl.Delete), deleteTopic},
		{"GET /subjects", "topics", "subjects", onTopic(acl.Describe), readSubjects},
		{"GET /schemas", "schemas", "schemas", anyone, readSchemas},
		{"GET /subject", "schemas", "subject", anyone, readSubject},
		{"GET /subject-settings", "schemas", "subject_settings", anyone, readSubjectSettings},
		{"POST /subject-settings", "schemas", "subject_settings", anyone, changeSubjectSetting},
		{"GET /register", "schemas", "register", needRegistry, readRegister},
		{"POST /register", "schemas", "register", needRegistry, registerSchema},
		{"GET /schema", "schemas", "schema", anyone, readVersion},
		{"GET /difference", "schemas", "difference", anyone, readDifference},
		{"GET /groups", "groups", "groups", anyone, readGroups},
		{"GET /group", "groups", "group", onGroup(acl.Describe), readGroup},
		{"GET /reset", "groups", "reset", onGroup(acl.Read), readReset},
		{"POST /reset", "groups", "reset", onGroup(acl.Read), resetOffsets},
		{"GET /delete-offsets", "groups", "delete_offsets", onGroup(acl.Delete), readDeleteOffsets},
		{"POST /delete-offsets", "groups", "delete_offsets", onGroup(acl.Delete), deleteOffsets},
		{"GET /delete-group", "groups", "delete_group", onGroup(acl.Delete), readDeleteGroup},
		{"POST /delete-group", "groups", "delete_group", onGroup(acl.Delete), deleteGroup},
		{"GET /clients", "clients", "clients", anyone, readClients},
		{"GET /client", "clients", "client", anyone, readClient},
		{"GET /brokers", "brokers", "brokers", anyone, readBrokers},
		{"GET /drain", "brokers", "drain", draining, readDrain},
		{"POST /drain", "brokers", "drain", draining, changeDrain},
		{"GET /access", "access", "access", anyone, readAccess},
		{"GET /create-user", "access", "create_user", administrator, readCreateUser},
		{"POST /create-user", "access", "create_user", administrator, createUser},
		{"GET /delete-user", "access", "delete_user", administrator, readDeleteUser},
		{"POST /delete-user", "access", "delete_user", administrator, deleteUser},
		{"GET /create-acls", "access", "create_acls", administrator, readCreateACLs},
		{"POST /create-acls", "access", "create_acls", administrator, createACLs},
		{"GET /delete-acl", "access", "delete_acl", administrator, readDeleteACL},
		{"POST /delete-acl", "access", "delete_acl", administrator, deleteACL},
		{"GET /audit", "audit", "audit", administrator, readAudit},
		{"GET /trace", "trace", "trace", administrator, readTrace},
		{"GET /exchanges", "trace", "", administrator, streamTrace},
		{"GET /find", "", "find", anyone, readFind},
		{"GET /", "", "", anyone, readUnknown},
	}
}

// Patterns returns the method and the path of each page.
func Patterns() (patterns []string) {
	for _, r := range routes() {
		patterns = append(patterns, r.pattern)
	}
	return patterns
}

// visit is one request for a page.
type visit struct {
	*client
	Visitor
	title string     // of the page
	host  string     // host:port in the address bar of the browser; kcat can use it too
	form  url.Values // the parameters in the address, and those of a form
	now   time.Time

	console *console
	ids     *lookup // of a search; nil: each list of records has its own
}

type console struct {
	Options
	templates func() *template.Template // parses the HTML files at the first call, because most brokers never show a page
	secret    func() string             // for the tokens of forms; see checkChange
	reading   chan struct{}             // has one element for each page that reads records
	saving    chan struct{}             // has one element for each browser that saves a large value or a file of records
	searching chan struct{}             // has one element for each running search
	rates     *ratesByVisitor
	pastEnds  *pastEnds
	sendings  *sendings
}

// New returns the handler of the console. Its front page has the path /. The caller can add a prefix, because all links are relative.
func New(o Options) http.Handler {
	if o.Visitor == nil {
		o.Visitor = anonymous
	}
	c := &console{
		Options:   o,
		templates: sync.OnceValue(o.parseTemplates),
		secret:    sync.OnceValue(rand.Text),
		reading:   make(chan struct{}, maxReading),
		saving:    make(chan struct{}, maxSaving),
		searching: make(chan struct{}, maxSearches),
		rates:     &ratesByVisitor{consumed: o.Consumed},
		pastEnds:  newPastEnds(),
	}
	c.sendings = &sendings{console: c}
	mux := http.NewServeMux()
	for _, r := range routes() {
		mux.Handle(r.pattern, c.serve(r))
	}
	mux.Handle("GET /assets/", http.FileServerFS(assets))
	return guard(mux)
}

// serve returns the handler of a page.
func (c *console) serve(r route) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		who, err := c.Visitor(request.Context())
		if err != nil {
			http.Error(w, err.Error(), http.StatusForbidden)
			return
		}
		ctx, cancel := context.WithTimeout(request.Context(), pageTimeout)
		defer cancel()
		v := &visit{client: c.newClient(ctx, who), Visitor: who, host: request.Host, now: c.Now(), console: c}
		defer func() {
			v.close()
			if v.bytesRead > reclaimAbove {
				c.Reclaim()
			}
		}()
		request.Body = http.MaxBytesReader(w, request.Body, maxForm)
		err = parseForm(request)
		if err == nil {
			err = c.checkChange(request, who)
		}
		if err == nil {
			v.form = request.Form
			err = r.allowed(v)
		}
		var data any
		if err == nil {
			data, err = r.read(ctx, v)
		}
		if err == nil {
			switch d := data.(type) {
			case http.Handler:
				d.ServeHTTP(w, request)
				return
			case live:
				c.stream(w, request, d)
				return
			}
		}
		status, page := http.StatusOK, r.page
		if err != nil {
			status, page, v.title, data = statusOf(err), "error", "Request failed", sentence(err)
		}
		if status == http.StatusForbidden {
			v.title = "Access denied"
		}
		c.write(w, status, page, frame{
			Title: v.title, Section: r.section, Host: v.host, User: v.name(), Token: c.token(who), Notes: append(c.banner(who), v.allNotes()...), Page: data, Took: c.Now().Sub(v.now),
			Stale: c.stale(), Root: rootOf(request.URL),
		})
	})
}

// banner returns the note about faults, if there is one.
func (c *console) banner(who Visitor) []string {
	if c.Faults != nil {
		if text := c.Faults(who.May(acl.Alter, acl.Cluster())); text != "" {
			return []string{text}
		}
	}
	return nil
}

func parseForm(r *http.Request) error {
	err := r.ParseForm()
	if large, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return problem{http.StatusRequestEntityTooLarge, fmt.Sprintf("The form data exceeds %s. Nothing was changed.", size(large.Limit))}
	}
	if err != nil {
		return problem{http.StatusBadRequest, "Malformed request: " + err.Error()}
	}
	return nil
}

// readUnknown is the page for all other paths.
func readUnknown(context.Context, *visit) (any, error) {
	return nil, problem{http.StatusNotFound, "Page not found."}
}

// redirect returns the response to a change. It sends the browser to another page, so a reload of that page does not repeat the change.
func redirect(page, name string) http.Handler {
	return redirectTo(page + "?" + url.Values{"name": {name}}.Encode())
}

// redirectTo is like redirect, for any address in the console.
func redirectTo(address string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Location", address)
		w.WriteHeader(http.StatusSeeOther)
	})
}
