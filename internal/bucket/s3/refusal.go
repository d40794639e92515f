package s3

import (
	"cmp"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/aws/aws-sdk-go-v2/aws"

	"blumfeld/internal/bucket"
)

const notS3 = "check that blumfeld.tier.endpoint is the address for S3"

// refusal is an error response of S3. Its other fields can repeat the request with its credentials.
type refusal struct {
	Code, Message, Region string

	host       string
	shownCode  string
	status     int
	retryAfter time.Duration
}

func readRefusal(answer *http.Response, ofObject bool) error {
	r := &refusal{status: answer.StatusCode}
	text, _ := io.ReadAll(io.LimitReader(answer.Body, 64<<10))
	xml.Unmarshal(text, r) // a proxy sends no XML; then the status must do
	switch {
	case !ofObject:
	case r.status == http.StatusNotFound && r.Code == "NoSuchKey": // any other 404 says nothing about the object
		return lasting{bucket.ErrNotFound}
	case r.status == http.StatusRequestedRangeNotSatisfiable:
		return lasting{fmt.Errorf("%w: it is too short", bucket.ErrDamaged)}
	}
	r.Region = cmp.Or(answer.Header.Get("X-Amz-Bucket-Region"), r.Region)
	seconds, _ := strconv.ParseUint(answer.Header.Get("Retry-After"), 10, 16)
	r.retryAfter = time.Duration(seconds) * time.Second
	return r
}

func (r *refusal) is(codes ...string) bool { return slices.Contains(codes, r.Code) }

func (r *refusal) movesFrom(region string) bool {
	return (r.status/100 == 3 || r.status == http.StatusBadRequest) && r.Region != region && isRegion(r.Region)
}

func (r *refusal) unauthorized() bool {
	return r.status == http.StatusForbidden || r.status == http.StatusUnauthorized || r.is("ExpiredToken", "InvalidToken", "TokenRefreshRequired")
}

func (r *refusal) throttles() bool {
	return r.status == http.StatusServiceUnavailable || r.status == http.StatusTooManyRequests || r.is("SlowDown")
}

func (r *refusal) unsupported() bool {
	return r.status == http.StatusNotImplemented || r.status == http.StatusMethodNotAllowed || r.is("NotImplemented")
}

// passes reports whether the next attempt may succeed.
func (r *refusal) passes() bool {
	return r.status >= 500 && r.status != http.StatusInsufficientStorage && !r.unsupported() || r.status == http.StatusRequestTimeout ||
		r.is("InternalError", "RequestTimeout", "OperationAborted", "BadDigest", "IncompleteBody")
}

func (r *refusal) Error() string {
	text := strings.TrimSuffix(r.Message, ".")
	switch {
	case r.is("NoSuchBucket"):
		text = "create the bucket, or correct --tier"
	case r.is("NoSuchKey"):
		text = "the store takes the bucket for an object: remove its name from blumfeld.tier.endpoint"
	case r.is("InvalidAccessKeyId"):
		text = "the store does not know the access key"
	case r.is("SignatureDoesNotMatch"):
		text = "the secret access key is wrong, or a proxy changes the requests"
	case r.is("RequestTimeTooSkewed"):
		text = "the clocks of the broker and the store differ too much"
	case r.is("AccessDenied"):
		text += "; the broker needs s3:ListBucket, s3:GetObject, s3:PutObject and s3:DeleteObject"
	case r.status/100 == 3:
		text = "the broker follows no redirect; correct blumfeld.tier.endpoint or blumfeld.tier.region"
	case r.Code == "" && r.status < 500 && !r.throttles():
		text = notS3
	}
	return strings.TrimSuffix(fmt.Sprintf("%s answers %d %s: %s", r.host, r.status, cmp.Or(r.shownCode, http.StatusText(r.status)), text), ": ")
}

// clean makes one short line without credentials from the text of a server.
func clean(text string, keys aws.Credentials) string {
	secrets := []string{keys.SessionToken, keys.SecretAccessKey, keys.AccessKeyID}
	slices.SortFunc(secrets, func(a, b string) int { return len(b) - len(a) }) // one can contain another
	for _, secret := range secrets {
		if secret != "" {
			text = strings.ReplaceAll(text, secret, "[hidden]")
		}
	}
	words := strings.FieldsFunc(text, func(c rune) bool { return c == ' ' || !unicode.IsPrint(c) })
	return fmt.Sprintf("%.400s", strings.Join(words, " "))
}
