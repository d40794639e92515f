# shellcheck shell=bash
# Helpers shared by `run`, `all`, `torture` and `release`. A failed suite does not stop the remaining suites.

# Holds the logs of the latest run. FAILED=1 skips the suites that already passed. A script that resumes by itself
# sets keep_logs.
results=.ci/results/${0##*/}
[[ ${FAILED:-} == 1 || ${keep_logs:-} ]] || rm -rf "$results"
mkdir -p "$results" || exit 1
suites=() earlier='' left_out=''
trap 'exit 130' INT

# Disable the test cache, which does not detect changes to a binary that a test builds.
GOFLAGS="$(go env GOFLAGS) -count=1"
export GOFLAGS

# download COMMAND… retries to tolerate network errors. If every attempt fails, the suite that needs the download
# reports the error.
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
  download go -C compat/legacy/drivers/sarama mod download
  download integration/lint/staticcheck -version
  download integration/lint/run
  download deploy/monitoring/check install
}

passed() { grep -qs ' passed ' "$results/$1.verdict"; }

# suite NAME COMMAND… runs a suite and records its log and result.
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

# client_rows NAME prints the summary rows of `make compat`: client, passed, failed, install seconds, run seconds.
client_rows() { awk '/^all / { on = 0 } on; /^client +passed +failed/ { on = 1 }' "$results/$1.log"; }

# clients NAME CLIENTS [VARIABLE=VALUE…] runs `make compat` as a suite. FAILED=1 skips the clients that already passed.
clients() {
  local again=
  [[ ! -f $results/$1.verdict ]] || again=$(client_rows "$1" | awk '$2 == 0 || $3 > 0 { printf "%s ", $1 }')
  suite "$1" env "${@:3}" make compat CLIENTS="${again:-$2}"
}

# failures LOG prints the failed cases with their messages, or the end of the log if it finds none.
failures() {
  sed -n '/^== failed cases$/,$p' "$1" | grep . ||
    awk '/^ *--- FAIL|^FAIL.|^panic:|^fatal error:|^WARNING: DATA RACE/ { left = 12 } /^(ok|\?|==) / { left = 0 } left-- > 0' "$1" | grep . ||
    tail -n 20 "$1"
}

# summary prints the durations and the failed cases. Its last line is `N passed, N failed`.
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
  [[ $failed == 0 || ${keep_logs:-} ]] || printf '\nFAILED=1 reruns only the failed suites.\n'
  printf '%d passed, %d failed\n' $((${#suites[@]} - failed)) "$failed"
  ((failed == 0))
}
