#!/usr/bin/env bash
# same_trace.sh <program> <scenario> [<flag>...] runs the scenario twice with seed 1. The schedule
# must be reached, and the trace must be identical in another process with another environment and
# folder.
set -euo pipefail
program=$1 scenario=$2
shift 2

run=("$program" sim --scenario "$scenario" --seed 1 --json "$@")
trace() { sed -nE 's/.*"trace_hash":"([^"]+)".*/\1/p' <<<"$1"; }

first=$("${run[@]}") || { echo "$first"; exit 1; }
second=$(cd / && env -i MALLOC_PERTURB_=7 OTHER=1 "${run[@]}") || { echo "$second"; exit 1; }
if [[ -z $(trace "$first") || $(trace "$first") != "$(trace "$second")" ]]; then
  printf 'two runs differ:\n%s\n%s\n' "$first" "$second"
  exit 1
fi
