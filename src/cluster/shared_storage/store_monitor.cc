#include "cluster/shared_storage/store_monitor.h"

#include "cluster/shared_storage/store_definition.h"
#include "codec/cluster/store_state.h"
#include "storage/tables/encrypted_url.h"

#include <fmt/format.h>

#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace ostraka::cluster {
namespace {

constexpr std::string_view kStoreMarker =
    "The objects in this folder are the data of a running Ostraka cluster. Do not change them.\n";
constexpr base::Duration kStoreCheckPause = base::Duration::milliseconds(500);

// A node that no longer leads a shard has no other upload that would clear its write error.
base::Status probe_store(tables::TableCache& tables, const model::ObjectStoreRecord& store,
                         bool may_write) {
  OSTRAKA_TRY(read_marker(tables, store));
  return may_write && tables.store(store.url).status().write_error.has_value()
             ? write_marker(tables, store)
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

void StoreMonitor::follow(const std::string& name, const model::ObjectStoreRecord& store) {
  Checked& checked = by_folder_[store.folder];
  if (checked.record == store) {
    return;
  }
  const codec::StoreState state = codec::state_of(store);
  const bool needs_consent = parts_.is_encrypted && !tables::is_encrypted_url(store.url);
  if (checked.record.url != store.url) {
    checked = {};
    if (needs_consent && !state.allows_plaintext.has_value()) {
      parts_.log.write(LogLevel::warning,
                       fmt::format("this node encrypts its data, but uploads unencrypted tables: "
                                   "confirm that with 'ostraka store alter {} --allow-plaintext'",
                                   name));
    }
  }
  checked.record = store;
  checked.ban.reset();
  checked.is_read_only = state.is_read_only;
  checked.has_sources = !state.sources.empty();
  if (state.is_read_only) {
    return;
  }
  if (state.fork != parts_.fork) {
    checked.ban.emplace(base::ErrorCode::store_unavailable,
                        own_chunk_database(parts_.router.map().directory(), store).has_value()
                            ? fmt::format("its URL names the original of this fork: run 'ostraka "
                                          "store alter {} URL' with this cluster's addresses",
                                          name)
                            : "its folder belongs to the original of this fork, which needs "
                              "cluster version 6 and write access to create its own");
  } else if (needs_consent && !state.allows_plaintext.value_or(true)) {
    checked.ban.emplace(base::ErrorCode::store_unavailable,
                        fmt::format("this node encrypts its data, and uploads no unencrypted "
                                    "tables before 'ostraka store alter {} --allow-plaintext'",
                                    name));
  }
}

void StoreMonitor::tick(const model::StoresRecord& stores) {
  for (const auto& [name, store] : stores.by_name) {
    follow(name, store);
    if (Sources failing = earlier_urls_to_probe(store); !failing.empty()) {
      tasks_.spawn(probe_earlier_urls(store.folder, std::move(failing)));
    }
    if (is_checking_ || parts_.executor.now() < by_folder_[store.folder].again_at ||
        (has_read_marker(store) && !error_of(store).has_value() &&
         !parts_.tables->store(store.url).needs_probe())) {
      continue;
    }
    tasks_.spawn(probe(name, store));
  }
}

// A read that fails is remembered as an outage until a probe succeeds.
StoreMonitor::Sources StoreMonitor::earlier_urls_to_probe(
    const model::ObjectStoreRecord& store) const {
  if (parts_.executor.now() < by_folder_.at(store.folder).earlier_urls_again_at) {
    return {};
  }
  Sources failing = codec::state_of(store).sources;
  std::erase_if(failing, [this](const codec::StoreState::Source& source) {
    const tables::StoreClient& client = parts_.tables->store(source.url);
    return !client.needs_probe() && !client.status().read_error.has_value();
  });
  return failing;
}

// Uses the collector's lane, so that a URL which is gone for good does not delay the probe of the
// present URL.
port::Task<> StoreMonitor::probe_earlier_urls(std::string folder, Sources sources) {
  by_folder_[folder].earlier_urls_again_at = base::Instant::never();
  std::ignore =
      co_await parts_.run_blocking(tables::kCollectorLane, [sources](tables::TableCache& tables) {
        for (const codec::StoreState::Source& source : sources) {
          std::ignore = read_marker(tables, {.url = source.url, .folder = source.folder});
        }
        return base::Status();
      });
  by_folder_[folder].earlier_urls_again_at = parts_.executor.now() + kStoreCheckPause;
}

port::Task<> StoreMonitor::probe(std::string name, model::ObjectStoreRecord store) {
  is_checking_ = true;
  const bool may_write = !by_folder_[store.folder].ban.has_value() && !is_read_only(store);
  base::Status marker = co_await parts_.run_blocking(
      tables::kProbeLane, [store, may_write](tables::TableCache& tables) {
        return probe_store(tables, store, may_write);
      });
  is_checking_ = false;
  if (!marker.has_value()) {
    parts_.log.write(LogLevel::warning,
                     fmt::format("store '{}' fails: {}", name, marker.error().context));
  }
  if (Checked& checked = by_folder_[store.folder]; checked.record.url == store.url) {
    checked.marker = std::move(marker);
    checked.again_at = parts_.executor.now() + kStoreCheckPause;
  }
}

bool StoreMonitor::has_read_marker(const model::ObjectStoreRecord& store) const {
  const auto checked = by_folder_.find(store.folder);
  return checked != by_folder_.end() && checked->second.marker == base::Status() &&
         checked->second.record.url == store.url && !checked->second.ban.has_value();
}

bool StoreMonitor::is_read_only(const model::ObjectStoreRecord& store) const {
  const auto checked = by_folder_.find(store.folder);
  return checked != by_folder_.end() && checked->second.is_read_only;
}

bool StoreMonitor::has_sources(const model::ObjectStoreRecord& store) const {
  const auto checked = by_folder_.find(store.folder);
  return checked != by_folder_.end() && checked->second.has_sources;
}

std::optional<base::Error> StoreMonitor::error_of(const model::ObjectStoreRecord& store) const {
  if (const auto checked = by_folder_.find(store.folder);
      checked != by_folder_.end() && !checked->second.marker.value_or(base::Status())) {
    return checked->second.marker->error();
  }
  if (const auto checked = by_folder_.find(store.folder);
      checked != by_folder_.end() && checked->second.ban.has_value()) {
    return checked->second.ban;
  }
  const tables::StoreStatus status = parts_.tables->store(store.url).status();
  return status.read_error.has_value() ? status.read_error : status.write_error;
}

}  // namespace ostraka::cluster
