# Build and test targets. Run `make help` for a list, and see CONTRIBUTING.md for when to use them.

FUZZTIME ?= 60s
# Extra flags for go test, such as -v.
TESTFLAGS ?=
SEED ?= 0
PARTITIONS ?= 10000
IDLE ?= 3m
SOAK ?= 1h
IMAGE ?= blumfeld
PIP ?= pip
# make -C does not change PWD, so this is the caller's directory.
PROJECT ?= $(PWD)

# Install system-wide for root and staged installs, and per user otherwise. ROOT expands the ~ in PREFIX=~/opt,
# because some shells do not.
PREFIX ?= $(if $(or $(DESTDIR),$(filter 0,$(shell id -u))),/usr/local,$(HOME)/.local)
ROOT = $(DESTDIR)$(patsubst ~%,$(HOME)%,$(PREFIX))
BASH_COMPLETION = $(ROOT)/share/bash-completion/completions/blumfeld
FISH_COMPLETION = $(ROOT)/share/fish/vendor_completions.d/blumfeld.fish
ZSH_COMPLETION = $(ROOT)/share/zsh/site-functions/_blumfeld

# $(call ADDED_BY,BASE,TAG) lists the packages that gain files when TAG is added to the build tags BASE.
FILES := '{{.ImportPath}} {{.GoFiles}} {{.TestGoFiles}} {{.XTestGoFiles}}'
ADDED_BY = $(shell { go list -e -tags '$1' -f $(FILES) ./...; go list -e -tags '$1,$2' -f $(FILES) ./...; } | sort | uniq -u | cut -d ' ' -f 1 | uniq)
LONG_PACKAGES = $(call ADDED_BY,synctests,long)
# The excluded packages need servers that `make compat` installs.
SYSTEM_PACKAGES = $(filter-out %/compat/tier %/compat/mirror %/compat/windows,$(call ADDED_BY,,system))

.DEFAULT_GOAL := help
.PHONY: help build install uninstall install-jars install-wheel install-npm dist cluster image test test-long coverage vulncheck check-all release-check test-system failover race race-core fuzz lint platforms compat bench bench-self bench-queues soak torture update scale scale-cluster

help: ## list all targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "make %-13s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

build: ## build the broker: ./blumfeld
	integration/dist/compile blumfeld

# Under sudo, go is often not on PATH. In that case, install the binary from an earlier `make build` if it is current.
install: ## build and install the binary and shell completions; PREFIX defaults to /usr/local for root and ~/.local otherwise; DESTDIR sets a staging directory
	@if command -v go >/dev/null; then integration/dist/compile blumfeld; \
	elif [ ! -x blumfeld ] || [ -n "$$(find . -name '*.go' -newer blumfeld)" ]; then \
	  echo 'go is not on PATH. If you have Go, run: make build && sudo make install' >&2; exit 1; \
	fi
	@umask 022 && for file in "$(ROOT)/bin/blumfeld" "$(BASH_COMPLETION)" "$(FISH_COMPLETION)" "$(ZSH_COMPLETION)"; do mkdir -p "$${file%/*}" || exit; done
	install -m 755 blumfeld "$(ROOT)/bin/blumfeld"
	@umask 022 && ./blumfeld completion bash >"$(BASH_COMPLETION)" && ./blumfeld completion fish >"$(FISH_COMPLETION)" && ./blumfeld completion zsh >"$(ZSH_COMPLETION)"
	@[ -n "$(DESTDIR)" ] || [ "$$(command -v blumfeld)" -ef "$(ROOT)/bin/blumfeld" ] || echo 'To add it to your PATH: export PATH="$(ROOT)/bin:$$PATH"'

uninstall: ## remove the installed files but keep the data; use the same PREFIX and DESTDIR as for make install
	rm -f "$(ROOT)/bin/blumfeld" "$(BASH_COMPLETION)" "$(FISH_COMPLETION)" "$(ZSH_COMPLETION)"

install-jars: ## build the Java and Spring test jars for this machine and install them in the local Maven repository; needs JDK 11 or later and mvn
	@jars=$$(go run ./integration/dist -local jars) && for jar in $$jars; do \
	  mvn -q -B -ntp org.apache.maven.plugins:maven-install-plugin:3.1.4:install-file -Dfile="$$jar" && echo "Installed $${jar##*/}" || exit; \
	done

# The first installation replaces an earlier build of the same version. The second adds missing dependencies.
install-wheel: ## build the Python test package for this machine and install it in the active environment; PIP="uv pip" selects another installer
	@wheel=$$(go run ./integration/dist -local wheel) && $(PIP) install --force-reinstall --no-deps "$$wheel" && $(PIP) install --quiet "$$wheel"

install-npm: ## build the Node.js test package for this machine and add it to the dev dependencies of the project in PROJECT, by default the directory where you run make -C
	@[ -f "$(PROJECT)/package.json" ] || { echo '$(PROJECT) has no package.json. Run: make install-npm PROJECT=/path/to/project' >&2; exit 1; }
	@package=$$(go run ./integration/dist -local npm) && cd "$(PROJECT)" && npm install --save-dev "$(CURDIR)/$$package"

dist: ## build the archives and the deb, rpm, Python, JavaScript and Java packages in dist/; PLATFORM=linux/amd64 selects one platform; the jars need JDK 11 or later and mvn
	go run ./integration/dist $(PLATFORM)

cluster: build ## start a local three-broker cluster with its data in DIR; press Ctrl-C to stop it
	@integration/cluster/start ./blumfeld $(DIR)

image: ## build the container image IMAGE=blumfeld; needs docker, podman or buildah
	@image/build $(IMAGE)

# The synctests tag makes franz-go block on channels instead of mutexes, which testing/synctest's fake clock requires.
# Linking the test binaries takes much of the time, and a higher GOGC speeds it up.
test: ## run the fast tests; they need only Go
	GOGC=300 go test $(TESTFLAGS) -tags synctests ./...

test-long: ## run the tests with the long build tag: in-process clusters, simulations, and tests that compile the binary
	go test $(TESTFLAGS) -tags synctests,long -timeout 40m $(LONG_PACKAGES)

coverage: ## run the in-process tests, write coverage.out and coverage.html, and print the product's statement coverage
	go test -tags synctests,long -timeout 60m -coverprofile coverage.out \
	  -coverpkg "$$(go list -deps . | grep '^blumfeld' | paste -s -d , -)" ./...
	go tool cover -html coverage.out -o coverage.html
	@go tool cover -func coverage.out | tail -n 1

vulncheck: ## check the dependencies against the Go vulnerability database; needs network access
	go run golang.org/x/vuln/cmd/govulncheck@v1.10.0 ./...

check-all: ## run all suites except torture, soak, scale and bench, and print their durations; FAILED=1 reruns failed suites; QUICK=1 skips slow client tests
	@.ci/all

release-check: ## run each suite that has not passed on the current product code, and update docs/reference/test-results.md; PARTS="soak apache-*" selects suites; AGAIN=1 also runs those that have passed
	@.ci/release

test-system: ## run the tests with the system build tag: real processes, multiple etcd voters, network namespaces
	go test $(TESTFLAGS) -tags system -timeout 40m $(SYSTEM_PACKAGES)

failover: ## run the system tests that kill brokers and controllers under load
	go test -tags system ./integration/node -run '^TestKilled'
	go test -tags system ./integration/cluster -run 'Killed$$|^TestRollingRestart$$|^TestJoinedRestart$$'

race-core: ## run the log, replication and connection tests under the race detector
	go test -race -tags synctests,long ./logstore/... ./broker/replica/... ./broker/server

race: ## run the fast and long tests and the tests that access etcd internals under the race detector
	go test $(TESTFLAGS) -race -tags synctests,long -timeout 30m ./...
	go test $(TESTFLAGS) -race -tags synctests,system ./controller/etcd -run 'OldCopy|FarBehind'

fuzz: ## run each fuzz target for a duration (FUZZTIME=60s) or a number of inputs (FUZZTIME=5000x)
	@integration/fuzz $(FUZZTIME)

lint: ## run gofmt, go vet and staticcheck, lint non-exempt files in other languages, and test the alert rules with promtool
	@unformatted=$$(gofmt -l .); test -z "$$unformatted" || { echo "gofmt:" $$unformatted; exit 1; }
	go vet -tags long,system,history,helm ./...
	integration/lint/staticcheck -tags synctests,long ./...
	integration/lint/staticcheck -tags long,system,history,helm ./...
	cd compat/go && go vet ./... && ../../integration/lint/staticcheck ./... # a separate module
	cd compat/legacy/drivers/sarama && go vet ./... && ../../../../integration/lint/staticcheck ./... # likewise
	@integration/lint/run
	@deploy/monitoring/check

platforms: ## vet and compile for macOS and Linux on arm64, and for Windows
	GOOS=darwin GOARCH=arm64 go vet -tags synctests,long ./...
	GOOS=linux GOARCH=arm64 go vet -tags synctests,long ./...
	GOOS=windows CGO_ENABLED=0 go vet -tags synctests,long ./...
	GOOS=darwin GOARCH=arm64 go build -o /dev/null .
	GOOS=linux GOARCH=arm64 go build -o /dev/null .
	GOOS=windows CGO_ENABLED=0 go build -o /dev/null .

compat: ## test with real clients; QUICK=1 skips slow cases; BROKERS=3 starts a cluster; CLIENTS="kcat …" selects suites; COMPAT_ADDR=host:port tests a running broker
	go run ./compat $(CLIENTS)

bench: ## benchmark against Apache Kafka and update docs/reference/performance.md, its chart and the README table; ROWS=start,durable selects rows; needs java, mvn and 20 GiB of disk; takes about 85 minutes
	go run ./integration/bench -rows "$(ROWS)" -report docs/reference/performance.md -readme README.md

bench-self: ## benchmark Blumfeld against itself, and fail if either side wins; ROWS selects rows; takes about 55 minutes
	go run ./integration/bench -self -rows "$(ROWS)"

bench-queues: ## benchmark key order in a share group and update docs/reference/performance.md; takes about 15 minutes
	go run ./integration/bench -queues -report docs/reference/performance.md

scale: ## measure memory, open files, and startup and shutdown time with PARTITIONS=10000, and memory after IDLE=3m; NODES=3 stops one of three nodes; BESIDE=file also measures another binary; needs Linux
	go test -tags system ./integration/node -count=1 -timeout 45m -v -run '^TestMany$(if $(filter 3,$(NODES)),Replicas,Partitions)$$' -partitions $(PARTITIONS) -replicas $(PARTITIONS) -idle $(IDLE) -beside '$(abspath $(BESIDE))'

scale-cluster: ## kill and restart three nodes with PARTITIONS=10000 under load, and report timings and memory use; needs Linux
	go test -tags system ./integration/cluster -count=1 -timeout 60m -v -run '^TestManyPartitions$$' -partitions $(PARTITIONS)

soak: ## run three nodes under light load with periodic kills for SOAK=1h; fails on data loss or on growth in memory, files or latency; needs Linux
	go run ./integration/soak -for $(SOAK) -seed $(SEED)

update: ## test a rolling upgrade from the last release in compat/promises/commits; needs a full git clone
	go test -tags history ./compat/promises -count=1 -timeout 30m -v -run '^TestUpdate$$' -seed $(SEED)

torture: ## run long tests with random faults; SEEDS=5000 sets the number of simulated clusters, with and without tiered storage, and scales the other fake-time tests; HISTORIES=2m and TXNS=5m set the duration of the logstore and transaction tests; ROUNDS=10 sets the kills per process test, and half the number of power losses on ext4; OPERATORS=100 sets the number of operator histories; SEED=n replays a seed; FAILED=1 reruns failed suites
	@.ci/torture
