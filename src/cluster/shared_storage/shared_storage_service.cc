#include "cluster/shared_storage/shared_storage_service.h"

#include "cluster/rpc/admin_service.h"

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
  const model::Directory& directory = parts_.router.map().directory();
  if (directory.stores.by_name.empty() || parts_.alive == nullptr) {
    return;
  }
  monitor_.tick(directory.stores);
  uploader_.tick();
  if (parts_.store.leads(model::kMetaShard)) {
    collector_.tick(directory);
  }
}

void SharedStorageService::stop() {
  parts_.alive.reset();
  uploader_.stop();
  parts_.tables->abort();
}

void SharedStorageService::prepare_store(const model::ObjectStoreRecord& store, OnDone on_done) {
  parts_.run_blocking(
      tables::kAddStoreLane,
      [store](tables::TableCache& cache) { return write_marker(cache, store); },
      [this, store, done = std::move(on_done)](base::Status written) mutable {
        written.has_value() ? check_on_members(store, std::move(done)) : done(std::move(written));
      });
}

// A member that is down checks the store before its first upload.
void SharedStorageService::check_on_members(const model::ObjectStoreRecord& store, OnDone on_done) {
  struct Check {
    std::size_t awaited = 0;
    base::Status status;
    OnDone on_done;
  };
  const std::vector<model::Member> members = parts_.store.members();
  const auto check = std::make_shared<Check>(members.size(), base::Status(), std::move(on_done));
  const std::string request =
      encode(TableRequest{.kind = TableRequest::Kind::read_marker,
                          .location = {.url = store.url, .folder = store.folder}});
  for (const model::Member& member : members) {
    parts_.admin->request_check(
        member.id, AdminOp::tables, request,
        parts_.guarded([check, name = member.name](const base::Result<std::string>& answer) {
          if (!answer.has_value() && answer.error().code == base::ErrorCode::store_unavailable) {
            check->status = base::fail(answer.error().code,
                                       fmt::format("on {}: {}", name, answer.error().context));
          }
          if (--check->awaited == 0) {
            check->on_done(check->status);
          }
        }));
  }
}

void SharedStorageService::remove_marker(const model::ObjectStoreRecord& store) {
  parts_.run_blocking(
      tables::kAddStoreLane,
      [store](tables::TableCache& cache) -> base::Status {
        OSTRAKA_TRY(cache.store(store.url).remove(collector_key_of(store)));
        return cache.store(store.url).remove(marker_key_of(store));
      },
      [](const base::Status&) {});
}

std::string SharedStorageService::warning() const {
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
