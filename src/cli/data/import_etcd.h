// `ostraka import etcd://HOST:PORT`: copies one revision of a running etcd into an empty etcd
// keyspace, which refuses its clients until the copy is complete.
//
// Prints its results and returns the exit code. Threads: one.
#pragma once

#include "cli/flags/redis_flags.h"
#include "cli/flags/tls_flags.h"

#include <cstddef>
#include <string>
#include <string_view>

namespace ostraka::cli {

[[nodiscard]] inline bool is_etcd_url(std::string_view url) {
  return url.starts_with("etcd://") || url.starts_with("etcds://");
}

// Requires is_etcd_url(url) and target.load().
[[nodiscard]] int import_etcd(const std::string& url, const SourceTlsFlags& source_tls,
                              RedisFlags& target, const std::string& keyspace,
                              std::size_t request_bytes_max);

}  // namespace ostraka::cli
