#!/bin/sh
# Runs a JavaScript test: run.sh FILE [ARGUMENT]. Without Node.js, prints "skipped: reason" and
# exits with 77.
cd "$(dirname "$0")" || exit 1
if ! command -v node >/dev/null; then
  echo "skipped: node is not installed (scripts/install-deps --test)"
  exit 77
fi
exec node "$@"
