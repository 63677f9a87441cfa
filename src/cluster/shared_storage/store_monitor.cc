#include "cluster/shared_storage/store_monitor.h"

#include <fmt/format.h>

#include <string_view>
#include <utility>

namespace ostraka::cluster {
namespace {

constexpr std::string_view kStoreMarker =
    "The objects in this folder are the data of a running Ostraka cluster. Do not change them.\n";
constexpr base::Duration kStoreCheckPause = base::Duration::milliseconds(500);

// A node that no longer leads a shard has no other upload that would clear its write error.
base::Status probe_store(tables::TableCache& tables, const model::ObjectStoreRecord& store) {
  OSTRAKA_TRY(read_marker(tables, store));
  return tables.store(store.url).status().write_error.has_value() ? write_marker(tables, store)
                                                                  : base::Status();
}

}  // namespace

std::string marker_key_of(const model::ObjectStoreRecord& store) { return store.folder + "README"; }

std::string collector_key_of(const model::ObjectStoreRecord& store) {
  return store.folder + "COLLECTOR";
}

base::Status write_marker(tables::TableCache& tables, const model::ObjectStoreRecord& store) {
  return tables.store(store.url).put(marker_key_of(store), kStoreMarker);
}

base::Status read_marker(tables::TableCache& tables, const model::ObjectStoreRecord& store) {
  const base::Status found = tables.store(store.url).probe(marker_key_of(store));
  if (!found.has_value() && found.error().code == base::ErrorCode::object_damaged) {
    return base::fail(base::ErrorCode::store_unavailable,
                      found.error().context + ": all nodes must reach the same store at this URL");
  }
  return found;
}

void StoreMonitor::tick(const model::StoresRecord& stores) {
  for (const auto& [name, store] : stores.by_name) {
    if (is_checking_ || parts_.executor.now() < by_folder_[store.folder].again_at ||
        (has_read_marker(store) && !error_of(store).has_value())) {
      continue;
    }
    is_checking_ = true;
    parts_.run_blocking(
        tables::kProbeLane,
        [store](tables::TableCache& tables) { return probe_store(tables, store); },
        [this, name, store](base::Status marker) {
          is_checking_ = false;
          if (!marker.has_value()) {
            parts_.log.write(LogLevel::warning,
                             fmt::format("store '{}' fails: {}", name, marker.error().context));
          }
          by_folder_[store.folder] = {.marker = std::move(marker),
                                      .again_at = parts_.executor.now() + kStoreCheckPause};
        });
  }
}

bool StoreMonitor::has_read_marker(const model::ObjectStoreRecord& store) const {
  const auto checked = by_folder_.find(store.folder);
  return checked != by_folder_.end() && checked->second.marker == base::Status();
}

std::optional<base::Error> StoreMonitor::error_of(const model::ObjectStoreRecord& store) const {
  if (const auto checked = by_folder_.find(store.folder);
      checked != by_folder_.end() && !checked->second.marker.value_or(base::Status())) {
    return checked->second.marker->error();
  }
  const tables::StoreStatus status = parts_.tables->store(store.url).status();
  return status.read_error.has_value() ? status.read_error : status.write_error;
}

}  // namespace ostraka::cluster
