// A port::ObjectStore in a keyspace of an Ostraka cluster, usually one with chain replication.
//
// An object is a sequence of chunks under a random upload ID. One script publishes the ID in the
// index, which makes the put atomic. Format: docs/formats/chunk_store.md.
//
// Invariants:
// - An upload is in the set of uploads from before its first chunk until it is published, and again
//   from its replacement or removal until its last chunk is deleted. So a crash leaks no chunk.
// - An upload that is marked as garbage is never published.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cli/client/redis_server.h"
#include "port/object_store.h"

#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::chunk_store {

struct Options {
  std::string url = {};
  std::vector<client::RedisServer> servers = {};  // tried in turn
  std::string database = {};
  std::string prefix = {};  // empty, or ends with '/'
  base::Duration retry_limit = base::Duration::seconds(60);
  base::Duration reply_limit = base::Duration::seconds(15);
};

// Parses ostraka://HOST:PORT[,HOST:PORT...]/DATABASE[/PREFIX], or the same with ostrakas:// for
// TLS. The caller adds the credentials. Errors: invalid_argument.
[[nodiscard]] base::Result<Options> parse_url(std::string_view url);

// Sends no request.
[[nodiscard]] std::unique_ptr<port::ObjectStore> make_chunk_store(Options options);

}  // namespace ostraka::chunk_store
