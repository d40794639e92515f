package bucket

import (
	"context"
	"io"
)

// Absent is a Store whose calls all fail with Err.
type Absent struct{ Err error }

func (a Absent) Put(context.Context, string, io.ReaderAt, int64) error  { return a.Err }
func (a Absent) Get(context.Context, string, int64) ([]byte, error)     { return nil, a.Err }
func (a Absent) ReadAt(context.Context, string, []byte, int64) error    { return a.Err }
func (a Absent) List(context.Context, string, func(Object) error) error { return a.Err }
func (a Absent) Folders(context.Context, string) ([]string, error)      { return nil, a.Err }
func (a Absent) Delete(context.Context, ...string) error                { return a.Err }
