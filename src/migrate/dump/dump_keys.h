// Reads all keys of a running server, ours or another, into a dump: by SCAN and DUMP, each as it is
// when its turn comes.
//
// Threads: one.
#pragma once

#include "base/result.h"
#include "client/redis_client.h"
#include "rdb/back_length.h"
#include "rdb/file.h"

#include <cstdint>
#include <functional>
#include <optional>

namespace ostraka::migrate {

struct CopiedKeys {
  std::uint64_t keys = 0;
  std::uint64_t timed_hashes = 0;  // among them: with fields that expire
  std::uint64_t libraries = 0;
};

using OnCopied = std::function<void(const CopiedKeys& so_far)>;

enum class CopyPurpose : std::uint8_t {
  export_file,    // databases 0 to 15, each checked against the server's own count
  import_source,  // all databases
};

struct CopyOptions {
  CopyPurpose purpose = CopyPurpose::export_file;
  // What the reader of an export expects. Nothing: a value that depends on it is an error.
  std::optional<rdb::BackLength> back_length = {};
};

// Errors: those of the client and of the writer; invalid_argument: a value or a database that the
// server does not give, named; corruption: it lists fewer keys than it counts.
[[nodiscard]] base::Result<CopiedKeys> copy_keys(client::RedisClient& client,
                                                 rdb::FileWriter& writer,
                                                 const CopyOptions& options,
                                                 const OnCopied& on_copied);

}  // namespace ostraka::migrate
