// A simulated port::ReactorGroup. The reactors share the process's single event queue, and the
// seed decides how long each message takes, so different seeds interleave them differently.
//
// A crash or a pause of the process applies to all its reactors.
#pragma once

#include "base/prng.h"
#include "base/time.h"
#include "platform/sim_ports/sim_executor.h"
#include "platform/sim_ports/sim_network.h"
#include "port/reactor_group.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

namespace ostraka::sim_ports {

class SimReactorGroup final : public port::ReactorGroup {
 public:
  // `size` includes the main reactor. A process has at most one group.
  SimReactorGroup(SimExecutor& main, SimNetwork& network, std::size_t size, std::uint64_t seed);

  [[nodiscard]] std::size_t size() const override { return members_.size(); }
  [[nodiscard]] SimExecutor& executor(std::size_t reactor) override;
  [[nodiscard]] port::Network& network() override { return network_; }
  void send(std::size_t to, port::Closure message) override;
  void hand_over(std::unique_ptr<port::Stream> accepted, std::size_t to,
                 port::Network::OnAccept on_arrival) override;
  void stop_others() override;
  void resume_others() override;
  [[nodiscard]] bool may_use(std::size_t reactor) const override;
  // The calls of stop_others() so far that were not nested.
  [[nodiscard]] std::uint64_t stops() const { return stops_; }

 private:
  struct Member {
    SimExecutor* executor;
    base::Instant last_arrival = {};  // keeps its messages in order
  };

  SimNetwork& network_;
  base::Prng prng_;
  std::vector<Member> members_;
  std::size_t stop_depth_ = 0;
  std::uint64_t stops_ = 0;
};

}  // namespace ostraka::sim_ports
