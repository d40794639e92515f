package fault

import (
	"encoding/json"
	"errors"
	"time"
)

// The states of a rule.
const (
	Active  = "active"
	Done    = "done" // it has applied as often as it should
	Expired = "expired"
)

// Addition is the body of POST /faults.
type Addition struct {
	Rule Rule `json:"rule"`
	ID   int  `json:"id,omitempty"` // an unused ID, such as List.NextID; gives a rule the same ID on all brokers
}

// Status is a rule in a broker.
type Status struct {
	ID      int       `json:"id"`
	Rule    string    `json:"rule"`
	State   string    `json:"state"`
	Matched int       `json:"matched"` // includes the requests that --skip and --every let pass
	Applied int       `json:"applied"`
	Expires time.Time `json:"expires"`
}

// List is the answer to GET /faults.
type List struct {
	Rules  []Status `json:"rules"`
	NextID int      `json:"next_id"`
	Node   int32    `json:"node"`
	// Brokers has the addresses of the others, because an outage also hits Metadata. That of a fenced broker is "".
	Brokers map[int32]string `json:"brokers"`
	Chaos   *uint64          `json:"chaos,omitempty"`
}

// ErrorResponse is the body of an error, in the form that the schema registry has too.
type ErrorResponse struct {
	Code    int    `json:"error_code"`
	Message string `json:"message"`
}

func (r *ErrorResponse) Error() string { return r.Message }

// Off is the ErrorResponse.Code of a broker that accepts no rules. Each other code is 100 times the HTTP status, plus 1.
const Off = 40302

// MarshalJSON writes the words.
func (r Rule) MarshalJSON() ([]byte, error) { return json.Marshal(r.String()) }

// UnmarshalJSON reads a line, or a list of words.
func (r *Rule) UnmarshalJSON(data []byte) (err error) {
	var line string
	var words []string
	switch {
	case json.Unmarshal(data, &line) == nil:
		*r, err = Parse(line)
	case json.Unmarshal(data, &words) == nil:
		*r, err = ParseWords(words)
	default:
		err = errors.New(`a rule must be a string like "redeliver --group billing", or an array of arguments`)
	}
	return err
}
