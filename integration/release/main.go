// Command release maintains the results of `make release-check`. .ci/release runs it in the module's root directory:
//
//	release hash                                                  print the hash of the product's sources
//	release plan [-select PATTERNS] [-again] PART…                set the list of parts, and print those that must run
//	release record -product HASH -verdict V -seconds N PART <LOG  save the result of a part
//	release status [-select PATTERNS]                             fail unless the parts have passed on these sources
//	release render                                                regenerate the manual from the saved results
//
// The command owns the results file and the sections of the manual that are generated from it. It does not know how to
// run a suite.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"strings"
	"time"
)

func main() {
	if err := run(".", os.Args[1:], os.Stdin, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "release:", err)
		os.Exit(1)
	}
}

// checkout is a working tree and its saved results.
type checkout struct {
	root    string
	product string // the current hash
	results results
}

func run(root string, args []string, in io.Reader, out io.Writer) error {
	if len(args) == 0 {
		return errors.New("missing command; see go doc ./integration/release")
	}
	product, err := hashProduct(root)
	if err != nil {
		return err
	}
	saved, err := loadResults(root)
	if err != nil {
		return err
	}

	c := checkout{root: root, product: product, results: saved}
	switch args[0] {
	case "hash":
		_, err := fmt.Fprintln(out, product)
		return err
	case "plan":
		return c.plan(args[1:], out)
	case "record":
		return c.record(args[1:], in)
	case "status":
		return c.status(args[1:], out)
	case "render":
		return c.save()
	}
	return fmt.Errorf("unknown command %q; see go doc ./integration/release", args[0])
}

const selectUsage = "space-separated patterns of part names"

func (c *checkout) plan(args []string, out io.Writer) error {
	flags := flag.NewFlagSet("plan", flag.ContinueOnError)
	patterns := flags.String("select", "*", selectUsage)
	again := flags.Bool("again", false, "include the parts that have passed")
	if err := flags.Parse(args); err != nil {
		return err
	}
	c.results = c.results.withParts(flags.Args())
	selected, err := c.results.matching(strings.Fields(*patterns))
	if err != nil {
		return err
	}
	if !*again {
		selected = selected.pending(c.product)
	}
	for _, r := range selected {
		fmt.Fprintln(out, r.Part)
	}
	return c.save()
}

func (c *checkout) record(args []string, log io.Reader) error {
	flags := flag.NewFlagSet("record", flag.ContinueOnError)
	product := flags.String("product", "", "the hash when the part started")
	verdict := flags.String("verdict", "", `"passed" if the part's command succeeded`)
	seconds := flags.Int("seconds", 0, "the duration of the part")
	if err := flags.Parse(args); err != nil {
		return err
	}
	if *product != c.product {
		return fmt.Errorf("discarding the result of %s: the product's sources changed while it ran", flags.Arg(0))
	}
	counted, err := countTests(log, *verdict == "passed")
	if err != nil {
		return err
	}
	commit, err := git(c.root, "rev-parse", "--short=8", "HEAD")
	if err != nil {
		return err
	}
	err = c.results.update(result{
		Part:     flags.Arg(0),
		Product:  c.product,
		Commit:   strings.TrimSpace(commit),
		Finished: time.Now().UTC().Truncate(time.Second),
		Seconds:  *seconds,
		counts:   counted,
	})
	if err != nil {
		return err
	}
	return c.save()
}

func (c *checkout) status(args []string, out io.Writer) error {
	flags := flag.NewFlagSet("status", flag.ContinueOnError)
	patterns := flags.String("select", "*", selectUsage)
	if err := flags.Parse(args); err != nil {
		return err
	}
	selected, err := c.results.matching(strings.Fields(*patterns))
	if err != nil {
		return err
	}
	fmt.Fprintln(out, progress(c.results, c.product))
	var pending []string
	for _, r := range selected.pending(c.product) {
		pending = append(pending, r.Part)
	}
	if len(pending) > 0 {
		return fmt.Errorf("not passed on this product code: %s", strings.Join(pending, " "))
	}
	return nil
}

func (c *checkout) save() error {
	if err := c.results.save(c.root); err != nil {
		return err
	}
	return writePages(c.root, c.results)
}
