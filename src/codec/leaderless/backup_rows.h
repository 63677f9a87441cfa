// The result of mvcc_rows without a timestamp on a leaderless keyspace: its keys, merged over all
// members. Format: docs/formats/backup.md. Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "codec/command/result_value.h"
#include "codec/txn/mvcc.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::codec {

// Unreachable members are skipped, and listed in the result.
inline constexpr std::uint32_t kMergeSkipsAbsent = 1;

// The value of a row: the client-visible state of a key. It is stored in backups.
struct MergedKey {
  std::int64_t expiry_ms = 0;            // 0: no TTL
  std::vector<std::string> values = {};  // at least one; GET returns the last
  friend bool operator==(const MergedKey&, const MergedKey&) = default;
};
[[nodiscard]] std::string encode(const MergedKey& key);
[[nodiscard]] std::optional<MergedKey> decode_merged_key(base::ByteView encoded);

struct MergedKeyRows {
  std::vector<std::string> absent = {};  // names of the skipped members
  MvccRows rows = {};                    // records; their keys are positions on the ring
};
void write_merged_key_rows(const MergedKeyRows& gathered, ResultWriter& out);
// The views point into `results`. nullopt if they have another shape.
[[nodiscard]] std::optional<MergedKeyRows> read_merged_key_rows(base::ByteView results);

}  // namespace ostraka::codec
