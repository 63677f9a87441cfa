// What the readers of change streams need from the cluster. RoutedShards implements it over a
// node's router.
//
// Threads: one reactor. Destruction runs no callbacks.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "codec/changes/change_log.h"
#include "codec/command/operation.h"
#include "model/ids.h"
#include "routing/changes/id_tag.h"

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::changes {

// A keyspace as this node's copy of the directory describes it.
struct Keyspace {
  model::KeyspaceId id;
  std::uint32_t database = 0;  // the number for SELECT
  std::string name = {};       // the number, for an unsharded database
  // False for an unsharded database, because only the meta shard knows its setting.
  bool declares_stream = false;
  // Its timestamps must follow real time, so its idle shards are not closed ahead.
  bool needs_real_time = false;
  model::KeyspaceId origin = {};  // see model::origin_of(); none for databases 0 to 15
  // The closed keyspaces that held the database before, and may have its earlier changes.
  std::vector<model::KeyspaceId> predecessors = {};
  std::uint32_t id_tag = 0;  // the cluster's
};

class Shards {
 public:
  using OnResults = std::move_only_function<void(base::Result<std::string>)>;

  Shards() = default;
  Shards(const Shards&) = delete;
  Shards& operator=(const Shards&) = delete;
  virtual ~Shards() = default;

  // `name` is a keyspace's name, or else a database number. Errors: not_found; stale_epoch (the
  // node does not know the keyspaces yet); unsupported (the keyspace or the cluster version cannot
  // have a stream).
  [[nodiscard]] virtual base::Result<Keyspace> named(std::string_view name) = 0;
  // The keyspace that now holds the database which `id` holds or once held. `id` may also be a
  // lineage (model::lineage_of()). Errors: not_found (it was dropped), stale_epoch (try again).
  [[nodiscard]] virtual base::Result<Keyspace> keyspace(model::KeyspaceId id) = 0;
  // The numbers of all databases, ascending, whatever their kind.
  [[nodiscard]] virtual std::vector<std::uint32_t> databases() { return {}; }
  // The lower bounds of the keyspace's shards. They may be stale or missing.
  [[nodiscard]] virtual std::vector<std::string> lower_bounds(model::KeyspaceId keyspace) = 0;
  // Only for messages; none if unknown.
  [[nodiscard]] virtual model::ShardId shard_at(model::KeyspaceId keyspace,
                                                base::ByteView position) = 0;
  // This node's estimate of the shards' log time. An error in it can delay changes, but cannot lose
  // or reorder them.
  [[nodiscard]] virtual base::WallTime log_time() = 0;
  [[nodiscard]] virtual codec::LogRowKind wanted_rows() { return codec::LogRowKind::changes; }
  // Executes a request of codec/changes/change_log.h at the shard's leader. `done` is called once,
  // in a later turn.
  virtual void ask(codec::CommandBuilder request, OnResults done) = 0;
};

}  // namespace ostraka::changes
