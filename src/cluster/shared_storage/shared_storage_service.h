// Shared storage on one node: flushes, compactions, garbage collection, and the health of the
// stores.
//
// A cluster without a store pays one comparison per tick. Design: docs/design/0054.
// Threads: one reactor.
#pragma once

#include "base/metrics_text.h"
#include "base/result.h"
#include "cluster/shared_storage/parts.h"
#include "cluster/shared_storage/store_monitor.h"
#include "cluster/shared_storage/table_collector.h"
#include "cluster/shared_storage/table_requests.h"
#include "cluster/shared_storage/table_uploader.h"

#include <functional>
#include <string>
#include <utility>

namespace ostraka::cluster {

class SharedStorageService {
 public:
  using OnDone = std::move_only_function<void(base::Status)>;

  explicit SharedStorageService(SharedStorageParts parts) : parts_(std::move(parts)) {}
  ~SharedStorageService() { stop(); }
  SharedStorageService(const SharedStorageService&) = delete;
  SharedStorageService& operator=(const SharedStorageService&) = delete;

  void attach(AdminService& admin);
  void tick();
  void stop();

  // Writes the marker of a new store, and has every connected member read it.
  void prepare_store(const model::ObjectStoreRecord& store, OnDone on_done);
  // Without waiting for the result.
  void remove_marker(const model::ObjectStoreRecord& store);
  [[nodiscard]] bool is_node_encrypted() const { return parts_.is_encrypted; }

  // What an operator must know about this node's stores; empty if all is well.
  [[nodiscard]] std::string warning() const;
  void append_metrics(base::MetricsText& out) const;

 private:
  void check_on_members(const model::ObjectStoreRecord& store, OnDone on_done);
  void append_store_metrics(const tables::TableCacheStatus& status, base::MetricsText& out) const;
  void append_keyspace_metrics(base::MetricsText& out) const;

  SharedStorageParts parts_;
  StoreMonitor monitor_{parts_};
  TableUploader uploader_{parts_, monitor_};
  TableCollector collector_{parts_};
  TableResponder responder_{parts_};
};

}  // namespace ostraka::cluster
