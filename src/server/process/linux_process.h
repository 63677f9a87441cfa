// node::ProcessInfo from /proc, getrusage, the reactor and its encryption, which outlive it.
#pragma once

#include "net/reactor.h"
#include "node/environment.h"
#include "server/security/encryption.h"

#include <cstdint>

namespace ostraka::server {

// Raises the limit of open files of this process as far as it may; returns what it is then. Systems
// begin with 1,024, and every client takes one.
[[nodiscard]] std::uint64_t raise_open_files_limit();

// Another one for each process, from the system.
[[nodiscard]] std::uint64_t random_seed();

class LinuxProcess final : public node::ProcessInfo {
 public:
  LinuxProcess(const net::Reactor& reactor, const Encryption& encryption)
      : reactor_(reactor), encryption_(encryption) {}
  [[nodiscard]] node::ProcessUsage sample() override;
  [[nodiscard]] node::ProcessUsage sample_load() override;
  void append_metrics(base::MetricsText& out) override;

 private:
  const net::Reactor& reactor_;
  const Encryption& encryption_;
};

}  // namespace ostraka::server
