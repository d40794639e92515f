# shellcheck shell=bash
# What the scripts `run`, `all` and `torture` share. They go on after a suite has failed.

# The logs of the last run stay here. FAILED=1 leaves out the suites that have passed.
results=.ci/results/${0##*/}
[[ ${FAILED:-} == 1 ]] || rm -rf "$results"
mkdir -p "$results" || exit 1
suites=() earlier='' left_out=''
trap 'exit 130' INT

# Go would repeat the cached verdict of a test, although the program that this test builds has changed.
GOFLAGS="$(go env GOFLAGS) -count=1"
export GOFLAGS

# download COMMAND…: the network fails now and then. If all tries fail, the suite that needs the download reports why.
download() {
  local try
  for try in 1 2 3; do
    "$@" >/dev/null 2>&1 && return
    sleep $((try * 5))
  done
}

download_tools() {
  download go mod download
  download go -C compat/go mod download
  download integration/lint/staticcheck -version
  download integration/lint/run
  download deploy/monitoring/check install
}

passed() { grep -qs ' passed ' "$results/$1.verdict"; }

# suite NAME COMMAND…
suite() {
  local name=$1 began=$SECONDS verdict=passed
  shift
  suites+=("$name")
  if passed "$name"; then
    earlier+="$name "
    return
  fi
  printf '\n=== %s: %s\n' "$name" "$*"
  rm -f "$results/$name.verdict"
  "$@" 2>&1 | tee "$results/$name.log" || verdict=FAILED
  printf '=== %-12s %s %5d s\n' "$name" "$verdict" $((SECONDS - began)) | tee "$results/$name.verdict"
}

# client_rows NAME: the rows of the table at the end of `make compat`: client, passed, failed, seconds to install, seconds to run.
client_rows() { awk '/^all / { on = 0 } on; /^client +passed +failed/ { on = 1 }' "$results/$1.log"; }

# clients NAME CLIENTS [VARIABLE=VALUE…] is a suite of `make compat`. FAILED=1 repeats only the clients that have not passed.
clients() {
  local again=
  [[ ! -f $results/$1.verdict ]] || again=$(client_rows "$1" | awk '$2 == 0 || $3 > 0 { printf "%s ", $1 }')
  suite "$1" env "${@:3}" make compat CLIENTS="${again:-$2}"
}

# failures LOG: prints the failed cases of a suite with their messages, or else the end of its output.
failures() {
  sed -n '/^== failed cases$/,$p' "$1" | grep . ||
    awk '/^ *--- FAIL|^FAIL.|^panic:|^fatal error:|^WARNING: DATA RACE/ { left = 12 } /^(ok|\?|==) / { left = 0 } left-- > 0' "$1" | grep . ||
    tail -n 20 "$1"
}

# summary prints the times and the failed cases. Its last line is `N passed, N failed`.
summary() {
  local name failed=0
  printf '\n=== this run took %d s; the logs are in %s\n' "$SECONDS" "$results"
  for name in "${suites[@]}"; do
    cat "$results/$name.verdict"
    client_rows "$name" | awk -v suite="$name" '$1 != suite { printf "      %-17s %5d s\n", $1, $5 }'
  done
  [[ ! $earlier ]] || printf '=== from an earlier run: %s\n' "$earlier"
  [[ ! $left_out ]] || printf '=== NOT RUN: %s\n' "$left_out"
  for name in "${suites[@]}"; do
    ! passed "$name" || continue
    failed=$((failed + 1))
    printf '\nFAILED: %s\n' "$name"
    failures "$results/$name.log" | cut -c 1-400 | head -n 80
  done
  ((failed == 0)) || printf '\nFAILED=1 repeats only what has failed.\n'
  printf '%d passed, %d failed\n' $((${#suites[@]} - failed)) "$failed"
  ((failed == 0))
}
