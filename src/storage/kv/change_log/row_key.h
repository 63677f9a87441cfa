// The keys of change log rows, in the family `history`.
//
// Rows are ordered by anchor, so a shard's rows are one range, which splits, merges and snapshots
// treat like its keys. Within an anchor they are in stream order. Format: docs/formats/changes.md.
// Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/changes/change_log.h"
#include "model/ids.h"
#include "port/engine.h"

#include <string>
#include <vector>

namespace ostraka::kv {

inline constexpr port::Family kChangeFamily = port::Family::history;

// In the meta shard, change rows lie within the ranges of elements and old versions.
[[nodiscard]] bool is_change_row(base::ByteView key);
// The exclusive upper bound of all change rows of the keyspace that has this row.
[[nodiscard]] std::string change_rows_end(base::ByteView key);

// The rows whose anchors are in [lower, upper); an empty upper means the end.
[[nodiscard]] port::FamilyRange change_rows_between(model::KeyspaceId keyspace,
                                                    base::ByteView lower, base::ByteView upper);
// The rows of one anchor that follow `after` in stream order, up to the timestamp `until`.
[[nodiscard]] port::FamilyRange change_rows_after(model::KeyspaceId keyspace, base::ByteView anchor,
                                                  const codec::ChangeRowId& after,
                                                  codec::Timestamp until);
// The rows of one anchor up to the timestamp `until`.
[[nodiscard]] port::FamilyRange change_rows_until(model::KeyspaceId keyspace, base::ByteView anchor,
                                                  codec::Timestamp until);
[[nodiscard]] std::string change_row_key(model::KeyspaceId keyspace, const codec::ChangeRowId& id);
// Errors: corruption.
[[nodiscard]] base::Result<codec::ChangeRowId> decode_change_row_key(base::ByteView key);

// The anchors in [lower, upper) that have rows in the engine, ascending, and `lower` in any case.
// Costs a seek for each. Errors: io_error, corruption.
[[nodiscard]] base::Result<std::vector<std::string>> find_anchors(port::Engine& engine,
                                                                  model::KeyspaceId keyspace,
                                                                  base::ByteView lower,
                                                                  base::ByteView upper);

}  // namespace ostraka::kv
