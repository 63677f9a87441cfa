#include "cluster/directory/directory_checkpoints.h"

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
  alive_.reset();
}

void DirectoryCheckpoints::on_directory(const ReadDirectory& applied) {
  if (applied.version != version_) {
    save_by(note(applied));
  }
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
    routes.emplace_back(shard.id, shard.bounds.epoch, !shard.expected && !shard.merged,
                        shard.primary_config ? shard.primary_config->serial : 0);
  }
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
  if (deadline < due_ && alive_ != nullptr) {
    due_ = deadline;
    timer_->arm(due_);
  }
}

void DirectoryCheckpoints::save() {
  due_ = base::Instant::never();
  store_.checkpoint([this, alive = std::weak_ptr<bool>(alive_)](const base::Status& saved) {
    if (!alive.expired() && !saved.has_value()) {
      save_by(executor_.now() + kRoutesTogether);
    }
  });
}

}  // namespace ostraka::cluster
