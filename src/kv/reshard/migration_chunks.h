// A database on its way to another place, as it is stored: records and rows of elements, whether
// they have expired or not. So a collection of any size goes exactly, and later only what has
// changed of it.
//
// Format: docs/formats/command.md; why the copy is whole in the end: docs/design/0020-cutting.md.
// A Status error means that the engine failed. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "kv/state/live_keys.h"

#include <cstdint>

namespace ostraka::kv {

// Numbers are stored: never re-used.
enum class MigrationChunkKind : std::uint8_t {
  absent = 0,
  record = 1,  // a large collection keeps the rows that it has
  anew = 2,    // the same, and it begins without rows
  rows = 3,    // of the large collection that the key holds, if it holds one
  more = 4,    // of a long string
};

// LiveKeys and Cursor tell what an expired key holds, too; one that is absent has no end.
[[nodiscard]] inline bool is_stored(bool is_live, const LiveRecord& live) {
  return is_live || live.expiry_ms != 0 || live.type != 0;
}

// export_chunks
[[nodiscard]] base::Status answer_export_chunks(LiveKeys& keys, const codec::Operation& operation,
                                                codec::ResultWriter& out);
[[nodiscard]] base::Status import_chunk(LiveKeys& keys, const codec::Operation& operation,
                                        model::LogIndex index, codec::ResultWriter& out);

}  // namespace ostraka::kv
