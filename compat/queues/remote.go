package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strconv"

	"golang.org/x/sync/errgroup"
)

// runRemote runs members of the Java client or librdkafka in one process, until ctx ends or one of them fails.
//
// Each member has a connection to the suite, which carries one JSON value per line. The member first receives its
// client properties, and then sends reports. The response to a report of deliveries is a list with the acknowledgement
// type of each record.
func runRemote(ctx context.Context, c *cluster, library string, members []*member) error {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return err
	}
	running, ctx := errgroup.WithContext(ctx)
	context.AfterFunc(ctx, func() { listener.Close() })
	running.Go(func() error {
		port := listener.Addr().(*net.TCPAddr).Port
		cmd := exec.CommandContext(ctx, "compat/queues/worker", library, strconv.Itoa(port), strconv.Itoa(len(members)))
		cmd.Stdout, cmd.Stderr = os.Stderr, os.Stderr
		return fmt.Errorf("the %s process exited: %v", library, cmd.Run())
	})
	for _, m := range members {
		running.Go(func() error {
			conn, err := listener.Accept()
			if err != nil {
				return err
			}
			defer conn.Close()
			return fmt.Errorf("%s: %w", m, serve(ctx, conn, m, c.properties(m)))
		})
	}
	return running.Wait()
}

// serve relays between a remote member and its group until the connection fails.
func serve(ctx context.Context, conn net.Conn, m *member, properties map[string]string) error {
	in, out := json.NewDecoder(conn), json.NewEncoder(conn)
	if err := out.Encode(properties); err != nil {
		return err
	}
	for {
		var report struct {
			Delivered    []delivery
			Acknowledged []int64
			Error        string // of the acknowledgement
		}
		if err := in.Decode(&report); err != nil {
			return err
		}
		if len(report.Delivered) == 0 {
			m.acknowledged(report.Acknowledged, report.Error)
			continue
		}
		if err := out.Encode(m.process(ctx, report.Delivered)); err != nil {
			return err
		}
	}
}
