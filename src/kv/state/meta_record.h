// Records of the family `meta` that more than one place writes. Format: docs/formats/state.md.
//
// Each function writes into `out`, which is cleared. Threads: none.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "kv/state_machine.h"
#include "model/ids.h"
#include "model/shard.h"

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::kv {

inline constexpr std::uint8_t kMetaFormatVersion = 1;
inline constexpr std::uint8_t kAppliedWithVersion = 2;  // the cluster version stands at the end

void encode_applied(const AppliedState& applied, std::string& out);
// `configuration` encoded by codec::encode_configuration().
void encode_configuration_record(model::LogIndex index, base::ByteView configuration,
                                 std::string& out);
// What merging has left in a shard: nothing, in most of them.
struct MergeRecord {
  std::optional<model::ShardFreeze> freeze = {};
  // Versions of keys are so much above the log's indices: those that came with another shard were
  // counted by its log, and a version must never come twice.
  std::uint64_t version_offset = 0;
  friend bool operator==(const MergeRecord&, const MergeRecord&) = default;
};
void encode_merge_record(const MergeRecord& merge, std::string& out);
// Errors: format_unknown, corruption.
[[nodiscard]] base::Result<MergeRecord> decode_merge_record(base::ByteView record);

// Keys from this position on may have deadlines that the expiry index lacks.
void encode_unindexed(base::ByteView position, std::string& out);

}  // namespace ostraka::kv
