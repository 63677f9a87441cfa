// The audit log: one JSON object per line in audit.log, which is rotated to audit.log.1 and so on.
// Fields: docs/guides/security.md.
//
// The reactor only appends to a bounded buffer, and a pool thread writes it. Events that do not
// fit, or that the disk refuses, are counted, and the next line says how many were lost. The files
// are not synced, so a power failure can lose the last seconds. Threads: one reactor. Ownership:
// `files` outlives the executor's jobs.
#pragma once

#include "cluster/log.h"
#include "gateway/auth/audit.h"
#include "port/executor.h"
#include "port/file_system.h"
#include "port/task/task_group.h"

#include <cstddef>
#include <cstdint>
#include <string>

namespace ostraka::node {

class AuditLog final : public gateway::auth::Audit {
 public:
  static constexpr int kFiles = 5;
  // For logins and denials, which anybody can cause. Actions may use as much again.
  static constexpr std::size_t kBufferBytes = std::size_t{512} << 10;

  struct Parts {
    port::Executor& executor;
    port::FileSystem& files;
    cluster::Log& log;
    std::string node;
    std::uint64_t bytes_max;  // of all files together
  };

  explicit AuditLog(Parts parts);

  void record(const gateway::auth::AuditEvent& event) override;
  // Calls back when all events so far are written or lost. The executor drops its queued jobs when
  // the process ends.
  void finish(port::Closure then);

  [[nodiscard]] std::uint64_t events() const { return events_; }
  [[nodiscard]] std::uint64_t lost() const { return lost_; }

 private:
  port::Task<> flush();

  Parts parts_;
  std::string buffer_;
  std::uint64_t buffered_events_ = 0;
  std::uint64_t events_ = 0;
  std::uint64_t lost_ = 0;
  std::uint64_t reported_lost_ = 0;  // by lines that are written or in progress
  bool is_failing_ = false;
  port::TaskGroup writing_{parts_.executor};
};

}  // namespace ostraka::node
