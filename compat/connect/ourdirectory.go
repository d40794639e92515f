package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"blumfeld/compat/broker"
	"blumfeld/compat/kafka"
	"blumfeld/integration/process"
)

// survivesKafka starts Apache Kafka on Blumfeld's log directory: first as it is, then as earlier versions left it.
func (l *lane) survivesKafka(ctx context.Context) error {
	page, err := l.readManual()
	if err != nil {
		return err
	}
	port, err := broker.KafkaPort()
	if err != nil {
		return err
	}
	theirs := intruder{kafka.Node{Port: port, State: l.dir}}
	l.atEnd(func() error { return theirs.Kill(context.WithoutCancel(ctx)) })
	ours := process.Options{Binary: page.binary, Dir: theirs.logDir(), Port: port}
	group := position{group: "billing", topic: payments, offset: 7}
	err = whileRunning(ctx, ours, func() error {
		if err := create(ctx, ours.Addr(), payments, mirroredPartitions, nil); err != nil {
			return err
		}
		if err := transact(ctx, ours.Addr(), numbers(100)); err != nil {
			return err
		}
		return group.commit(ctx, ours.Addr())
	})
	if err != nil {
		return err
	}
	if err := theirs.refuses(ctx); err != nil {
		return err
	}
	if err := theirs.runWithoutGuard(ctx); err != nil {
		return err
	}
	exit, err := process.Run(ctx, ours)
	if err != nil {
		return err
	}
	if exit.Code != 1 || !strings.Contains(exit.Stderr, manualPage) {
		return fmt.Errorf("exit code %d, want a refusal that names the manual: %s", exit.Code, exit.Stderr)
	}
	if _, err := page.run(ctx, ours.Dir, "set -e"); err != nil {
		return err
	}
	return whileRunning(ctx, ours, func() error {
		got, err := consume(ctx, ours.Addr(), group.group, payments, 100-int(group.offset))
		if err != nil {
			return err
		}
		return same(payments, numbers(100)[group.offset:], got)
	})
}

func whileRunning(ctx context.Context, o process.Options, work func() error) error {
	nodes := process.NewNodes(o)
	if err := nodes.Start(ctx, 0); err != nil {
		return err
	}
	err := work()
	return errors.Join(err, nodes.Stop(0))
}

// intruder is an Apache Kafka whose log directory belongs to Blumfeld.
type intruder struct{ kafka.Node }

func (k intruder) logDir() string { return filepath.Join(k.Dir(), "data") }

// start uses static voters, with which Kafka needs no formatted metadata log.
func (k intruder) start(ctx context.Context) error {
	return k.Start(ctx, fmt.Sprint("controller.quorum.voters=1@127.0.0.1:", k.Port+1000))
}

func (k intruder) refuses(ctx context.Context) error {
	before, err := checksums(k.logDir())
	if err != nil {
		return err
	}
	if k.start(ctx) == nil {
		return errors.New("the directory was accepted by Apache Kafka")
	}
	log, err := os.ReadFile(filepath.Join(k.Dir(), "server.log"))
	if err != nil {
		return err
	}
	if !strings.Contains(string(log), "owner=Blumfeld") {
		return fmt.Errorf("the log of Apache Kafka does not name the owner:\n%s", log)
	}
	after, err := checksums(k.logDir())
	if err != nil {
		return err
	}
	return same("the files after Kafka's refusal", before, after)
}

// runWithoutGuard lets Kafka rename the partitions as stray. A client then creates the topic again.
func (k intruder) runWithoutGuard(ctx context.Context) error {
	file := filepath.Join(k.logDir(), "meta.properties")
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if err := os.WriteFile(file, regexp.MustCompile(`.*owner=Blumfeld.*\n`).ReplaceAll(text, nil), 0o600); err != nil {
		return err
	}
	// Versions without the guard had no audit log either, and Kafka exits if it finds an unknown directory.
	if err := os.RemoveAll(filepath.Join(k.logDir(), "audit")); err != nil {
		return err
	}
	if err := k.start(ctx); err != nil {
		return err
	}
	addr := process.Options{Port: k.Port}.Addr()
	if err := create(ctx, addr, payments, 1, nil); err != nil {
		return err
	}
	if err := produce(ctx, addr, payments, recordsOf([]string{"written to Kafka"})); err != nil {
		return err
	}
	return k.Stop(ctx)
}

// checksums returns the name and the checksum of each file below a directory.
func checksums(dir string) (files []string, err error) {
	err = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		contents, err := os.ReadFile(path)
		files = append(files, fmt.Sprintf("%s %x", path, sha256.Sum256(contents)))
		return err
	})
	return files, err
}
