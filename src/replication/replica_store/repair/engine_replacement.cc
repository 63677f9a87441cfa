#include "replication/replica_store/repair/engine_replacement.h"

#include "base/assert.h"
#include "replication/replica_store/internal/checkpointer.h"
#include "replication/replica_store/recovery/rollback.h"
#include "replication/replica_store/snapshot/snapshot_bounds.h"
#include "storage/kv/deleted_replicas.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

namespace ostraka::store {
namespace {

std::string export_folder(const Context& context) {
  return context.options().snapshot_folder + "/kept";
}

// A state that is damaged in the engine does not count: the export finds that shard unreadable.
bool differs_from_engine(Context& context, model::ShardId shard) {
  const base::Result<bool> is_same =
      engine_holds(context, shard, context.find(shard)->state_machine());
  return is_same.has_value() ? !*is_same : is_same.error().code != base::ErrorCode::corruption;
}

std::optional<model::KeyspaceId> keyspace_of(Context& context, model::ShardId shard) {
  return context.find(shard)->state_machine().bounds().transform(
      [](const model::ShardBounds& bounds) { return bounds.keyspace; });
}

}  // namespace

// The data that the new engine takes over from the old engine. Shared with the blocking job.
struct EngineReplacement::Export {
  struct Shard {
    model::LogIndex index;
    std::vector<port::FamilyRange> ranges;
  };

  void run(port::Engine& engine, const std::string& folder) {
    for (const auto& [shard, kept] : shards) {
      if (!take(engine, kept.ranges, folder + "/" + std::to_string(shard.value()))) {
        unreadable.push_back(shard);
      }
    }
    if (!take(engine, marks, folder + "/marks")) {
      status = base::fail(base::ErrorCode::corruption, "the marks of deleted replicas");
    }
    lacks_external_rows = !take(engine, external_rows, folder + "/guest");
  }

  // False if the ranges are damaged. Other errors go into `status`.
  [[nodiscard]] bool take(port::Engine& engine, const std::vector<port::FamilyRange>& wanted,
                          const std::string& folder) {
    if (!status.has_value() || wanted.empty()) {
      return true;
    }
    const auto exported = engine.export_ranges(*snapshot, wanted, folder);
    if (exported.has_value()) {
      ranges.insert(ranges.end(), wanted.begin(), wanted.end());
      std::ranges::copy_if(*exported, std::back_inserter(tables),
                           [](const port::TableFile& table) { return table.bytes != 0; });
    } else if (exported.error().code == base::ErrorCode::corruption) {
      return false;
    } else {
      status = std::unexpected(exported.error());
    }
    return true;
  }

  std::unique_ptr<port::EngineSnapshot> snapshot;
  std::map<model::ShardId, Shard> shards;
  std::vector<port::FamilyRange> marks;
  std::vector<port::FamilyRange> external_rows;
  // The result.
  base::Status status;
  std::vector<model::ShardId> unreadable;
  bool lacks_external_rows = false;
  std::vector<port::FamilyRange> ranges;
  std::vector<port::TableFile> tables;
};

bool can_replay_from(const replica::Replica& replica, const protocol::SnapshotMeta& meta) {
  const protocol::ProtocolStatus now = replica.protocol().status();
  const model::Term here = replica.protocol().term_at(meta.index);
  // The protocol learns the new state's index as applied, and only durable entries may be applied.
  if (replica.is_log_only() && meta.index > now.durable_index) {
    return false;
  }
  return meta.index <= now.commit && meta.index.next() >= now.first_index &&
         (here.is_none() || here == meta.term);
}

EngineReplacement::EngineReplacement(Context& context, std::move_only_function<void()> on_replaced)
    : context_(context), on_replaced_(std::move(on_replaced)) {}

EngineReplacement::~EngineReplacement() = default;

void EngineReplacement::add(model::ShardId shard, Snapshot snapshot) {
  OSTRAKA_ASSERT(!is_running_, "the snapshots of a running attempt stay as they are");
  for (const auto& [other, held] : std::map(snapshots_)) {
    const bool overlaps = held.bounds.has_value() && snapshot.bounds.has_value() &&
                          overlap(*held.bounds, *snapshot.bounds);
    if (other == shard || overlaps) {
      OSTRAKA_ASSERT(!held.finish_install, "the receiver refuses what overlaps an installation");
      drop(other);
    }
  }
  snapshots_.emplace(shard, std::move(snapshot));
  absorbers_.on_snapshot(shard);
  attempt();
}

// While a snapshot waits, the replica may compact its log or apply a split or merge. Going back to
// before that would leave keys with two shards, or with none.
bool EngineReplacement::is_usable(model::ShardId shard, const Snapshot& snapshot) const {
  replica::Replica* replica = context_.find(shard);
  if (replica == nullptr || snapshot.finish_install) {
    return replica != nullptr;
  }
  if (!can_replay_from(*replica, snapshot.meta)) {
    return false;
  }
  if (!snapshot.bounds.has_value()) {
    return true;
  }
  const std::optional<model::ShardBounds>& held = replica->state_machine().bounds();
  return (!held.has_value() || held->epoch <= snapshot.bounds->epoch) &&
         may_replace(context_, shard, *snapshot.bounds) &&
         !skips_merge(context_, shard, *snapshot.bounds);
}

void EngineReplacement::drop_unusable() {
  for (const auto& [shard, snapshot] : std::map(snapshots_)) {
    if (!is_usable(shard, snapshot)) {
      drop(shard);
    }
  }
}

void EngineReplacement::drop(model::ShardId shard) {
  const Snapshot snapshot = std::move(snapshots_.extract(shard).mapped());
  if (snapshot.finish_install) {
    snapshot.finish_install();
  } else {
    remove_files(context_, snapshot.files);
  }
}

// An absorbed shard has no keys and no leader to send a snapshot. A child whose split was rolled
// back has no keys either, and its snapshot is rejected while its parent's state covers it.
std::vector<model::ShardId> EngineReplacement::missing() const {
  std::vector<model::ShardId> shards;
  std::ranges::copy_if(unreadable_, std::back_inserter(shards), [this](model::ShardId shard) {
    replica::Replica* replica = context_.find(shard);
    return replica != nullptr && !is_absorbed(replica->state_machine()) &&
           !replica->applied().is_none() && !snapshots_.contains(shard);
  });
  return shards;
}

std::set<model::ShardId> EngineReplacement::same_keyspaces(
    const std::vector<model::ShardId>& shards) {
  std::set<std::optional<model::KeyspaceId>> keyspaces;
  for (const model::ShardId shard : shards) {
    keyspaces.insert(keyspace_of(context_, shard));
  }
  std::set<model::ShardId> found;
  for (const model::ShardId shard : context_.shards()) {
    if (keyspaces.contains(keyspace_of(context_, shard))) {
      found.insert(shard);
    }
  }
  return found;
}

std::vector<model::ShardId> EngineReplacement::shards_to_fetch() {
  std::vector<model::ShardId> shards = missing();
  if (shards.empty()) {
    return snapshots_.empty() ? context_.shards() : shards;
  }
  std::set<model::ShardId> wanted = absorbers_.next_round(same_keyspaces(shards));
  wanted.insert(shards.begin(), shards.end());
  return {wanted.begin(), wanted.end()};
}

bool EngineReplacement::must_keep_external_rows() const {
  return are_external_rows_unreadable_ && !context_.options().may_drop_external_rows();
}

bool EngineReplacement::is_ready() {
  drop_unusable();
  // After a reopening, a replica's index and ranges may not be those of the engine.
  const bool exports_shards = snapshots_.size() < context_.shards().size();
  if (exports_shards && !context_.checkpoints().is_loaded()) {
    return false;
  }
  // Without any snapshot no other node is known to have data, so the old engine must stay.
  return !snapshots_.empty() && missing().empty() && context_.is_engine_settled() &&
         !must_keep_external_rows();
}

// The export reads the engine, but takes the key ranges from the replicas, and those may differ:
// the engine has refused a split, a failed apply has undone a merge, or a replayed split has
// recreated a child that is not loaded yet. The export would then leave out keys.
void EngineReplacement::align_with_engine() {
  for (const model::ShardId shard : context_.shards()) {
    context_.find(shard)->write_out();
  }
  for (const model::ShardId shard : context_.shards()) {
    if (differs_from_engine(context_, shard) && !context_.find(shard)->reload_state()) {
      context_.checkpoints().reload();  // tries again until the engine answers
    }
  }
}

void EngineReplacement::attempt() {
  if (is_running_ || !is_ready()) {
    return;
  }
  align_with_engine();
  if (!is_ready()) {
    return;
  }
  const base::Result<std::shared_ptr<Export>> planned = plan_export();
  if (!planned.has_value()) {
    return;
  }
  is_running_ = true;
  Environment& environment = context_.environment();
  environment.executor.run_blocking(
      context_.options().blocking_lane,
      [&engine = environment.engine, work = *planned, folder = export_folder(context_)] {
        work->run(engine, folder);
      },
      [work = *planned,
       then = guard_.wrap([this, work = *planned] { on_exported(work); })]() mutable {
        work->snapshot.reset();
        then();
      });
}

base::Result<std::shared_ptr<EngineReplacement::Export>> EngineReplacement::plan_export() {
  Environment& environment = context_.environment();
  auto work = std::make_shared<Export>();
  const std::vector<model::ShardId> open = context_.shards();
  for (const model::ShardId shard : open) {
    if (!snapshots_.contains(shard)) {
      replica::Replica& replica = *context_.find(shard);
      const model::LogIndex index = replica.write_out();
      work->shards.emplace(shard, Export::Shard{index, replica.state_machine().ranges()});
    }
  }
  // A long entry reaches the engine before it counts as applied, so the snapshot precedes the
  // check.
  work->snapshot = environment.engine.snapshot();
  for (const auto& [shard, exported] : work->shards) {
    if (differs_from_engine(context_, shard)) {
      return base::fail(base::ErrorCode::busy, "a replica differs from its state in the engine");
    }
  }
  // Without these tombstones the node would vote as if it had never had a replica of those shards.
  // A node with only the meta shard continues its repair without them.
  const auto marks = kv::marks_of_deleted_replicas(environment.engine, open);
  if (!marks.has_value() && open.size() > 1) {
    return std::unexpected(marks.error());
  }
  work->marks = marks.value_or(std::vector<port::FamilyRange>());
  const std::vector<model::ShardId> logged = environment.log.shards();
  if (std::ranges::find(logged, context_.options().external_log) != logged.end()) {
    work->external_rows = context_.options().external_rows;
  }
  return work;
}

void EngineReplacement::on_exported(const std::shared_ptr<Export>& exported) {
  unreadable_.insert(exported->unreadable.begin(), exported->unreadable.end());
  are_external_rows_unreadable_ = exported->lacks_external_rows;
  if (!exported->status.has_value() || !exported->unreadable.empty() || must_keep_external_rows()) {
    end_attempt(exported->status);
    return;
  }
  std::vector<port::FamilyRange> ranges = exported->ranges;
  std::vector<port::TableFile> tables = exported->tables;
  for (const auto& [shard, snapshot] : snapshots_) {
    ranges.insert(ranges.end(), snapshot.files->ranges.begin(), snapshot.files->ranges.end());
    tables.insert(tables.end(), snapshot.files->tables.begin(), snapshot.files->tables.end());
  }
  context_.environment().engine.replace_all(
      std::move(ranges), std::move(tables),
      guard_.wrap([this, exported](const base::Status& status) {
        context_.stop_reactors();
        end_attempt(status);
        if (status.has_value()) {
          on_replaced(*exported);
        }
      }));
}

void EngineReplacement::end_attempt(const base::Status& status) {
  is_running_ = false;
  Environment& environment = context_.environment();
  environment.executor.run_blocking(
      context_.options().blocking_lane,
      // What cannot be removed now is removed at the next start.
      [&files = environment.files, folder = export_folder(context_)] {
        static_cast<void>(files.remove_tree(folder));
      },
      [] {});
  // The usual cause is a full disk, and the snapshots can be fetched again.
  for (const auto& [shard, snapshot] : std::map(snapshots_)) {
    if (!status.has_value() && !snapshot.finish_install) {
      drop(shard);
    }
  }
}

void EngineReplacement::on_replaced(const Export& exported) {
  unreadable_.clear();
  are_external_rows_unreadable_ = false;
  absorbers_ = {};
  for (const auto& [shard, kept] : exported.shards) {
    context_.checkpoints().on_state_stored(shard, kept.index);
  }
  for (const auto& [shard, snapshot] : snapshots_) {
    if (!snapshot.finish_install) {
      context_.on_replaced(shard, snapshot.meta.index);
    }
  }
  context_.checkpoints().reload();
  on_replaced_();
  while (!snapshots_.empty()) {
    drop(snapshots_.begin()->first);
  }
}

}  // namespace ostraka::store
