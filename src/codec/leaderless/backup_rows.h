// What mvcc_rows without a moment gives of a leaderless keyspace: its keys as all members together
// have them. Formats: docs/formats/backup.md. Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "codec/command/result_value.h"
#include "codec/txn/mvcc.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::codec {

// Members that are away are left out, and named.
inline constexpr std::uint32_t kMergeSkipsAbsent = 1;

// The value of a row: what clients can see of a key. It is stored in backups.
struct MergedKey {
  std::int64_t expiry_ms = 0;            // 0: none
  std::vector<std::string> values = {};  // at least one; the last is the one that GET gives
  friend bool operator==(const MergedKey&, const MergedKey&) = default;
};
[[nodiscard]] std::string encode(const MergedKey& key);
[[nodiscard]] std::optional<MergedKey> decode_merged_key(base::ByteView encoded);

struct MergedKeyRows {
  std::vector<std::string> absent = {};  // names of members
  MvccRows rows = {};                    // records; their keys are positions on the ring
};
void write_merged_key_rows(const MergedKeyRows& gathered, ResultWriter& out);
// Views point into `results`. None when they are something else.
[[nodiscard]] std::optional<MergedKeyRows> read_merged_key_rows(base::ByteView results);

}  // namespace ostraka::codec
