#!/usr/bin/env bash
# ShellCheck on every shell script of the project. Scripts are recognised by their first line,
# because most of them have no file extension.
set -euo pipefail
cd "$(dirname "$0")/../.."
command -v shellcheck >/dev/null || {
  echo "shell_check: shellcheck is not installed (scripts/install-deps --test)" >&2
  exit 1
}
mapfile -t files < <(git grep --untracked -InE '^#!.*[/ ](ba)?sh( |$)' | sed -n 's/:1:#!.*//p')
if ((${#files[@]} == 0)); then
  echo "shell_check: found no script; run it in a git work tree" >&2
  exit 1
fi
shellcheck "${files[@]}"
echo "shell_check: ${#files[@]} files"
