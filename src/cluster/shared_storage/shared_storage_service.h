// Shared storage on one node: flushes, compactions, checkpoints, garbage collection, and the health
// of the stores.
//
// A cluster without a store pays one comparison per tick. Design: docs/design/0054.
// Threads: one reactor.
#pragma once

#include "base/metrics_text.h"
#include "base/result.h"
#include "cluster/shared_storage/parts.h"
#include "cluster/shared_storage/recovery/checkpoint_loader.h"
#include "cluster/shared_storage/recovery/store_searches.h"
#include "cluster/shared_storage/store_checks.h"
#include "cluster/shared_storage/store_history.h"
#include "cluster/shared_storage/store_monitor.h"
#include "cluster/shared_storage/table_collector.h"
#include "cluster/shared_storage/table_requests.h"
#include "cluster/shared_storage/table_uploader.h"
#include "cluster/shared_storage/takeover.h"

#include <string>
#include <utility>

namespace ostraka::cluster {

class SharedStorageService {
 public:
  explicit SharedStorageService(SharedStorageParts parts) : parts_(std::move(parts)) {}
  ~SharedStorageService() { stop(); }
  SharedStorageService(const SharedStorageService&) = delete;
  SharedStorageService& operator=(const SharedStorageService&) = delete;

  void attach(AdminService& admin);
  void tick();
  void stop();

  [[nodiscard]] StoreChecks& checks() { return checks_; }
  [[nodiscard]] StoreSearches& searches() { return searches_; }
  [[nodiscard]] CheckpointLoader& loader() { return loader_; }
  [[nodiscard]] const SharedStorageParts& parts() const { return parts_; }
  // A store's settings have changed.
  void collect_soon() { collector_.hurry(); }

  // What an operator must know about this node's stores; empty if all is well.
  [[nodiscard]] std::string warning() const;
  // The part of warning() that makes commands fail; empty if there is none.
  [[nodiscard]] std::string access_problem() const;
  [[nodiscard]] std::optional<base::Duration> checkpoint_age() const {
    return checkpoints_.oldest_change_age();
  }
  void append_metrics(base::MetricsText& out) const;

 private:
  void update_routes(const model::Directory& directory);
  void append_store_metrics(const tables::TableCacheStatus& status, base::MetricsText& out) const;
  void append_keyspace_metrics(base::MetricsText& out) const;

  SharedStorageParts parts_;
  StoreMonitor monitor_{parts_};
  CheckpointWriter checkpoints_{parts_, monitor_};
  TableUploader uploader_{parts_, monitor_, checkpoints_};
  StoreHistory history_{parts_};
  TableCollector collector_{parts_, history_};
  StoreChecks checks_{parts_};
  StoreSearches searches_{parts_};
  CheckpointLoader loader_{parts_};
  TableResponder responder_{parts_};
  Takeover takeover_{parts_};
  // What the routes of the table cache were computed from.
  model::StoresRecord routed_stores_;
  model::KeyspaceId routed_next_keyspace_;
  bool is_stopped_ = false;
};

}  // namespace ostraka::cluster
