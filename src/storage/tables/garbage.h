// Decides which tables no replica needs any longer. The reasoning is in docs/design/0054.
//
// Threads: values and pure functions.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/ids.h"
#include "storage/tables/manifest.h"

#include <cstdint>
#include <map>
#include <set>
#include <string>

namespace ostraka::tables {

struct ReplicaPosition {
  model::Epoch epoch = {};     // of its bounds
  std::uint64_t sequence = 0;  // of its manifest
  friend bool operator==(const ReplicaPosition&, const ReplicaPosition&) = default;
};

// What one node needs of a keyspace's tables. A crash cannot take the node back to an earlier
// state.
struct TableUse {
  std::map<model::ShardId, ReplicaPosition> replicas = {};
  std::set<TableId> tables = {};  // of its manifests, including those that only readers still hold
  friend bool operator==(const TableUse&, const TableUse&) = default;
};
[[nodiscard]] std::string encode(const TableUse& use);
// Errors: malformed.
[[nodiscard]] base::Result<TableUse> decode_table_use(base::ByteView encoded);

// Removes the tables that the node needs from `candidates`. Those include the tables of jobs that
// its replicas have not seen end: they are being uploaded, or a log that it has yet to apply has
// them.
void remove_needed(const TableUse& use, std::set<TableId>& candidates);

// For how many milliseconds each table has been found unused.
using UnusedTimes = std::map<TableId, std::uint64_t>;
[[nodiscard]] std::string encode_unused_times(const UnusedTimes& times);
// Empty if the input is damaged or has another format, which only restarts the grace periods.
[[nodiscard]] UnusedTimes decode_unused_times(base::ByteView encoded);

}  // namespace ostraka::tables
