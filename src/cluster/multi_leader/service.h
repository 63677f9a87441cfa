// A node's entry point for multi-leader replication. Every node answers other sites. The leader of
// the meta shard also pulls their changes and collects tombstones.
//
// Design: docs/design/0047. Threads: one reactor. stop() answers the requests in flight;
// destruction runs no callbacks.
#pragma once

#include "base/metrics_text.h"
#include "base/result.h"
#include "cluster/multi_leader/host.h"
#include "cluster/multi_leader/status.h"
#include "port/task/task_group.h"

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::multi_leader {

class Source;  // source.h

class Service {
 public:
  explicit Service(Host host);
  ~Service();
  Service(const Service&) = delete;
  Service& operator=(const Service&) = delete;

  // Call when the directory or the meta shard's leader may have changed, and periodically.
  void on_cluster_changed();
  void stop();
  // A request of another site (kSiteCommand).
  void answer(const std::string& request,
              std::move_only_function<void(base::Result<std::string>)> on_reply);

  // Both are empty unless this node leads the meta shard.
  [[nodiscard]] std::vector<KeyspaceStatus> status() const;
  void append_metrics(base::MetricsText& out) const;

 private:
  class Replicator;

  const Host host_;
  const std::unique_ptr<Source> source_;
  std::map<model::KeyspaceId, std::unique_ptr<Replicator>> replicators_;
  bool is_stopped_ = false;
  port::TaskGroup tasks_{host_.executor};
};

}  // namespace ostraka::multi_leader
