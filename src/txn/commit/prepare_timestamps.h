// The moments at which the shards of a transaction have staged or sealed, for its commit. A value.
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
  codec::Timestamp earliest = 0;  // 0: nothing is staged
  bool retains_history = false;   // by any of them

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
  // Of a transaction whose shards have all staged at the same time. None: it is aborted, since no
  // shard may reach a moment that far ahead.
  [[nodiscard]] std::optional<codec::Timestamp> parallel_commit_timestamp() const {
    return latest - earliest > codec::kTimestampSkewMax ? std::nullopt : std::optional(latest);
  }
  void put_into(codec::CommitStep& commit) const {
    commit.latest_prepare = latest;
    commit.earliest_prepare = earliest;
    commit.needs_timestamp = retains_history;
  }
};

// Takes `ok` and the moment from what a stage or a commit has answered. None: it was refused.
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
