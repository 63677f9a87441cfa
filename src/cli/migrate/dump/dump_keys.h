// Copies all keys of a running Ostraka or Redis server to an RDB file with SCAN and DUMP. The
// result is not a snapshot: each key has its value at the time it is read.
//
// Threads: one.
#pragma once

#include "base/result.h"
#include "cli/client/redis_client.h"
#include "codec/rdb/back_length.h"
#include "codec/rdb/file.h"

#include <cstdint>
#include <functional>
#include <optional>

namespace ostraka::migrate {

struct CopiedKeys {
  std::uint64_t keys = 0;
  std::uint64_t timed_hashes = 0;  // hashes with field TTLs; included in `keys`
  std::uint64_t libraries = 0;
};

using OnCopied = std::function<void(const CopiedKeys& so_far)>;

enum class CopyPurpose : std::uint8_t {
  export_file,    // databases 0 to 15, each checked against the server's own count
  import_source,  // all databases
};

struct CopyOptions {
  CopyPurpose purpose = CopyPurpose::export_file;
  // The stream encoding that the reader of an export expects. If unset, a value that depends on it
  // is an error.
  std::optional<rdb::BackLength> back_length = {};
};

// Errors: those of the client and the writer; invalid_argument, naming a key or database that the
// server does not provide; corruption if SCAN returns fewer keys than DBSIZE counts.
[[nodiscard]] base::Result<CopiedKeys> copy_keys(client::RedisClient& client,
                                                 rdb::FileWriter& writer,
                                                 const CopyOptions& options,
                                                 const OnCopied& on_copied);

}  // namespace ostraka::migrate
