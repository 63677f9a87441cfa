// node::ProcessInfo from /proc, getrusage, the reactors and their TLS state, which outlive it.
#pragma once

#include "node/environment.h"
#include "node/server/backup/scheduled_backups.h"
#include "node/server/security/encryption.h"
#include "platform/net/reactor_group.h"

#include <cstdint>

namespace ostraka::server {

// Raises the process's open file limit as far as allowed, and returns the new limit. The usual
// default is 1,024, and each client needs one descriptor.
[[nodiscard]] std::uint64_t raise_open_files_limit();

// A seed from the operating system, different for each process.
[[nodiscard]] std::uint64_t random_seed();

class LinuxProcess final : public node::ProcessInfo {
 public:
  LinuxProcess(net::ReactorGroup& reactors, const Encryption& encryption,
               const ScheduledBackups& backups)
      : reactors_(reactors), encryption_(encryption), backups_(backups) {}
  [[nodiscard]] node::ProcessUsage sample() override;
  [[nodiscard]] node::ProcessUsage sample_load() override;
  void append_metrics(base::MetricsText& out) override;
  [[nodiscard]] cluster::ProcessHealth health() override;

 private:
  net::ReactorGroup& reactors_;
  const Encryption& encryption_;
  const ScheduledBackups& backups_;
};

}  // namespace ostraka::server
