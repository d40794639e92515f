package main

import (
	"errors"
	"os"
)

// The benchmark does not run on Windows.

func mapFile(*os.File, int64) ([]byte, error) { return nil, errors.ErrUnsupported }

func unmapFile([]byte) error { return errors.ErrUnsupported }

func syncAll() {}

func freeBytes(string) int64 { return 0 }
