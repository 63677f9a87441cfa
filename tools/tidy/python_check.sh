#!/usr/bin/env bash
# Runs flake8 on all Python, and mypy on the files that are not tests. Files listed in
# unchecked_python.txt are skipped.
set -euo pipefail
cd "$(dirname "$0")/../.."
for tool in flake8 mypy; do
  command -v "$tool" >/dev/null || {
    echo "python_check: $tool is not installed (scripts/install-deps --test)" >&2
    exit 1
  }
done
mapfile -t files < <(git ls-files --cached --others --exclude-standard -- '*.py' |
  grep -vxFf tools/tidy/unchecked_python.txt | while read -r f; do [[ -f $f ]] && echo "$f"; done)
if ((${#files[@]} == 0)); then
  echo "python_check: no files"
  exit 0
fi
flake8 --max-line-length 100 "${files[@]}"
typed=()
for file in "${files[@]}"; do
  [[ $file == *_test.py || $file == tests/* ]] || typed+=("$file")
done
if ((${#typed[@]} > 0)); then
  # Check each file separately: they are scripts, not a package, and may import untyped files.
  for file in "${typed[@]}"; do
    mypy --strict --ignore-missing-imports --follow-imports=silent --no-error-summary \
      --cache-dir=build/mypy "$file"
  done
fi
echo "python_check: ${#files[@]} files, ${#typed[@]} of them typed"
