// Export and import of a migrating database in its stored form: records and element rows, including
// expired ones. A collection of any size is copied exactly, and later passes send only its changed
// rows.
//
// Format: docs/formats/command.md; why the copy converges: docs/design/0020. A Status error means
// that the engine failed. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "storage/kv/state/live_keys.h"

#include <cstdint>

namespace ostraka::kv {

// The values are stored; never reuse one.
enum class MigrationChunkKind : std::uint8_t {
  absent = 0,
  record = 1,  // a row-encoded collection keeps its rows
  anew = 2,    // as `record`, but the collection starts without rows
  rows = 3,    // rows of the key's row-encoded collection, if it has one
  more = 4,    // the next part of a long string
};

// LiveKeys and Cursor also fill `live` for an expired key. An absent key has no expiry and no type.
[[nodiscard]] inline bool is_stored(bool is_live, const LiveRecord& live) {
  return is_live || live.expiry_ms != 0 || live.type != 0;
}

[[nodiscard]] base::Status answer_export_chunks(LiveKeys& keys, const codec::Operation& operation,
                                                codec::ResultWriter& out);
[[nodiscard]] base::Status import_chunk(LiveKeys& keys, const codec::Operation& operation,
                                        model::LogIndex index, codec::ResultWriter& out);

}  // namespace ostraka::kv
