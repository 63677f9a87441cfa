#include "cluster/shared_storage/shared_storage_service.h"

#include "cluster/rpc/admin_service.h"
#include "cluster/shared_storage/store_definition.h"
#include "cluster/shared_storage/table_objects.h"

#include <fmt/format.h>

#include <array>
#include <memory>
#include <string_view>
#include <vector>

namespace ostraka::cluster {

void SharedStorageService::attach(AdminService& admin) {
  parts_.admin = &admin;
  admin.set_table_request_handler([this](const std::string& body, AdminService::OnReply on_reply) {
    responder_.answer(body, std::move(on_reply));
  });
}

void SharedStorageService::tick() {
  checks_.tick();
  searches_.tick();
  loader_.tick();
  const model::Directory& directory = parts_.router.map().directory();
  if (directory.stores.by_name.empty() || is_stopped_) {
    return;
  }
  update_routes(directory);
  monitor_.tick(directory.stores);
  uploader_.tick();
  takeover_.tick();
  if (parts_.store.leads(model::kMetaShard)) {
    history_.tick(directory);
    collector_.tick(directory);
  } else {
    history_.forget();
    collector_.forget();
    collector_.hurry();
  }
}

void SharedStorageService::stop() {
  is_stopped_ = true;
  responder_.stop();
  takeover_.stop();
  checks_.stop();
  searches_.stop();
  loader_.stop();
  collector_.stop();
  history_.stop();
  uploader_.stop();
  checkpoints_.stop();
  monitor_.stop();
  parts_.tables->abort();
}

void SharedStorageService::update_routes(const model::Directory& directory) {
  if (routed_stores_ == directory.stores && routed_next_keyspace_ == directory.next_keyspace) {
    return;
  }
  for (const auto& [name, store] : directory.stores.by_name) {
    if (const auto old = routed_stores_.by_name.find(name);
        old != routed_stores_.by_name.end() &&
        (old->second.url != store.url || old->second.folder != store.folder)) {
      uploader_.abandon_jobs();  // its jobs would go on writing to the old location
      collector_.forget();
      collector_.hurry();
    }
  }
  routed_stores_ = directory.stores;
  routed_next_keyspace_ = directory.next_keyspace;
  std::vector<tables::TableCache::Route> routes;
  for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
    if (const model::ObjectStoreRecord* const store = store_of(directory, keyspace)) {
      routes.push_back(route_of(*store, keyspace.id));
    }
  }
  parts_.tables->set_routes(routes);
}

std::string SharedStorageService::warning() const {
  std::string text = access_problem();
  for (const auto& [name, store] : parts_.router.map().directory().stores.by_name) {
    if (collector_.is_superseded(store)) {
      text += fmt::format(
          "{0}deletes nothing in the store '{1}', because another cluster has attached its folder. "
          "Stop this cluster; or, if the other is gone or has copied its tables, run 'ostraka "
          "store "
          "alter {1} --take-over'",
          text.empty() ? "" : "; it also ", name);
      break;
    }
    if (history_.has_diverged(store)) {
      text += fmt::format(
          "{0}deletes no tables in the store '{1}', which shows two histories: a copy of the "
          "cluster has used it, or this cluster is an older copy that was superseded. Stop one for "
          "good, and run 'ostraka store alter {1} --take-over' in the other",
          text.empty() ? "" : "; it also ", name);
      break;
    }
  }
  return text;
}

std::string SharedStorageService::access_problem() const {
  if (std::string waits = takeover_.warning(); !waits.empty()) {
    return waits;
  }
  if (std::string problem = loader_.problem(); !problem.empty()) {
    return problem;
  }
  if (const auto stalled = parts_.store.stalled_recoveries(); !stalled.empty()) {
    const auto& [shard, error] = *stalled.begin();
    return fmt::format("cannot recover {} shard(s) yet, such as {}: {}; {}", stalled.size(),
                       shard.value(), error.to_string(),
                       error.code == base::ErrorCode::object_damaged
                           ? "put the table back, or see 'ostraka shard recover --skip-unreadable'"
                           : "repair the store, or see 'ostraka store alter'");
  }
  if (const std::vector<base::Error> damaged = parts_.tables->status().damaged_tables;
      !damaged.empty()) {
    return fmt::format("cannot read {} table(s) of shared storage: {}", damaged.size(),
                       damaged.front().context);
  }
  for (const auto& [name, store] : parts_.router.map().directory().stores.by_name) {
    if (const std::optional<base::Error> error = monitor_.error_of(store)) {
      return fmt::format("cannot use the store '{}': {}", name, error->context);
    }
  }
  return {};
}

void SharedStorageService::append_metrics(base::MetricsText& out) const {
  if (parts_.router.map().directory().stores.by_name.empty()) {
    return;
  }
  const tables::TableCacheStatus status = parts_.tables->status();
  append_store_metrics(status, out);
  append_keyspace_metrics(out);
  out.gauge({"ostraka_table_cache_memory_bytes", "Blocks of shared storage in memory."},
            static_cast<double>(status.memory_bytes));
  out.gauge({"ostraka_table_cache_disk_bytes", "Blocks of shared storage on the local disk."},
            static_cast<double>(status.disk_bytes));
  out.counter({"ostraka_table_cache_disk_reads_total", "Blocks read from the disk cache."},
              status.disk_reads);
  out.gauge({"ostraka_tables_damaged", "Tables in use that this node found missing or damaged."},
            static_cast<double>(status.damaged_tables.size()));
  out.counter({"ostraka_table_flushes_total", "Flushes that this node has committed."},
              uploader_.flushes());
  out.counter({"ostraka_table_compactions_total", "Compaction steps that this node has committed."},
              uploader_.compactions());
  out.counter({"ostraka_store_checkpoints_total", "Checkpoints that this node has uploaded."},
              checkpoints_.uploads());
  out.gauge(
      {"ostraka_store_checkpoint_age_seconds",
       "Age of the oldest change that no checkpoint has, in the shards that this node leads."},
      static_cast<double>(checkpoint_age().value_or(base::Duration()).as_milliseconds()) / 1000);
  out.counter({"ostraka_tables_deleted_total", "Unused tables that this node has deleted."},
              collector_.deleted_tables());
  out.counter({"ostraka_table_collections_skipped_total",
               "Times that a keyspace's unused tables could not be determined."},
              collector_.skipped_rounds());
}

void SharedStorageService::append_store_metrics(const tables::TableCacheStatus& status,
                                                base::MetricsText& out) const {
  using tables::StoreStatus;
  const auto& stores = parts_.router.map().directory().stores.by_name;
  const auto count = [&](const base::MetricFamily& family, std::uint64_t StoreStatus::* value,
                         std::string_view method = {}) {
    for (const auto& [name, store] : stores) {
      const std::array<base::MetricLabel, 2> labels{{{"store", name}, {"method", method}}};
      const auto found = status.stores.find(store.url);
      out.counter(family, found == status.stores.end() ? 0 : found->second.*value,
                  std::span(labels).first(method.empty() ? 1 : 2));
    }
  };
  const base::MetricFamily requests{"ostraka_store_requests_total", "Requests to an object store."};
  count(requests, &StoreStatus::gets, "get");
  count(requests, &StoreStatus::puts, "put");
  count(requests, &StoreStatus::lists, "list");
  count(requests, &StoreStatus::deletes, "delete");
  count({"ostraka_store_failures_total", "Requests that failed after their retries."},
        &StoreStatus::failures);
  count({"ostraka_store_read_bytes_total", "Bytes read from an object store."},
        &StoreStatus::read_bytes);
  count({"ostraka_store_written_bytes_total", "Bytes written to an object store."},
        &StoreStatus::written_bytes);
  for (const auto& [name, store] : stores) {
    out.gauge({"ostraka_store_up", "1 unless this node's last read or upload failed."},
              monitor_.error_of(store).has_value() ? 0 : 1,
              std::array<base::MetricLabel, 1>{{{"store", name}}});
  }
}

void SharedStorageService::append_keyspace_metrics(base::MetricsText& out) const {
  using Use = TableUploader::KeyspaceUse;
  const auto gauge = [&](const base::MetricFamily& family, auto Use::* value) {
    for (const auto& [id, use] : uploader_.keyspaces()) {
      if (const model::KeyspaceRecord* const keyspace = parts_.router.map().keyspace(id)) {
        out.gauge(family, static_cast<double>(use.*value),
                  std::array<base::MetricLabel, 1>{{{"keyspace", keyspace->name}}});
      }
    }
  };
  gauge({"ostraka_unflushed_bytes", "Writes to this node's replicas that are not in tables yet."},
        &Use::unflushed_bytes);
  gauge({"ostraka_table_bytes", "Size of the tables of the shards that this node leads."},
        &Use::led_table_bytes);
  gauge({"ostraka_table_runs", "The most sorted runs that one of this node's replicas has."},
        &Use::runs_max);
}

}  // namespace ostraka::cluster
