// Collects the timestamps at which a transaction's shards were prepared or locked, from which the
// commit timestamp is derived. A value type.
#pragma once

#include "codec/command/result_value.h"
#include "codec/txn/mvcc.h"
#include "codec/txn/steps.h"

#include <algorithm>
#include <cstdint>
#include <optional>

namespace ostraka::txn {

struct PrepareTimestamps {
  codec::Timestamp latest = 0;
  codec::Timestamp earliest = 0;  // 0: nothing is prepared
  bool retains_history = false;   // at least one shard retains old versions

  void note(codec::PrepareTimestamp prepared) {
    add({.latest = prepared.timestamp,
         .earliest = prepared.timestamp,
         .retains_history = prepared.retains_versions});
  }
  void add(const PrepareTimestamps& other) {
    latest = std::max(latest, other.latest);
    if (other.earliest != 0) {
      earliest = earliest == 0 ? other.earliest : std::min(earliest, other.earliest);
    }
    retains_history = retains_history || other.retains_history;
  }
  // The commit timestamp once all shards have prepared. nullopt: the transaction is aborted,
  // because no shard may advance its clock that far.
  [[nodiscard]] std::optional<codec::Timestamp> parallel_commit_timestamp() const {
    return latest - earliest > codec::kTimestampSkewMax ? std::nullopt : std::optional(latest);
  }
  void put_into(codec::CommitStep& commit) const {
    commit.latest_prepare = latest;
    commit.earliest_prepare = earliest;
    commit.needs_timestamp = retains_history;
  }
};

// Consumes `ok` and the timestamp from the reply to a prepare or commit. nullopt: it was refused.
[[nodiscard]] inline std::optional<std::int64_t> take_timestamp(base::ByteView& results) {
  codec::ResultReader reader(results);
  codec::ResultValue value;
  if (!reader.take(value) || value.kind != codec::ValueKind::ok || !reader.take(value)) {
    return std::nullopt;
  }
  results.remove_prefix(results.size() - reader.remaining());
  return value.integer;
}

// The same for the reply to a PrepareStep.
[[nodiscard]] inline std::optional<codec::PrepareTimestamp> take_prepare_timestamp(
    base::ByteView& results) {
  return take_timestamp(results).transform(codec::PrepareTimestamp::decode);
}

}  // namespace ostraka::txn
