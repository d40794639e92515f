package bucket

import (
	"io"
	"sync"
)

// Loan lends the body of a Put to a goroutine that can outlive the call.
type Loan struct {
	mu   sync.Mutex
	body io.ReaderAt
}

// Lend begins a loan.
func Lend(body io.ReaderAt) *Loan { return &Loan{body: body} }

func (l *Loan) ReadAt(p []byte, at int64) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.body == nil {
		return 0, io.ErrClosedPipe
	}
	return l.body.ReadAt(p, at)
}

// End waits for a running read, and fails all later ones.
func (l *Loan) End() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.body = nil
}
