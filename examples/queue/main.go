// Command queue is an example worker, an ordinary franz-go share consumer. It owns the processing of jobs, and does not
// contain code for backoff, key order or delays: the broker applies them, as declared in cluster.yaml.
package main

import (
	"context"
	"flag"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"
)

func main() {
	brokers := flag.String("brokers", "localhost:9092", "comma-separated bootstrap addresses")
	flag.Parse()

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, strings.Split(*brokers, ","), log.New(os.Stdout, "", log.Ltime)); err != nil {
		log.Fatal(err)
	}
}
