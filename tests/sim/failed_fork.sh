#!/usr/bin/env bash
# `ostraka sim --jobs` must fail if it cannot start the processes that run its seeds.
#   failed_fork.sh PROGRAM
set -uo pipefail
if ! strace -o /dev/null true; then
  echo "skipped: strace does not work here"
  exit 77
fi
output=$(strace -o /dev/null -e inject=clone:error=EAGAIN \
  "$1" sim --scenario no_faults --runs 2 --jobs 2 2>&1)
code=$?
echo "exit code $code: $output"
[[ $code == 1 && $output == *"the seeds from 1 on do not run"* ]]
