package buckettest

import (
	"bytes"
	"cmp"
	"crypto/md5"
	"encoding/base64"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"blumfeld/internal/bucket"
	"blumfeld/internal/lib/backoff"
)

// S3 serves a store as one bucket, in path style. It checks no signature. The hooks of a [Mem] give it faults.
type S3 struct {
	Bucket string
	Store  bucket.Store
	Policy Policy
	// Trusting spares a benchmark's machine the check of Content-MD5.
	Trusting bool

	delay       atomic.Int64
	buffers     sync.Pool
	connections connections
}

// SetDelay makes each later request wait.
func (s *S3) SetDelay(d time.Duration) { s.delay.Store(int64(d)) }

// Refuse writes an error response of S3.
func Refuse(w http.ResponseWriter, status int, code, message string) {
	type Error struct{ Code, Message string }
	w.WriteHeader(status)
	xml.NewEncoder(w).Encode(Error{code, message})
}

func (s *S3) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !s.connections.passes(r) {
		io.Copy(io.Discard, r.Body) // only then does the server notice that the client gives up
		<-r.Context().Done()
		panic(http.ErrAbortHandler)
	}
	if !backoff.Sleep(r.Context(), time.Duration(s.delay.Load())) {
		panic(http.ErrAbortHandler)
	}
	buf, _ := s.buffers.Get().(*[]byte)
	if buf == nil {
		buf = new([]byte)
	}
	defer s.buffers.Put(buf)
	room := func(n int64) []byte {
		*buf = slices.Grow((*buf)[:0], int(n))[:n]
		return *buf
	}
	body := room(max(r.ContentLength, 0))
	_, err := io.ReadFull(r.Body, body)
	switch name, key, _ := strings.Cut(r.URL.Path[1:], "/"); {
	case err != nil:
	case name != s.Bucket:
		Refuse(w, http.StatusNotFound, "NoSuchBucket", "")
	case r.Method == http.MethodGet && key == "":
		err = s.list(w, r)
	case r.Method == http.MethodGet:
		err = s.get(w, r, key, room)
	case r.Method == http.MethodDelete:
		err = s.Store.Delete(r.Context(), key)
	case !s.Trusting && r.Header.Get("Content-MD5") != digest(body):
		Refuse(w, http.StatusBadRequest, "BadDigest", "")
	case r.Method == http.MethodPut && !s.Policy.allowsPut(r.Header):
		err = ErrDenied
	case r.Method == http.MethodPut:
		w.Header().Set("ETag", `"0"`)
		err = s.Store.Put(r.Context(), key, bytes.NewReader(body), r.ContentLength)
	default:
		var batch struct {
			Keys []string `xml:"Object>Key"`
		}
		if xml.Unmarshal(body, &batch) != nil || len(batch.Keys) > pageKeys {
			Refuse(w, http.StatusBadRequest, "MalformedXML", "")
		} else if err = s.Store.Delete(r.Context(), batch.Keys...); err == nil {
			io.WriteString(w, "<DeleteResult/>")
		} else if errors.Is(err, ErrDenied) { // S3 checks the right for each key, and answers with the status 200
			_, err = io.WriteString(w, "<DeleteResult><Error><Code>AccessDenied</Code><Message>Access Denied</Message></Error></DeleteResult>")
		}
	}
	if err != nil {
		s.answerError(w, err)
	}
}

func digest(body []byte) string {
	sum := md5.Sum(body)
	return base64.StdEncoding.EncodeToString(sum[:])
}

// get refuses a range that ends beyond the object, which S3 would shorten.
func (s *S3) get(w http.ResponseWriter, r *http.Request, key string, room func(int64) []byte) (err error) {
	var data []byte
	var first, last int64
	status := http.StatusOK
	if n, _ := fmt.Sscanf(r.Header.Get("Range"), "bytes=%d-%d", &first, &last); n == 2 {
		data, status = room(last-first+1), http.StatusPartialContent
		err = s.Store.ReadAt(r.Context(), key, data, first)
		w.Header().Set("Content-Range", fmt.Sprintf("bytes %d-%d/*", first, last))
	} else {
		data, err = s.Store.Get(r.Context(), key, math.MaxInt64)
	}
	if err == nil {
		w.Header().Set("Content-Length", strconv.Itoa(len(data)))
		w.WriteHeader(status)
		w.Write(data)
	}
	return err
}

// pageKeys is S3's limit for a list and for a deletion.
const pageKeys = 1000

func (s *S3) list(w http.ResponseWriter, r *http.Request) error {
	query := r.URL.Query()
	prefix, after, flat := query.Get("prefix"), query.Get("continuation-token"), !query.Has("delimiter")
	if !strings.HasPrefix(prefix, s.Policy.ListPrefix) {
		return ErrDenied
	}
	var all []bucket.Object
	if err := s.Store.List(r.Context(), prefix, func(o bucket.Object) error {
		if name, _, deeper := strings.Cut(o.Key[len(prefix):], "/"); deeper && !flat {
			o = bucket.Object{Key: prefix + name + "/", Size: -1}
		}
		if o.Key > after {
			all = append(all, o)
		}
		return nil
	}); err != nil {
		return err
	}
	slices.SortFunc(all, func(a, b bucket.Object) int { return cmp.Compare(a.Key, b.Key) })
	type common struct{ Prefix string }
	type ListBucketResult struct {
		Contents              []bucket.Object
		CommonPrefixes        []common
		IsTruncated           bool
		NextContinuationToken string
	}
	var page ListBucketResult
	if all = slices.Compact(all); len(all) > pageKeys {
		all, page.IsTruncated, page.NextContinuationToken = all[:pageKeys], true, all[pageKeys-1].Key
	}
	for _, o := range all {
		if o.Size < 0 {
			page.CommonPrefixes = append(page.CommonPrefixes, common{o.Key})
		} else {
			page.Contents = append(page.Contents, o)
		}
	}
	return xml.NewEncoder(w).Encode(page)
}

// Environment returns AWS's variables with made-up keys, so that its library finds no real account, and asks only `endpoint`.
func Environment(endpoint string) []string {
	return []string{
		"AWS_ACCESS_KEY_ID=" + AccessKeyID, "AWS_SECRET_ACCESS_KEY=" + SecretAccessKey, "AWS_SESSION_TOKEN=", "AWS_REGION=us-east-1",
		"AWS_ENDPOINT_URL=" + endpoint, "AWS_ENDPOINT_URL_S3=" + endpoint, "AWS_ENDPOINT_URL_STS=" + endpoint,
		"AWS_EC2_METADATA_DISABLED=true", "AWS_EC2_METADATA_SERVICE_ENDPOINT=" + endpoint, "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS=false",
		"AWS_CONFIG_FILE=/dev/null", "AWS_SHARED_CREDENTIALS_FILE=/dev/null", "AWS_PROFILE=", "AWS_DEFAULT_PROFILE=", "AWS_CA_BUNDLE=",
		"AWS_ACCESS_KEY=", "AWS_SECRET_KEY=", "AWS_WEB_IDENTITY_TOKEN_FILE=", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI=", "AWS_CONTAINER_CREDENTIALS_FULL_URI=",
	}
}

// The keys of Environment.
const AccessKeyID, SecretAccessKey = "made-up-access-key", "made-up/secret+key"
