// Reads all keys of a running server, ours or another, into a dump: by SCAN and DUMP, each as it is
// when its turn comes.
//
// Threads: one.
#pragma once

#include "base/result.h"
#include "cli/internal/redis_client.h"
#include "rdb/file.h"

#include <cstdint>
#include <functional>

namespace ostraka::cli {

struct CopiedKeys {
  std::uint64_t keys = 0;
  std::uint64_t timed_hashes = 0;  // among them: with fields that expire
  std::uint64_t libraries = 0;
};

using OnCopied = std::function<void(const CopiedKeys& so_far)>;

// Databases from 0 on, as many as the server has, 16 at most. Errors: those of the client and of
// the writer; invalid_argument: a value that the server does not give, named.
[[nodiscard]] base::Result<CopiedKeys> copy_keys(RedisClient& client, rdb::FileWriter& writer,
                                                 const OnCopied& on_copied);

}  // namespace ostraka::cli
