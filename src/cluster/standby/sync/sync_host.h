// What the parts of synchronous mode need from their node. Ownership: all of it outlives them.
#pragma once

#include "cluster/log.h"
#include "cluster/standby/lock/http_client.h"
#include "cluster/standby/options.h"
#include "cluster/standby/sync/timestamp_query.h"
#include "model/ids.h"
#include "model/membership.h"
#include "port/file_system.h"

#include <functional>
#include <string>
#include <vector>

namespace ostraka::standby {

struct SyncHost {
  LocalCluster cluster;
  HttpPorts ports;
  port::FileSystem& files;
  cluster::Log& log;
  const Options& options;
  model::NodeId self;
  std::string node_name;
  std::function<std::vector<model::Member>()> members;
  std::function<bool()> has_applied_admission;
};

// A lasting condition for status. Each change is logged once.
class Problem {
 public:
  explicit Problem(cluster::Log& log) : log_(log) {}

  void set(const std::string& text) {
    if (!text.empty() && text != text_) {
      log_.write(cluster::LogLevel::warning, "synchronous mode: " + text);
    }
    text_ = text;
  }
  [[nodiscard]] const std::string& text() const { return text_; }

 private:
  cluster::Log& log_;
  std::string text_;
};

}  // namespace ostraka::standby
