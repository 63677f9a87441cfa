#include "cluster/shared_storage/store_history.h"

#include "base/assert.h"
#include "cluster/shared_storage/store_definition.h"
#include "cluster/shared_storage/store_monitor.h"
#include "codec/cluster/store_state.h"
#include "codec/resp/resp_number.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ostraka::cluster {
namespace {

// Each point is a change of the directory, which competes with the controller's changes.
constexpr base::Duration kHistoryAdvancePause = base::Duration::seconds(10);
constexpr base::Duration kForkFolderPause = base::Duration::seconds(1);

std::string history_folder_of(const model::ObjectStoreRecord& store) {
  return store.folder + "history/";
}

std::string point_key_of(const model::ObjectStoreRecord& store, const model::LineagePoint& point) {
  return fmt::format("{}{}-{}", history_folder_of(store), point.timeline.value(), point.position);
}

base::Result<std::vector<model::LineagePoint>> list_points(tables::TableCache& cache,
                                                           const model::ObjectStoreRecord& store) {
  const std::string folder = history_folder_of(store);
  OSTRAKA_ASSIGN(const auto objects, cache.store(store.url).open());
  OSTRAKA_ASSIGN(const port::ObjectSizes listed, port::list_objects(*objects, folder));
  std::vector<model::LineagePoint> points;
  for (const auto& [key, bytes] : listed) {
    const base::ByteView name = base::ByteView(key).substr(std::min(folder.size(), key.size()));
    const std::size_t dash = name.find('-');
    const model::LineagePoint point{
        .timeline = model::TimelineId(codec::parse_resp_unsigned(name.substr(0, dash)).value_or(0)),
        .position = codec::parse_resp_unsigned(name.substr(dash + 1)).value_or(0)};
    if (point_key_of(store, point) == key) {
      points.push_back(point);
    }
  }
  return points;
}

base::Status remove_points(tables::TableCache& cache, const model::ObjectStoreRecord& store,
                           const std::vector<model::LineagePoint>& points) {
  for (const model::LineagePoint& point : points) {
    OSTRAKA_TRY(cache.store(store.url).remove(point_key_of(store, point)));
  }
  return {};
}

base::Result<model::ObjectStoreRecord*> find_same_store(ReadDirectory& now,
                                                        const model::ObjectStoreRecord& known) {
  for (auto& [name, store] : now.directory.stores.by_name) {
    if (store.url == known.url && store.folder == known.folder) {
      return &store;
    }
  }
  return base::fail(base::ErrorCode::not_found, "the store was moved or removed");
}

}  // namespace

port::Task<base::Status> change_store(DirectoryAccess* directory, model::ObjectStoreRecord known,
                                      std::function<void(model::ObjectStoreRecord&)> edit) {
  const auto change_of = [&](ReadDirectory& now) -> base::Result<DirectoryChange> {
    OSTRAKA_ASSIGN(model::ObjectStoreRecord* const store, find_same_store(now, known));
    edit(*store);
    DirectoryChange change;
    change.put(now.directory.stores);
    change.set_frees_space();  // the cluster's own chunk store may have filled the disks
    return change;
  };
  co_return co_await directory->update(change_of, /*attempts_max=*/1);
}

base::Status forget_histories(tables::TableCache& cache, const model::ObjectStoreRecord& store) {
  OSTRAKA_ASSIGN(const auto points, list_points(cache, store));
  return remove_points(cache, store, points);
}

void StoreHistory::tick(const model::Directory& directory) {
  if (parts_.fork.value_or(0) == 0 || !forking_.empty() || parts_.executor.now() < fork_at_ ||
      !parts_.may_record_state()) {
    return;
  }
  fork_at_ = parts_.executor.now() + kForkFolderPause;
  for (const auto& [name, store] : directory.stores.by_name) {
    const model::ObjectStoreRecord own = store_of_fork(store, *parts_.fork);
    // The URL of the cluster's own chunk store still has the addresses of the original.
    if (own == store || codec::state_of(store).is_read_only ||
        own_chunk_database(directory, store).has_value()) {
      continue;
    }
    // After an error, a later tick tries again.
    forking_.spawn(move_to_own_folder(store), [](const base::Status&) {});
  }
}

port::Task<base::Status> StoreHistory::move_to_own_folder(model::ObjectStoreRecord store) {
  const model::ObjectStoreRecord own = store_of_fork(store, *parts_.fork);
  const auto mark = [own](tables::TableCache& cache) { return write_marker(cache, own); };
  OSTRAKA_CO_TRY(co_await parts_.run_blocking(tables::kCollectorLane, mark));
  co_return co_await change_store(&parts_.directory, store, [this](model::ObjectStoreRecord& now) {
    now = store_of_fork(now, *parts_.fork);
  });
}

bool StoreHistory::has_diverged(const model::ObjectStoreRecord& store) const {
  const auto known = by_folder_.find(store.folder);
  return known != by_folder_.end() && known->second.has_diverged;
}

// The listing comes first, so the directory has every listed point of this history.
port::Task<base::Status> StoreHistory::check(model::ObjectStoreRecord store) {
  const auto list = [store](tables::TableCache& cache) { return list_points(cache, store); };
  OSTRAKA_CO_ASSIGN(Points points, co_await parts_.run_blocking(tables::kCollectorLane, list));
  OSTRAKA_CO_ASSIGN(ReadDirectory now, co_await parts_.directory.read());
  OSTRAKA_CO_ASSIGN(const model::ObjectStoreRecord* const current, find_same_store(now, store));
  const model::Lineage lineage = codec::state_of(*current).lineage;
  // A forgotten point counts as foreign, because this history's old points are removed at once.
  const std::size_t foreign = std::erase_if(points, [&lineage](const model::LineagePoint& point) {
    return lineage.ancestry_of(point) != model::Ancestry::contained;
  });
  Known& known = by_folder_[store.folder];
  known.has_diverged = foreign > 0;
  const bool is_current = lineage.present().timeline == known.timeline &&
                          points == Points{lineage.present()} &&
                          (!known.has_changed || parts_.executor.now() < known.advance_at);
  base::Status published;
  if (!is_current && parts_.may_record_state()) {
    published = co_await publish(*current, std::move(points));
  }
  if (foreign > 0) {
    co_return base::fail(base::ErrorCode::history_diverged,
                         "a copy of the cluster has used the folder");
  }
  co_return published;
}

port::Task<base::Status> StoreHistory::publish(model::ObjectStoreRecord store, Points replaced) {
  model::LineagePoint point;
  const auto advance = [this, &point](model::ObjectStoreRecord& now) {
    Known& known = by_folder_[now.folder];
    codec::StoreState state = codec::state_of(now);
    if (known.timeline.is_none() || state.lineage.present().timeline != known.timeline) {
      known.timeline = model::TimelineId((parts_.prng.next() >> 1U) | 1U);
      state.lineage.branch(known.timeline);
    }
    state.lineage.advance(state.lineage.present().position + 1);
    point = state.lineage.present();
    now.state = codec::encode_store_state(state);
    known.advance_at = parts_.executor.now() + kHistoryAdvancePause;
  };
  OSTRAKA_CO_TRY(co_await change_store(&parts_.directory, store, advance));
  OSTRAKA_ASSERT(!point.timeline.is_none(), "a point is committed before the store shows it");
  by_folder_[store.folder].has_changed = false;
  co_return co_await parts_.run_blocking(
      tables::kCollectorLane, [store, point, replaced](tables::TableCache& cache) -> base::Status {
        OSTRAKA_TRY(cache.store(store.url).put(point_key_of(store, point), "\n"));
        return remove_points(cache, store, replaced);
      });
}

}  // namespace ostraka::cluster
