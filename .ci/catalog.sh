# shellcheck shell=bash
# The suites that `release` shares with `all` and `torture`. Each function passes the name and command of every suite to
# the function that its argument names.

source_checks() {
  local add=$1
  "$add" test make test
  "$add" test-long make test-long
  "$add" lint make lint
  "$add" test-system make test-system
  "$add" race make race
  "$add" fuzz make fuzz FUZZTIME=5000x
  "$add" platforms make platforms
}

# cluster_clients prints the clients that also run against three brokers. The java suite includes Kafka's cluster
# administration tools.
cluster_clients() { echo kcat go java registry faults legacy security; }

# The sizes of the torture suites. Seed 0 selects new seeds.
: "${SEED:=0}" "${SEEDS:=5000}" "${ROUNDS:=10}" "${HISTORIES:=2m}" "${OPERATORS:=100}" "${TXNS:=5m}"

# These suites run real processes and spend much of their time waiting.
in_real_time() {
  local add=$1
  local test=(go test -timeout 6h -v -tags system)
  "$add" operators "${test[@]}" ./integration/operator -run '^TestHistories$' -histories "$OPERATORS" -together 12 -seed "$SEED"
  "$add" clusters "${test[@]}" ./integration/cluster -rounds "$ROUNDS" -seed "$SEED"
  "$add" update make update SEED="$SEED"
  "$add" kills "${test[@]}" ./integration/node -run '^TestKilled' -rounds "$ROUNDS" -seed "$SEED"
  "$add" power-ext4 "${test[@]}" ./integration/node -run '^TestPowerLossDurable$' -power.cuts $((ROUNDS * 2)) -seed "$SEED"
  "$add" transactions "${test[@]}" ./integration/node -run '^TestTransactions$' -for "$TXNS" -seed "$SEED"
  "$add" race "${test[@]}" -race ./controller/etcd/... ./integration/node
  # This suite is CPU-bound but runs for a fixed duration, so it needs normal priority.
  "$add" logs go test -timeout 6h -v -tags invariants,long ./logstore -run '^(TestHistories|TestCleanSurvives)$' -for "$HISTORIES" -seed "$SEED"
}

# These suites have no wall-clock timeouts, so they can run at low priority.
in_fake_time() {
  local add=$1
  local test=(nice -n 19 go test -timeout 6h -v -tags 'synctests,long')
  "$add" sim-tier "${test[@]}" ./integration/sim -run '^TestTieredCluster$' -seeds "$SEEDS" -seed "$SEED"
  "$add" sim "${test[@]}" ./integration/sim -run '^TestCluster$' -seeds "$SEEDS" -seed "$SEED"
  "$add" sim-balance "${test[@]}" ./integration/sim -run '^TestClusterThatBalances$' -seeds $((SEEDS / 10)) -seed "$SEED"
  "$add" bubbles "${test[@]}" ./integration/cluster/bubble -rounds "$ROUNDS" -seed "$SEED"
  "$add" power "${test[@]}" ./integration/cluster/bubble -run '^TestPowerLoss' -power.seeds $((SEEDS * 2 / 5)) -power.stride 1 -seed "$SEED"
  "$add" power-durable "${test[@]}" ./integration/cluster/bubble -run '^TestPowerLossRandom$' -power.durable -power.seeds "$SEEDS" -seed "$SEED"
  "$add" errors "${test[@]}" ./integration/cluster/bubble -run '^TestErrorSweep$' -sweep.seeds $((SEEDS * 2 / 5)) -seed "$SEED"
  "$add" errors-durable "${test[@]}" ./integration/cluster/bubble -run '^TestErrorSweep$' -sweep.durable -sweep.seeds $((SEEDS / 5)) -seed "$SEED"
  "$add" errors-all "${test[@]}" ./integration/cluster/bubble -run '^TestErrorSweep$' -sweep.all -sweep.seeds 19 -seed "$SEED"
  "$add" mirrors "${test[@]}" ./internal/mirror/copier -run '^TestFaultySource$' -seeds $((SEEDS / 5)) -seed "$SEED"
  "$add" moves "${test[@]}" ./broker/replica -run '^TestMoveCrash$' -moves "$SEEDS" -moveseed "$SEED"
  "$add" forks "${test[@]}" ./broker/replica -run '^TestForkedHistories$' -forks "$SEEDS" -forkseed "$SEED"
  "$add" queues "${test[@]}" ./broker/share/leader -run '^TestQueueModel$' -seeds "$SEEDS" -seed "$SEED"
  "$add" controller "${test[@]}" ./controller -run '^TestClusterChaos$' -chaos.seeds $((SEEDS / 2)) -chaos.seed "$SEED"
  "$add" search env GOGC=300 "${test[@]}" ./integration/search -large
}
