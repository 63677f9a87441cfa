#include "cluster/shared_storage/store_history.h"

#include "cluster/shared_storage/store_definition.h"
#include "cluster/shared_storage/store_monitor.h"
#include "codec/cluster/store_state.h"
#include "codec/resp/resp_number.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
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

base::Result<model::ObjectStoreRecord*> find_same_store(base::Result<ReadDirectory>& now,
                                                        const model::ObjectStoreRecord& known) {
  if (!now.has_value()) {
    return std::unexpected(now.error());
  }
  for (auto& [name, store] : now->directory.stores.by_name) {
    if (store.url == known.url && store.folder == known.folder) {
      return &store;
    }
  }
  return base::fail(base::ErrorCode::not_found, "the store was moved or removed");
}

}  // namespace

void change_store(const SharedStorageParts& parts, const model::ObjectStoreRecord& known,
                  std::function<void(model::ObjectStoreRecord&)> edit, OnStoreDone on_done) {
  parts.directory.read(
      parts.guarded([&parts, known, apply = std::move(edit),
                     done = std::move(on_done)](base::Result<ReadDirectory> now) mutable {
        const auto store = find_same_store(now, known);
        if (!store.has_value()) {
          done(std::unexpected(store.error()));
          return;
        }
        apply(**store);
        DirectoryChange change;
        change.put(now->directory.stores);
        change.set_frees_space();  // the cluster's own chunk store may have filled the disks
        parts.directory.change(*now, change, parts.guarded(std::move(done)));
      }));
}

base::Status forget_histories(tables::TableCache& cache, const model::ObjectStoreRecord& store) {
  OSTRAKA_ASSIGN(const auto points, list_points(cache, store));
  return remove_points(cache, store, points);
}

void StoreHistory::tick(const model::Directory& directory) {
  if (parts_.fork.value_or(0) == 0 || forking_ > 0 || parts_.executor.now() < fork_at_ ||
      !parts_.may_record_state()) {
    return;
  }
  fork_at_ = parts_.executor.now() + kForkFolderPause;
  for (const auto& [name, store] : directory.stores.by_name) {
    const model::ObjectStoreRecord own = store_of_fork(store, *parts_.fork);
    // The URL of the cluster's own chunk store still has the addresses of the original.
    if (own == store || own_chunk_database(directory, store).has_value()) {
      continue;
    }
    ++forking_;
    parts_.run_blocking(
        tables::kCollectorLane,
        [own](tables::TableCache& cache) { return write_marker(cache, own); },
        [this, store](const base::Status& written) {
          if (!written.has_value()) {
            --forking_;
            return;
          }
          change_store(
              parts_, store,
              [this](model::ObjectStoreRecord& now) { now = store_of_fork(now, *parts_.fork); },
              [this](const base::Status&) { --forking_; });
        });
  }
}

bool StoreHistory::has_diverged(const model::ObjectStoreRecord& store) const {
  const auto known = by_folder_.find(store.folder);
  return known != by_folder_.end() && known->second.has_diverged;
}

// The listing comes first, so the directory has every listed point of this history.
void StoreHistory::check(const model::ObjectStoreRecord& store, OnStoreDone on_done) {
  parts_.run_blocking(
      tables::kCollectorLane,
      [store](tables::TableCache& cache) { return list_points(cache, store); },
      [this, store, done = std::move(on_done)](base::Result<Points> listed) mutable {
        if (!listed.has_value()) {
          done(std::unexpected(listed.error()));
          return;
        }
        parts_.directory.read(
            parts_.guarded([this, store, points = *std::move(listed),
                            ended = std::move(done)](base::Result<ReadDirectory> now) mutable {
              const auto current = find_same_store(now, store);
              current.has_value() ? compare(**current, std::move(points), std::move(ended))
                                  : ended(std::unexpected(current.error()));
            }));
      });
}

void StoreHistory::compare(const model::ObjectStoreRecord& store, Points points,
                           OnStoreDone on_done) {
  const model::Lineage lineage = codec::state_of(store).lineage;
  Known& known = by_folder_[store.folder];
  // A forgotten point counts as foreign, because this history's old points are removed at once.
  known.has_diverged = std::erase_if(points, [&lineage](const model::LineagePoint& point) {
                         return lineage.ancestry_of(point) != model::Ancestry::contained;
                       }) > 0;
  auto report = [has_diverged = known.has_diverged,
                 done = std::move(on_done)](base::Status published) mutable {
    done(has_diverged ? base::fail(base::ErrorCode::history_diverged,
                                   "a copy of the cluster has used the folder")
                      : std::move(published));
  };
  const bool is_current = lineage.present().timeline == known.timeline &&
                          points == Points{lineage.present()} &&
                          (!known.has_changed || parts_.executor.now() < known.advance_at);
  if (is_current || !parts_.may_record_state()) {
    report({});
  } else {
    publish(store, std::move(points), std::move(report));
  }
}

void StoreHistory::publish(const model::ObjectStoreRecord& store, Points replaced,
                           OnStoreDone on_done) {
  const auto point = std::make_shared<model::LineagePoint>();
  const auto advance = [this, point](model::ObjectStoreRecord& now) {
    Known& known = by_folder_[now.folder];
    codec::StoreState state = codec::state_of(now);
    if (known.timeline.is_none() || state.lineage.present().timeline != known.timeline) {
      known.timeline = model::TimelineId((parts_.prng.next() >> 1U) | 1U);
      state.lineage.branch(known.timeline);
    }
    state.lineage.advance(state.lineage.present().position + 1);
    *point = state.lineage.present();
    now.state = codec::encode_store_state(state);
    known.advance_at = parts_.executor.now() + kHistoryAdvancePause;
  };
  change_store(parts_, store, advance,
               [this, store, point, old = std::move(replaced),
                done = std::move(on_done)](base::Status committed) mutable {
                 if (!committed.has_value()) {
                   done(std::move(committed));
                   return;
                 }
                 by_folder_[store.folder].has_changed = false;
                 parts_.run_blocking(
                     tables::kCollectorLane,
                     [store, point, old](tables::TableCache& cache) -> base::Status {
                       OSTRAKA_TRY(cache.store(store.url).put(point_key_of(store, *point), "\n"));
                       return remove_points(cache, store, old);
                     },
                     std::move(done));
               });
}

}  // namespace ostraka::cluster
