#!/usr/bin/env bash
# ESLint on the project's JavaScript. Ends with 77 when it is not installed.
set -euo pipefail
cd "$(dirname "$0")/../.."
eslint=tools/tidy/node_modules/.bin/eslint
if [[ ! -x $eslint ]]; then
  echo "skipped: ESLint is not installed (scripts/install-deps --test)"
  exit 77
fi
exec "$eslint" --config tools/tidy/eslint.config.mjs --max-warnings 0 tests tools web
