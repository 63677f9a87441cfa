// Reads a keyspace as of an MVCC timestamp, as the changes that build it from nothing.
//
// Applying these changes, and then the stream's changes after the timestamp, gives an exact copy.
// The export therefore includes keys and fields that are stored but have expired: a later change
// removes them, or extends their life. It has all rows of an etcd shard, as `put` changes.
//
// The caller chooses the timestamp and retains its versions with export_lease():
//
// 1. Check that the keyspace's changes are recorded. Send export_lease() without a timestamp. The
//    first result is a SnapshotTimestamp, whose timestamp is closed in all shards.
// 2. Read pages until one is the last. The meta shard has one clock and one lease, so one timestamp
//    serves all unsharded databases and model::kFunctionKeyspace. Export each of them in turn.
// 3. Before the lease ends, send export_lease() with the timestamp. If `since` in the result is
//    above the timestamp, the versions are gone. A duration of 0 releases the lease.
//
// Requires model::kClusterVersionStandby. Format: docs/formats/standby.md. Views point into the
// decoded bytes or into the caller's memory. Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "codec/txn/mvcc.h"
#include "model/ids.h"

#include <cstddef>
#include <cstdint>
#include <optional>

namespace ostraka::codec {

// Clients of the shard wait while a page is built.
inline constexpr std::size_t kExportPageBytesMax = std::size_t{1} << 20;
// Holes are left out of a chunked string, but a reader may have to fill them. A page therefore has
// at most this much of one string, and less than twice as much in total, holes included.
inline constexpr std::size_t kExportSpanBytesMax = std::size_t{8} << 20;

// A read that is alone in its command, and that waits for earlier write intents. Any node can send
// the next step, also after a split, a merge or a restart. Reply: an ExportPage. Failures:
// past_is_gone (the lease has ended), and bad_arguments (the cursor is not from this export).
struct ExportChangesStep {
  model::KeyspaceId keyspace = {};
  Timestamp timestamp = 0;
  base::ByteView position = {};  // both from the previous page; empty at first
  base::ByteView cursor = {};
  // A page ends after the key or element that reaches this size, or kExportPageBytesMax. A longer
  // string is divided into a `put` and `patch` changes that ascend, except in an etcd shard.
  std::size_t page_bytes = std::size_t{256} << 10;

  [[nodiscard]] Operation encode() const {
    return {.code = OpCode::export_changes,
            .keyspace = keyspace,
            .number = timestamp,
            .number2 = static_cast<std::int64_t>(page_bytes),
            .key = position,
            .key2 = cursor};
  }
  [[nodiscard]] static ExportChangesStep decode(const Operation& step) {
    return {.keyspace = step.keyspace,
            .timestamp = step.number,
            .position = step.key,
            .cursor = step.key2,
            .page_bytes = static_cast<std::size_t>(step.number2)};
  }
};

struct ExportPage {
  bool is_last = false;
  base::ByteView position = {};  // this and `cursor` go into the next step
  base::ByteView cursor = {};
  // For ChangeReader; may be empty although more pages follow. Keys ascend by position, and the
  // changes of a key are consecutive. There is no removal, rename, flush or swap.
  base::ByteView changes = {};
};
void write_export_page(const ExportPage& page, ResultWriter& out);
// nullopt if the result has another shape.
[[nodiscard]] std::optional<ExportPage> read_export_page(base::ByteView result);

// A write, alone in its command, that retains the versions at `timestamp` for `duration_ms` from
// now. It chooses a timestamp if `timestamp` is 0. It locks no shard and may be repeated. An owner
// has one lease in each shard. Any unsharded database stands for the meta shard. Parallel scans
// hold their versions in the same way.
[[nodiscard]] Operation export_lease(model::KeyspaceId keyspace, base::ByteView owner,
                                     Timestamp timestamp, std::int64_t duration_ms);

}  // namespace ostraka::codec
