// The rows of a shard that are never in tables: its metadata and its sessions. With a manifest that
// has all its other rows, they are the shard's whole state. Design: docs/design/0059.
//
// Threads: values and pure functions.
#pragma once

#include "base/result.h"
#include "model/ids.h"
#include "model/membership.h"
#include "model/shard.h"
#include "port/engine.h"
#include "storage/kv/state_machine.h"
#include "storage/tables/manifest.h"

#include <memory>
#include <string>
#include <vector>

namespace ostraka::kv {

struct CheckpointRow {
  port::Family family = port::Family::meta;
  std::string key = {};
  std::string value = {};
  friend bool operator==(const CheckpointRow&, const CheckpointRow&) = default;
};
// Sorted by family and key.
using CheckpointRows = std::vector<CheckpointRow>;

// In the order of CheckpointRows.
[[nodiscard]] std::vector<port::FamilyRange> checkpoint_row_ranges(model::ShardId shard);

// Errors: corruption, format_unknown.
[[nodiscard]] base::Result<AppliedState> applied_state_in(const CheckpointRows& rows,
                                                          model::ShardId shard);
// Stores the manifest, without an open job.
void replace_manifest(CheckpointRows& rows, model::ShardId shard, const tables::Manifest& manifest);

struct Successor {
  model::ShardId id;
  model::ShardBounds bounds;  // within those of the rows
  std::shared_ptr<const model::Configuration> members;
  bool keeps_standby_fence = true;
};
// The rows of a new shard that continues `shard` as after an unsafe recovery, but without migration
// fences. They depend only on the arguments. Errors: corruption, format_unknown.
[[nodiscard]] base::Result<CheckpointRows> rows_of_successor(const CheckpointRows& rows,
                                                             model::ShardId shard,
                                                             const Successor& successor);

}  // namespace ostraka::kv
