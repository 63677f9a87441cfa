#include "cluster/standby/source/pull_cache.h"

#include "model/cluster_version.h"

#include <utility>

namespace ostraka::standby {
namespace {

constexpr base::Duration kReaderParkedFor = base::Duration::seconds(5);
constexpr base::Duration kSettingsKeptFor = base::Duration::seconds(1);

}  // namespace

PullCache::PullCache(port::Executor& executor, router::ClusterRouter& router)
    : executor_(executor),
      shards_(executor, router, [] { return model::kClusterVersionStandby; }),
      timer_(executor.make_timer([this] { parked_.reset(); })) {}

bool PullCache::is_parked_at(const changes::KeyspaceStarts& keyspaces,
                             const changes::MergedRowId& after) const {
  return parked_ != nullptr && parked_->position() == after && parked_->keyspaces() == keyspaces;
}

std::unique_ptr<changes::MergedReader> PullCache::open(changes::KeyspaceStarts keyspaces,
                                                       const changes::MergedRowId& after) {
  if (is_parked_at(keyspaces, after)) {
    return std::move(parked_);
  }
  return std::make_unique<changes::MergedReader>(executor_, shards_, std::move(keyspaces), after);
}

void PullCache::park(std::unique_ptr<changes::MergedReader> reader) {
  reader->wait(nullptr);
  parked_ = std::move(reader);
  timer_->arm(executor_.now() + kReaderParkedFor);
}

std::optional<UnshardedSettings> PullCache::recent_settings() const {
  return executor_.now() < settings_read_at_ + kSettingsKeptFor ? settings_ : std::nullopt;
}

void PullCache::keep_settings(UnshardedSettings settings) {
  settings_ = std::move(settings);
  settings_read_at_ = executor_.now();
}

}  // namespace ostraka::standby
