#!/usr/bin/env bash
# Runs ESLint on all JavaScript, and tsc --strict on the files that are neither tests nor listed in
# untyped_javascript.txt. Exits with 77 if the tools are not installed.
set -euo pipefail
cd "$(dirname "$0")/../.."
bin=tools/tidy/node_modules/.bin
for tool in eslint tsc; do
  if [[ ! -x $bin/$tool ]]; then
    echo "skipped: $tool is not installed (scripts/install-deps --test)"
    exit 77
  fi
done
"$bin/eslint" --config tools/tidy/eslint.config.mjs --max-warnings 0 tests tools web
mapfile -t typed < <(find tools web -name node_modules -prune -o -regex '.*\.m?js' -print |
  grep -vxFf tools/tidy/untyped_javascript.txt | sort)
# tsc checks only files with this line, so that they may import untyped files.
for file in "${typed[@]}"; do
  grep -qx '// @ts-check' "$file" || {
    echo "$file: the line '// @ts-check' is missing before its code" >&2
    exit 1
  }
done
"$bin/tsc" --noEmit --allowJs --strict --skipLibCheck --target es2023 --lib es2023,dom \
  --module nodenext "${typed[@]}"
echo "javascript_check: ${#typed[@]} files are typed"
