package bucket

import "context"

// Job is work with its own share of a [Pool].
type Job int

const (
	Other     Job = iota // of a context without a job: commands, and short checks
	Reads                // records that consumers wait for
	Uploads              // new records
	Backlog              // old records that are not uploaded yet
	Snapshots            // what the cluster needs to come back
	Deletions            // the search for garbage, and every Delete, whatever its context says
	jobs
)

type jobKey struct{}

// WithJob returns a context whose requests belong to a job. A store without a pool ignores it.
func WithJob(ctx context.Context, job Job) context.Context {
	return context.WithValue(ctx, jobKey{}, job)
}

func jobOf(ctx context.Context, kind Kind) Job {
	if kind == KindDelete {
		return Deletions
	}
	job, _ := ctx.Value(jobKey{}).(Job)
	return job
}

// Kind is a kind of request. A store can throttle or refuse one kind, and serve the others.
type Kind int

const (
	KindGet Kind = iota
	KindPut
	KindList
	KindDelete
	kinds
)
