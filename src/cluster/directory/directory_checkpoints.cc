#include "cluster/directory/directory_checkpoints.h"

#include <algorithm>
#include <utility>

namespace ostraka::cluster {
namespace {

// Also the pause after a checkpoint that failed.
constexpr base::Duration kRoutesTogether = base::Duration::seconds(3);

}  // namespace

DirectoryCheckpoints::DirectoryCheckpoints(port::Executor& executor, store::Store& store)
    : executor_(executor), store_(store), timer_(executor.make_timer([this] { save(); })) {}

void DirectoryCheckpoints::stop() {
  timer_->disarm();
  is_stopped_ = true;
}

void DirectoryCheckpoints::on_directory(const ReadDirectory& applied) {
  if (applied.version != version_) {
    save_by(note(applied));
  }
}

void DirectoryCheckpoints::on_shards(std::uint64_t version, const ShardChanges& changes) {
  version_ = version;
  for (const auto& [id, record] : changes) {
    const auto at = std::ranges::lower_bound(routes_, id, {},
                                             [](const Route& route) { return std::get<0>(route); });
    const bool is_known = at != routes_.end() && std::get<0>(*at) == id;
    if (is_known && !record.has_value()) {
      routes_.erase(at);
    } else if (!is_known && record.has_value()) {
      routes_.insert(at, route_of(*record));
    } else if (record.has_value() && *at != route_of(*record)) {
      *at = route_of(*record);
    } else {
      continue;
    }
    save_by(executor_.now() + kRoutesTogether);
  }
}

DirectoryCheckpoints::Route DirectoryCheckpoints::route_of(const model::ShardRecord& shard) {
  return {shard.id, shard.bounds.epoch, !shard.expected && !shard.merged,
          shard.primary_config ? shard.primary_config->serial : 0};
}

base::Instant DirectoryCheckpoints::note(const ReadDirectory& read) {
  std::vector<model::KeyspaceRecord> keyspaces = read.directory.keyspaces;
  for (model::KeyspaceRecord& keyspace : keyspaces) {
    keyspace.progress.clear();  // changes many times a second, and only the migration reads it
    keyspace.ring.clear();      // the leaderless journal has it
  }
  std::vector<Route> routes;
  routes.reserve(read.directory.shards.size());
  for (const model::ShardRecord& shard : read.directory.shards) {
    routes.push_back(route_of(shard));
  }
  std::ranges::sort(routes);
  base::Instant due = base::Instant::never();
  if (keyspaces != keyspaces_) {
    due = executor_.now();
  } else if (routes != routes_) {
    due = executor_.now() + kRoutesTogether;
  }
  version_ = read.version;
  keyspaces_ = std::move(keyspaces);
  routes_ = std::move(routes);
  return due;
}

void DirectoryCheckpoints::save_by(base::Instant deadline) {
  if (deadline < due_ && !is_stopped_) {
    due_ = deadline;
    timer_->arm(due_);
  }
}

void DirectoryCheckpoints::save() {
  due_ = base::Instant::never();
  store_.checkpoint(tasks_.guard([this](const base::Status& saved) {
    if (!saved.has_value()) {
      save_by(executor_.now() + kRoutesTogether);
    }
  }));
}

}  // namespace ostraka::cluster
