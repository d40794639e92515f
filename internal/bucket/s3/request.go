package s3

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strings"
	"time"

	"blumfeld/internal/backoff"
)

// Callers try again later, and report the error meanwhile. So the retries here only bridge short faults.
const (
	maxAttempts = 5
	retryWithin = 20 * time.Second
	// An attempt ends after this time without a byte. A store needs longer to write, list or delete, and the buffer of a socket hides progress.
	downloadPatience, otherPatience = 15 * time.Second, time.Minute
	// deadline ends an attempt that trickles. It allows 32 MiB at 36 KiB/s.
	deadline = 15 * time.Minute
)

type request struct {
	method string
	key    string     // with a query, only for errors
	query  url.Values // makes it a request to the bucket
	span   string     // the header Range
	body   io.ReaderAt
	size   int64
	md5    string
	read   func(*http.Response) error // gets each successful answer
}

// lasting is an error that another attempt would only repeat.
type lasting struct{ error }

func (l lasting) Unwrap() error { return l.error }

// do sends a request until it succeeds or is given up. All our requests can be repeated.
func (s *Store) do(ctx context.Context, r request) (err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("%s s3://%s/%s%s: %w", r.method, s.o.Bucket, s.o.Prefix, r.key, cmp.Or(ctx.Err(), err))
		}
	}()
	if r.body != nil {
		if r.md5, err = s.digest(ctx, r.body, r.size); err != nil {
			return err
		}
	}
	began, pauses := time.Now(), backoff.Backoff{Min: 50 * time.Millisecond, Max: time.Second}
	for attempt := 1; ; attempt++ {
		in, err := s.load(ctx)
		if err != nil {
			return err
		}
		region := *cmp.Or(s.region.Load(), &in.region)
		if err = s.attempt(ctx, in, region, r); err == nil {
			return nil
		}
		pause := pauses.Next()
		pause += rand.N(pause)
		refused, _ := errors.AsType[*refusal](err)
		switch {
		case refused != nil && refused.movesFrom(region):
			s.region.Store(&refused.Region)
			pause = 0
		case refused != nil && refused.unauthorized(), errors.Is(err, errNoCredentials), errors.As(err, new(*tls.CertificateVerificationError)):
			if !s.forget(in) {
				return err
			}
		case refused != nil && refused.throttles():
			pause = max(8*pause, refused.retryAfter)
		case refused != nil && !refused.passes(), errors.As(err, new(lasting)):
			return err
		}
		if attempt == maxAttempts || time.Since(began)+pause > retryWithin || !backoff.Sleep(ctx, pause) {
			return err
		}
	}
}

func (s *Store) attempt(ctx context.Context, in *session, region string, r request) error {
	ctx, stop := context.WithTimeoutCause(ctx, deadline, errors.New("the store is too slow"))
	defer stop()
	keys, err := in.keys(ctx)
	if err != nil {
		return err
	}
	u, patience := s.locate(in.endpoint, region, r), otherPatience
	downloads := r.method == http.MethodGet && r.query == nil
	if downloads {
		patience = downloadPatience
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watch := time.AfterFunc(patience, func() { cancel(fmt.Errorf("%s has not answered for %v", u.Host, patience)) })
	defer watch.Stop()

	req := (&http.Request{Method: r.method, URL: u, Header: http.Header{"User-Agent": {"blumfeld"}}, ContentLength: r.size}).WithContext(ctx)
	const unsigned = "UNSIGNED-PAYLOAD"
	req.Header.Set("X-Amz-Content-Sha256", unsigned)
	if r.span != "" {
		req.Header.Set("Range", r.span)
	}
	if r.body != nil {
		req.Header.Set("Content-MD5", r.md5)
	}
	if r.size > 0 {
		req.Body = watched{io.NewSectionReader(r.body, 0, r.size), watch, patience}
	}
	if err := in.signer.SignHTTP(ctx, keys, req, unsigned, "s3", region, time.Now()); err != nil {
		return lasting{err}
	}
	if r.size > 1<<20 { // or a refusal looks like a broken connection
		req.Header.Set("Expect", "100-continue")
	}
	// An http.Client would follow a redirect, and take records and the session token to a host that the user has not named.
	answer, err := in.transport.RoundTrip(req)
	if err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	defer answer.Body.Close()
	answer.Body = watched{answer.Body, watch, patience}
	switch {
	case answer.StatusCode/100 != 2:
		err = readRefusal(answer, r.query == nil)
	case downloads && strings.HasPrefix(answer.Header.Get("Content-Type"), "text/html"): // or each object would seem to exist, and to be damaged
		err = lasting{fmt.Errorf("%s answers with a web page: %s", u.Host, notS3)}
	case r.read != nil:
		err = r.read(answer)
	}
	if refused, ok := errors.AsType[*refusal](err); ok {
		refused.host, refused.shownCode, refused.Message = u.Host, clean(refused.Code, keys), clean(refused.Message, keys)
	} else if err == nil {
		io.CopyN(io.Discard, answer.Body, 4096) // a connection is kept only after the end of its answer
	}
	return err
}

// watched postpones a timer with each read.
type watched struct {
	in       io.Reader
	timer    *time.Timer
	patience time.Duration
}

func (w watched) Read(p []byte) (int, error) {
	w.timer.Reset(w.patience)
	return w.in.Read(p)
}

func (watched) Close() error { return nil }
