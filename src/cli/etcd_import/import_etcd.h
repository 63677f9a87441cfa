// `ostraka import` from etcd: copies a snapshot file or a running etcd into an empty etcd keyspace,
// which refuses its clients until the copy is complete.
//
// Prints its results and returns the exit code. Threads: one.
#pragma once

#include "cli/flags/redis_flags.h"
#include "cli/flags/tls_flags.h"

#include <cstddef>
#include <optional>
#include <string>

namespace ostraka::cli {

struct EtcdImportOptions {
  std::string source;    // a URL or a file
  std::string keyspace;  // empty: the default etcd keyspace
  std::size_t request_bytes_max = std::size_t{3} << 19;
  bool follows = false;
  bool skips_hash_check = false;  // accepts a file that has no checksum
  // The default is false only for a single copy of a running etcd, because released scripts create
  // the users after it.
  std::optional<bool> copies_users;
};

// Whether it is an etcd URL, or a file that starts like a snapshot.
[[nodiscard]] bool is_etcd_source(const std::string& source);

// Requires cluster.load().
[[nodiscard]] int import_etcd(const EtcdImportOptions& options, const SourceTlsFlags& source_tls,
                              RedisFlags& cluster);

}  // namespace ostraka::cli
