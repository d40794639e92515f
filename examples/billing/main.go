// Command billing is an example service that writes an invoice for each order. It owns the pricing, and does not
// contain code that creates topics, schemas or test data: they are declared in kafka/cluster.yaml.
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
	if err := run(ctx, strings.Split(*brokers, ",")); err != nil && ctx.Err() == nil {
		log.Fatal(err)
	}
}
