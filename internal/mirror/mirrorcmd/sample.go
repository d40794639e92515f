package mirrorcmd

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"blumfeld/cli/call"
	"blumfeld/internal/mirror"
)

// Sample has the flags with which a broker begins a mirror at its start.
type Sample struct {
	spec mirror.Spec
	file string
}

// AddFlags adds --mirror, --since and --mirror-config.
func (s *Sample) AddFlags(flags *pflag.FlagSet) {
	flags.Func("mirror", "keep read-only copies of topics of another cluster: `HOST:PORT/TOPIC,TOPIC`, with wildcards, or all without the slash", s.set)
	flags.Func("since", "for --mirror: only the records since this `TIME`, like 1h or 2026-01-31, without groups and ACLs", since(&s.spec.Since))
	flags.Func("mirror-config", "for --mirror: the properties `FILE` of a Kafka client, for TLS and the login", text(&s.file))
}

func (s *Sample) set(value string) (err error) {
	if s.spec.From != nil {
		return errors.New("give it once, with commas between the topics; blumfeld mirror create adds other sources")
	}
	if i := strings.LastIndex(value, "/"); i >= 0 && !strings.HasSuffix(value[:i], ":/") {
		value, s.spec.Topics = value[:i], strings.Split(strings.ReplaceAll(value[i+1:], ", ", ","), ",")
	}
	if slices.Contains(s.spec.Topics, "") {
		return errors.New("a topic is empty; for all topics, leave out the slash")
	}
	s.spec.From, err = call.ParseSeeds(value)
	return err
}

// Read returns the mirror without a name, or nil.
func (s *Sample) Read(c *call.Call) (_ *mirror.Spec, login []byte, err error) {
	if s.spec.From == nil {
		if s.spec.Since != 0 || s.file != "" {
			err = errors.New("--since and --mirror-config need --mirror HOST:PORT/TOPIC")
		}
		return nil, nil, err
	}
	login, _, err = c.MirrorLogin(s.file)
	return &s.spec, login, err
}

// Note returns a line for the greeting, or "".
func (s *Sample) Note() string {
	if s.spec.From == nil {
		return ""
	}
	return fmt.Sprintf("Topics of %s are mirrored, and read-only until they are promoted; see blumfeld mirror list\n", strings.Join(s.spec.From, ","))
}
