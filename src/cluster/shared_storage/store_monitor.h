// Checks that this node reaches the cluster's object stores, and notices the end of an outage.
//
// `store add` writes a marker object. A node uploads nothing before it has read that marker: with a
// folder that is not shared, or with another S3 endpoint, no other node could read its tables.
// It also uploads nothing to the folder of a fork's original, nor plaintext without consent.
//
// Threads: one reactor. One check of a present URL runs at a time.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/shared_storage/parts.h"
#include "codec/cluster/store_state.h"
#include "model/object_stores.h"
#include "port/task/task.h"
#include "port/task/task_group.h"

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::cluster {

// Both block.
[[nodiscard]] base::Status write_marker(tables::TableCache& tables,
                                        const model::ObjectStoreRecord& store);
[[nodiscard]] base::Status read_marker(tables::TableCache& tables,
                                       const model::ObjectStoreRecord& store);
[[nodiscard]] std::string marker_key_of(const model::ObjectStoreRecord& store);
// The object that names the process which last searched the store for unused tables.
[[nodiscard]] std::string collector_key_of(const model::ObjectStoreRecord& store);

class StoreMonitor {
 public:
  explicit StoreMonitor(const SharedStorageParts& parts) : parts_(parts) {}

  void tick(const model::StoresRecord& stores);
  void stop() { tasks_.cancel(); }
  [[nodiscard]] bool has_read_marker(const model::ObjectStoreRecord& store) const;
  [[nodiscard]] bool is_read_only(const model::ObjectStoreRecord& store) const;
  [[nodiscard]] bool has_sources(const model::ObjectStoreRecord& store) const;
  // Why this node cannot use the store now; none if it can, or has not tried yet.
  [[nodiscard]] std::optional<base::Error> error_of(const model::ObjectStoreRecord& store) const;

 private:
  using Sources = std::vector<codec::StoreState::Source>;
  struct Checked {
    std::optional<base::Status> marker;
    base::Instant again_at;
    base::Instant earlier_urls_again_at;
    std::optional<base::Error> ban = {};  // why this node must not write
    model::ObjectStoreRecord record = {};
    bool is_read_only = false;
    bool has_sources = false;
  };

  void follow(const std::string& name, const model::ObjectStoreRecord& store);
  [[nodiscard]] Sources earlier_urls_to_probe(const model::ObjectStoreRecord& store) const;
  port::Task<> probe_earlier_urls(std::string folder, Sources sources);
  port::Task<> probe(std::string name, model::ObjectStoreRecord store);

  const SharedStorageParts& parts_;
  std::map<std::string, Checked> by_folder_;
  bool is_checking_ = false;
  port::TaskGroup tasks_{parts_.executor};
};

}  // namespace ostraka::cluster
