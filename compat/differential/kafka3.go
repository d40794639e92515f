package main

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"time"
)

// kafka3Files contains the rows and the differences of the option -kafka3. README.md explains them.
//
//go:embed kafka3
var kafka3Files embed.FS

// kafka3 compares the restored versions with Apache Kafka 3.9.
type kafka3 struct {
	kafka4  map[int16][2]int16 // the versions that Kafka 4 serves
	allowed []*difference
}

// kafka3Phase is a table of rows that runs on its own pair of brokers.
type kafka3Phase struct {
	name     string
	table    []file
	settings []string
	login    bool
}

func compareKafka3(ctx context.Context, o options, r *report) error {
	own, shared, err := kafka3Differences()
	if err != nil {
		return err
	}
	phases, err := kafka3Phases()
	if err != nil {
		return err
	}
	k := kafka3{allowed: slices.Concat(shared, own)}
	if k.kafka4, err = kafka4Versions(ctx); err != nil {
		return fmt.Errorf("asking Apache Kafka 4 for its versions: %w", err)
	}
	for _, phase := range phases {
		if err := k.compare(ctx, o, r, phase); err != nil {
			return err
		}
	}
	if o.whole() {
		r.differences(own)
	}
	return nil
}

// kafka3Differences returns the entries of this comparison, and those that it shares with the comparisons with Kafka 4.
func kafka3Differences() (own, shared []*difference, err error) {
	text, err := kafka3Files.ReadFile("kafka3/differences")
	if err != nil {
		return nil, nil, err
	}
	if own, err = readDifferences(string(text)); err != nil {
		return nil, nil, fmt.Errorf("kafka3/differences: %w", err)
	}
	if text, err = accessFiles.ReadFile("access/differences"); err != nil {
		return nil, nil, err
	}
	shared, err = readDifferences(differencesText + "\n\n" + string(text))
	return own, shared, err
}

func kafka3Phases() ([]kafka3Phase, error) {
	table, err := kafka3Table()
	if err != nil {
		return nil, err
	}
	// Kafka 3.9 treats a host in CIDR notation as a literal string.
	users := slices.DeleteFunc(grants(false), func(g grant) bool { return strings.HasSuffix(g.user, "network") })
	matrix, err := accessTable(users, false)
	if err != nil {
		return nil, err
	}
	return []kafka3Phase{
		{name: "rows", table: table, settings: append(settings(), "log.cleaner.backoff.ms=100")},
		{name: "authorization", table: matrix, settings: accessSettings(users, false), login: true},
	}, nil
}

// kafka3Table returns the shared rows, followed by those that only this comparison runs.
func kafka3Table() ([]file, error) {
	shared, err := readRows(files)
	if err != nil {
		return nil, err
	}
	dir, err := fs.Sub(kafka3Files, "kafka3")
	if err != nil {
		return nil, err
	}
	own, err := readRows(dir)
	return append(shared, own...), err
}

// compare runs one phase on new brokers, and then once more for the rows that get a second chance.
func (k kafka3) compare(ctx context.Context, o options, r *report, phase kafka3Phase) error {
	for ; o.run != nil; o.run = r.secondRun() {
		if !hasRow(phase.table, o.run) {
			return nil
		}
		if err := k.compareOnce(ctx, o, r, phase); err != nil {
			return err
		}
	}
	return nil
}

func hasRow(table []file, wanted *regexp.Regexp) bool {
	return slices.ContainsFunc(table, func(f file) bool {
		return slices.ContainsFunc(f.parts, func(p part) bool { return p.row != nil && wanted.MatchString(p.row.name) })
	})
}

func (k kafka3) compareOnce(ctx context.Context, o options, r *report, phase kafka3Phase) (err error) {
	o.access = phase.login
	kafka, ours, end, err := start(ctx, o, phase.settings)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, end()) }()
	theirs, err := served(kafka.addr)
	if err != nil {
		return err
	}
	advertised, versions, err := commonVersions(kafka, ours)
	if err != nil {
		return err
	}
	old := restoredVersions(theirs, k.kafka4)
	fmt.Fprintln(r.out, "restored versions:", old)

	began, before := time.Now(), *r
	runs := plan(old.adapt(phase.table, versions), o.run, old.versions)
	results, err := runBoth(ctx, kafka, ours, began, runs, versions)
	if err != nil {
		return err
	}
	if phase.login {
		keepVerdicts(results, matrixName(false))
	} else {
		omitCompressedSizes(results)
	}
	r.results(runs, results[0], results[1], k.allowed)
	if o.whole() {
		r.line("coverage of "+phase.name, append(uncovered(runs, old), old.unadvertised(advertised)...))
	}
	fmt.Fprintf(r.out, "%s: %d rows, %d responses compared, %d differences explained, in %.0f s\n",
		phase.name, r.rows-before.rows, r.compared-before.compared, r.explained-before.explained, time.Since(began).Seconds())
	return nil
}

// omitCompressedSizes removes the size of each compressed batch. A broker compresses a converted message set itself, so
// the size depends on its compressor.
func omitCompressedSizes(results [2]map[*run]result) {
	var omit func(f *field)
	omit = func(f *field) {
		if codec := f.at("Codec"); codec != nil && codec.text != "none" {
			f.children = slices.DeleteFunc(f.children, func(c *field) bool { return c.name == "Bytes" })
		}
		for _, child := range f.children {
			omit(child)
		}
	}
	for _, of := range results {
		for _, result := range of {
			for _, response := range result.responses {
				omit(response.fields)
			}
		}
	}
}
