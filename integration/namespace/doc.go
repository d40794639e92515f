// Package namespace owns the Linux namespaces of tests: a private view of the mounts, and a private network with several
// hosts whose links a test can cut.
//
// It must not know which processes run on the hosts. The network uses only system calls, so that the tests need no other program
// and, on most systems, no root. A disk that can hang needs root, e2fsprogs and util-linux.
package namespace
