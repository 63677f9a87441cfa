// Recovery of one stream at start-up: what its files hold, or why they cannot be trusted. See
// docs/formats/wal.md, "Recovery".
//
// Read-only, except that it removes unfinished files; the caller syncs and prepares for writing.
// Blocking. Threads: one.
#pragma once

#include "base/result.h"
#include "model/ids.h"
#include "port/file_system.h"
#include "storage/wal/internal/segment.h"
#include "storage/wal/internal/shard_log.h"

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::wal {

struct FreeFile {
  std::string path;
  std::uint64_t bytes = 0;
};

struct RecoveredStream {
  std::vector<Segment> chain;  // oldest first; files have a reader and no writer
  std::vector<FreeFile> free;  // hold no live data
  std::map<model::ShardId, ShardLog> shards;
  std::unique_ptr<LiveTable> live = std::make_unique<LiveTable>();  // shards point into it
  std::uint64_t last_batch = 0;  // offset of the last batch in the last segment
  std::uint64_t next_generation = 1;
  std::uint64_t next_file_number = 1;
  bool sealed = true;  // the last batch is empty
};

// The suffix of a segment file until it durably has its full size.
inline constexpr std::string_view kUnfinishedSuffix = ".new";

// Name of a segment file in its folder.
[[nodiscard]] std::string segment_name(std::uint64_t number);

// `folder` exists. Errors: corruption (file and offset), identity_mismatch, format_unknown,
// io_error.
[[nodiscard]] base::Result<RecoveredStream> recover_stream(port::FileSystem& files,
                                                           const std::string& folder,
                                                           const StreamFormat& format);

// Applies one record to the index. Its payloads start at `payload_offset` in segment `generation`;
// `payload_offset` is advanced past them.
void apply_record(const codec::LogRecord& record, std::uint64_t generation,
                  std::uint64_t& payload_offset, ShardLog& shard);

}  // namespace ostraka::wal
