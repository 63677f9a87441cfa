// Which operations a multi-leader keyspace refuses, because they would lose data when sites merge
// or would exceed its limits. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "storage/kv/state/live_keys.h"
#include "storage/kv/state/shard_state.h"

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

namespace ostraka::kv {

// A cell holds a value of every site, and travels whole.
inline constexpr std::size_t kMultiLeaderValueBytesMax = std::size_t{1} << 20;
// Removing a collection writes a tombstone for each member within one log entry.
inline constexpr std::uint64_t kMultiLeaderMembersMax = 100'000;

// Each returns the reason for the client, or an empty string. This one depends only on the
// operation, so the whole command is refused before it has any effect.
[[nodiscard]] std::string multi_leader_refusal(const codec::Operation& operation);
// This one depends on the size of the key. Errors: io_error, corruption.
[[nodiscard]] base::Result<std::string> multi_leader_size_refusal(
    LiveKeys& keys, const codec::Operation& operation);
// This one is for whole values that arrive from another shard, and depends on the cluster version.
// It refuses the whole command, because put_value must not fail once its transaction has committed.
[[nodiscard]] std::string multi_leader_transfer_refusal(
    const ShardState& state, std::span<const codec::Operation> operations);

// Writes the failure for the whole command if the shard is multi-leader and refuses an operation.
[[nodiscard]] inline bool refuses_unmergeable(const ShardState& state,
                                              std::span<const codec::Operation> operations,
                                              codec::ResultWriter& out) {
  if (!state.meta.extent.is_multi_leader()) [[likely]] {
    return false;
  }
  for (const codec::Operation& operation : operations) {
    if (const std::string refusal = multi_leader_refusal(operation); !refusal.empty()) {
      out.failure(codec::Failure::not_mergeable, refusal);
      return true;
    }
  }
  return false;
}

}  // namespace ostraka::kv
