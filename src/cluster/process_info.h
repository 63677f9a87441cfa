// Resource usage of the process. The program that runs the node implements it.
#pragma once

#include "base/metrics_text.h"

#include <cstdint>

namespace ostraka::cluster {

struct ProcessUsage {
  std::uint64_t process_id = 0;
  std::uint64_t resident_bytes = 0;
  std::uint64_t peak_bytes = 0;  // the most that was resident
  std::uint64_t machine_bytes = 0;
  double cpu_user_seconds = 0;
  double cpu_system_seconds = 0;
  double reactor_user_seconds = 0;  // of these
  double reactor_system_seconds = 0;
  std::uint64_t open_files = 0;
  std::uint64_t threads = 0;
};

class ProcessInfo {
 public:
  ProcessInfo() = default;
  ProcessInfo(const ProcessInfo&) = delete;
  ProcessInfo& operator=(const ProcessInfo&) = delete;
  virtual ~ProcessInfo() = default;
  [[nodiscard]] virtual ProcessUsage sample() = 0;
  // Memory and processor time at least: to count open files takes long with many clients.
  [[nodiscard]] virtual ProcessUsage sample_load() { return sample(); }
  // What the machine itself adds to /metrics (docs/metrics.md): its event loops.
  virtual void append_metrics(base::MetricsText& out) { static_cast<void>(out); }
};

}  // namespace ostraka::cluster
