// Resource usage of the process. The program that runs the node implements it.
#pragma once

#include "base/metrics_text.h"
#include "base/time.h"

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::cluster {

struct ProcessUsage {
  std::uint64_t process_id = 0;
  std::uint64_t resident_bytes = 0;
  std::uint64_t peak_bytes = 0;  // peak resident memory
  std::uint64_t machine_bytes = 0;
  double cpu_user_seconds = 0;
  double cpu_system_seconds = 0;
  double reactor_user_seconds = 0;  // the reactor thread's share
  double reactor_system_seconds = 0;
  std::uint64_t open_files = 0;
  std::uint64_t threads = 0;
};

// What only the program knows about the protections that the operator has configured.
struct ProcessHealth {
  std::optional<base::WallTime> certificate_expires_at = {};
  std::optional<base::Duration> backup_interval = {};
  std::string backup_error = {};  // of the last scheduled backup; empty after a success
};

class ProcessInfo {
 public:
  ProcessInfo() = default;
  ProcessInfo(const ProcessInfo&) = delete;
  ProcessInfo& operator=(const ProcessInfo&) = delete;
  virtual ~ProcessInfo() = default;
  [[nodiscard]] virtual ProcessUsage sample() = 0;
  // Samples at least memory and CPU time. May skip open files, which are slow to count with many
  // clients.
  [[nodiscard]] virtual ProcessUsage sample_load() { return sample(); }
  [[nodiscard]] virtual ProcessHealth health() { return {}; }
  // Appends the event loop metrics to /metrics (docs/reference/metrics.md).
  virtual void append_metrics(base::MetricsText& out) { static_cast<void>(out); }
};

}  // namespace ostraka::cluster
