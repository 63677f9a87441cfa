#!/bin/sh
# The copyright file of a package: the project's licence, then those of everything whose code is in
# the programs (static libraries and headers), as Debian's packages state them.
#   packaging/notices.sh LICENSE >copyright
set -eu
cat "$1"
for package in librocksdb-dev libcli11-dev libtomlplusplus-dev nlohmann-json3-dev libxxhash-dev \
  liblua5.1-0-dev lua-cjson-dev lua-bitop-dev libprotozero-dev; do
  printf '\n\n==== Contained: %s ====\n\n' "$package"
  cat "/usr/share/doc/$package/copyright"
done
