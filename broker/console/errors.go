package console

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/admin"
)

// problem is an error whose text tells the user the next step.
type problem struct {
	status int
	text   string
}

func (p problem) Error() string { return p.text }

// invalidField returns the error for a form field that the user must correct.
func invalidField(format string, args ...any) error {
	return problem{http.StatusBadRequest, fmt.Sprintf(format, args...)}
}

// statusOf returns the HTTP status for an error.
func statusOf(err error) int {
	if p, ok := errors.AsType[problem](err); ok {
		return p.status
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return http.StatusGatewayTimeout
	}
	if isDenied(err) {
		return http.StatusForbidden
	}
	e, ok := errors.AsType[*admin.Error](err)
	if !ok || e.Code == nil {
		return http.StatusBadGateway
	}
	switch e.Code {
	case kerr.UnknownTopicOrPartition, kerr.GroupIDNotFound, kerr.ResourceNotFound, kerr.BrokerIDNotRegistered:
		return http.StatusNotFound
	case kerr.NonEmptyGroup, kerr.PolicyViolation, kerr.InconsistentTopicID:
		return http.StatusConflict
	}
	if kerr.IsRetriable(e.Code) {
		return http.StatusBadGateway
	}
	return http.StatusBadRequest
}

// isDenied reports whether a broker has refused a request for lack of a right.
func isDenied(err error) bool {
	return errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.GroupAuthorizationFailed) || errors.Is(err, kerr.ClusterAuthorizationFailed)
}

// sentence returns the text of an error for a page.
func sentence(err error) string {
	e, ok := err.(*admin.Error)
	if !ok {
		return err.Error()
	}
	first, size := utf8.DecodeRuneInString(e.Text)
	return string(unicode.ToUpper(first)) + strings.TrimSuffix(e.Text[size:], ".") + "."
}
