# Reads the file `boots` for the scripts of this suite.
# shellcheck shell=bash

boots_file=$(cd -- "$(dirname -- "${BASH_SOURCE[0]}")" && pwd)/boots

# boot_column BOOT N
boot_column() {
  awk -v boot="$1" -v n="$2" '$1 == boot { print $n; found = 1 } END { exit !found }' "$boots_file" && return
  echo "Spring Boot $1 is not listed in $boots_file" >&2
  return 1
}

api_of() { boot_column "$1" 3; }

# java_of BOOT: prints the command that runs the tests.
java_of() {
  local version
  version=$(boot_column "$1" 4) || return
  if [[ $version == default ]]; then command -v java; else "${boots_file%/*}/tool" "java$version"; fi
}

# starter_of BOOT: Boot 4 has a starter for Kafka, and older releases have that code in their core.
starter_of() {
  if [[ $1 == [23].* ]]; then echo spring-boot-starter; else echo spring-boot-starter-kafka; fi
}
