#!/usr/bin/env bash
# The stages of scripts/test --campaign, which sources this file. See docs/testing.md#the-campaign.
#
# A campaign consists of steps. Each finished step leaves a file in build/campaign/HASH, where HASH
# identifies the content of src. A later run counts the recorded steps instead of repeating them.
# shellcheck disable=SC2034,SC2154  # the variables are shared with scripts/test

seeds_per_step=50

# content_hash <folder>: covers files that are not committed yet. Markdown changes no result.
content_hash() {
  git ls-files -z --cached --others --exclude-standard -- "$1" ':!*.md' | sort -zu |
    xargs -0 -r sha256sum 2>/dev/null | sha256sum | cut -c 1-12
}

begin_campaign() {
  if ! commit=$(git rev-parse --short HEAD); then
    echo "scripts/test: --campaign needs a Git work tree" >&2
    exit 2
  fi
  [[ -z $(git status --porcelain) ]] || commit+=" with uncommitted changes"
  source_hash=$(content_hash src) tests_hash=$(content_hash tests)
  record=build/campaign/$source_hash
  [[ -z $restart ]] || rm -rf "$record"
  mkdir -p "$record"
  # A random start, so that no two campaigns are likely to share a seed.
  [[ -s $record/first_seed ]] ||
    echo $((10 ** 9 + SRANDOM % 10 ** 5 * 10 ** 4)) >"$record/first_seed"
  first_seed=$(<"$record/first_seed")
  touch "$results/failed"
}

# is_recorded <step>: a recorded failure stands until the tests change, so that repeating the
# campaign cannot hide it. Skipped tests are tried again.
is_recorded() {
  local p f s hash
  [[ -s $record/$1 ]] && read -r p f s hash <"$record/$1" &&
    { ((f + s == 0)) || [[ $f != 0 && $hash == "$tests_hash" ]]; }
}

# once <step> <command>: runs the command and records its counts, or counts the recorded ones.
once() {
  local file=$record/$1 p f s
  if is_recorded "$1"; then
    read -r p f s _ <"$file"
    passed=$((passed + p)) failed=$((failed + f)) skipped=$((skipped + s))
    ((f == 0)) || failures+=("$stage_name: $1, in an earlier run")
    tail -n +2 "$file" >>"$results/failed"
    return
  fi
  local names
  names=$(wc -l <"$results/failed") p=$passed f=$failed s=$skipped
  "${@:2}"
  if [[ $(content_hash src) != "$source_hash" ]]; then
    fail "src changed during the campaign; run it again"
    finish
  fi
  {
    echo "$((passed - p)) $((failed - f)) $((skipped - s)) $tests_hash"
    tail -n +$((names + 1)) "$results/failed"
  } >"$file.part" && mv "$file.part" "$file"
}

# summarize <what>: adds a line with the counts of the current stage to the campaign's last lines.
summarize() {
  local p f s
  read -r p f s <<<"$stage_counts"
  summary+=("$1: $((passed - p)) passed, $((failed - f)) failed, $((skipped - s)) skipped")
}

# The name of a step holds its first seed and its number of seeds, so a later run with another
# --seeds continues after the recorded seeds.
stage_swarm() {
  stage "$seeds swarm seeds" $((seeds / 16 + 1)) $((seeds / 2 + 30))
  needs_release || return
  local next=$first_seed count recorded
  while recorded=$(compgen -G "$record/swarm-$next-*[0-9]") || ((next < first_seed + seeds)); do
    if ((SECONDS >= stage_end)); then
      fail "$stage_name: stopped at its limit of time"
      break
    fi
    count=$((first_seed + seeds - next))
    ((count <= seeds_per_step)) || count=$seeds_per_step
    [[ -z $recorded ]] || count=${recorded##*-}
    once "swarm-$next-$count" simulate --scenario swarm --seed "$next" --runs "$count"
    next=$((next + count))
    echo "swarm: $((next - first_seed)) of $seeds seeds, after $((SECONDS - stage_start)) s"
  done
  ((next == first_seed)) || summarize "swarm seeds $first_seed to $((next - 1))"
}

stage_faults() {
  stage "$nemesis_runs nemesis runs" $((nemesis_runs * 10)) $((nemesis_runs * 18 + 30))
  needs_release || return
  local seed=$first_seed
  while [[ -s $record/nemesis-$seed ]] || ((seed < first_seed + nemesis_runs)); do
    once "nemesis-$seed" run_nemesis "$seed" 1
    seed=$((seed + 1))
  done
  ((seed == first_seed)) || summarize "nemesis seeds $first_seed to $((seed - 1))"
}

# For s3_services_test.py and s3_settings_test.py, which are skipped without them.
install_s3_servers() {
  if [[ ! -x build/rclone/bin/rclone ]] && command -v micromamba >/dev/null; then
    bounded micromamba create -q -y -p "$PWD/build/rclone" -c conda-forge rclone=1.73
  fi
  if [[ ! -x build/moto/bin/moto_server ]] && python3 -m venv build/moto; then
    bounded build/moto/bin/pip install -q 'moto[s3]==5.2.*' flask flask-cors
  fi
}

stage_slow() {
  stage "slow process tests" 12 40
  needs_release || return
  install_s3_servers
  at_once=$((2 * jobs)) once slow-process run_ctest release -L full -LE alone
  once slow-alone run_ctest release -L full -L alone
  summarize "slow process tests"
}

stage_seeds() {
  stage "unit tests with all of their seeds" 2 15
  needs_release || return
  once all-seeds run_google_tests release -R "^($(IFS='|' && echo "${full_seed_modules[*]}"))\\."
  summarize "unit tests with all of their seeds"
}

stage_sanitized() {
  stage "slow unit tests, ASan and UBSan" 8 70
  is_recorded slow-unit || build asan-ubsan || return
  once slow-unit run_google_tests asan-ubsan --only tests/slow_unit_tests.txt
  summarize "slow unit tests"
}

stage_upgrade() {
  stage "rolling upgrades from the last release" 8 60
  is_recorded upgrade || { needs_release && build_released --last; } || return
  once upgrade run_ctest release -L released
  summarize "rolling upgrades from the last release"
}
