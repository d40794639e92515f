package registry

import (
	"context"
	"net/http"
	"strings"

	"blumfeld/broker/registry/rest"
	"blumfeld/protocol"
	"blumfeld/schema/registry"
	"blumfeld/security/acl"
)

// Rights are those of one client.
type Rights interface {
	May(acl.Operation, acl.Resource) bool
	// Check is like May, but writes a refusal to the log.
	Check(acl.Operation, acl.Resource) error
	// MaySome reports whether the client may perform an operation on any topic.
	MaySome(acl.Operation) bool
}

// rightsOf returns the rights of a request, which another broker can have forwarded.
func (s *Service) rightsOf(r *http.Request) (Rights, error) {
	if f, ok := r.Context().Value(forwardedKey{}).(*forwarded); ok {
		return f.rights, nil
	}
	_, rights, err := s.caller(r.Context())
	return rights, err
}

// caller returns who has sent a request to this broker. The visitor is nil if it is the broker itself; see Transport.
func (s *Service) caller(request context.Context) (*protocol.Visitor, Rights, error) {
	if request.Value(selfKey{}) != nil {
		return nil, nodeRights{}, nil
	}
	v, err := s.o.VisitorOf(request)
	if err != nil {
		return nil, nil, err
	}
	return &v, s.o.RightsOf(v), nil
}

func (s *Service) access(r *http.Request) rest.Access {
	rights, err := s.rightsOf(r)
	return func(action rest.Action, subject string) bool { return err == nil && allows(rights, action, subject) }
}

// Shows reports whether a client may read a subject.
func (s *Service) Shows(v protocol.Visitor, subject string) bool {
	return allows(s.o.RightsOf(v), rest.Read, subject)
}

// allows applies the rights on topics to a subject, in whatever context.
func allows(rights Rights, action rest.Action, subject string) bool {
	_, name := registry.SplitSubject(subject)
	if name == "" {
		return action == rest.Read || rights.Check(acl.AlterConfigs, acl.Cluster()) == nil
	}
	topic, shared := topicOf(name)
	switch action {
	case rest.Write:
		return rights.Check(acl.Write, acl.Topic(topic)) == nil
	case rest.Delete:
		return rights.Check(acl.Delete, acl.Topic(topic)) == nil
	case rest.Configure:
		return rights.Check(acl.AlterConfigs, acl.Topic(topic)) == nil
	}
	// Lists ask for each subject, so a refusal is not logged. The schemas of any topic can use a shared one.
	return rights.May(acl.Describe, acl.Topic(topic)) || shared && (rights.MaySome(acl.Read) || rights.MaySome(acl.Write))
}

// topicOf returns the topic of the subjects T-key, T-value and T-full.RecordName. Any other subject is shared, and counts as a topic of its own name.
func topicOf(subject string) (topic string, shared bool) {
	at := strings.LastIndexByte(subject, '-')
	if at <= 0 || strings.Contains(subject, "/") {
		return subject, true
	}
	end := subject[at+1:]
	isFile := strings.HasSuffix(end, ".proto") || strings.HasSuffix(end, ".json") || strings.HasSuffix(end, ".avsc")
	if end == "key" || end == "value" || strings.Contains(end, ".") && !isFile {
		return subject[:at], false
	}
	return subject, true
}
