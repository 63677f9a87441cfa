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
inline constexpr std::uint32_t kGatherSkipsAbsent = 1;

// The value of a row: what clients can see of a key. It is stored in backups.
struct GatheredKey {
  std::int64_t expiry_ms = 0;            // 0: none
  std::vector<std::string> values = {};  // at least one; the last is the one that GET gives
  friend bool operator==(const GatheredKey&, const GatheredKey&) = default;
};
[[nodiscard]] std::string encode(const GatheredKey& key);
[[nodiscard]] std::optional<GatheredKey> decode_gathered_key(base::ByteView encoded);

struct GatheredRows {
  std::vector<std::string> absent = {};  // names of members
  MvccRows rows = {};                    // records; their keys are positions on the ring
};
void write_gathered_rows(const GatheredRows& gathered, ResultWriter& out);
// Views point into `results`. None when they are something else.
[[nodiscard]] std::optional<GatheredRows> read_gathered_rows(base::ByteView results);

}  // namespace ostraka::codec
