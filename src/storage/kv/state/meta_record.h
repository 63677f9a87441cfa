// Encoders for the records of the family `meta` that have several writers. Format:
// docs/formats/state.md.
//
// Each encoder replaces the content of `out`. Threads: none.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/ids.h"
#include "model/shard.h"
#include "storage/kv/state_machine.h"

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::kv {

inline constexpr std::uint8_t kMetaFormatVersion = 1;
inline constexpr std::uint8_t kAppliedWithVersion = 2;  // format with a trailing cluster version

void encode_applied(const AppliedState& applied, std::string& out);
// `configuration` encoded by codec::encode_configuration().
void encode_configuration_record(model::LogIndex index, base::ByteView configuration,
                                 std::string& out);
// The state that merges leave in a shard; empty in most shards.
struct MergeRecord {
  std::optional<model::ShardFreeze> freeze = {};
  // A key's version is its log index plus this offset. Absorbed keys have versions from another
  // log, and no version may occur twice.
  std::uint64_t version_offset = 0;
  friend bool operator==(const MergeRecord&, const MergeRecord&) = default;
};
void encode_merge_record(const MergeRecord& merge, std::string& out);
// Errors: format_unknown, corruption.
[[nodiscard]] base::Result<MergeRecord> decode_merge_record(base::ByteView record);

// Keys from this position on may be missing from the expiry index.
void encode_unindexed(base::ByteView position, std::string& out);

}  // namespace ostraka::kv
