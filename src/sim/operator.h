// The operator of a simulated cluster: what a scenario wants of keyspaces, shards and nodes goes to
// the nodes' own HTTP interface, as `ostraka` on the command line would send it.
//
// Threads: one. Ownership: the world outlives it.
#pragma once

#include "sim/world.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::sim {

class Operator {
 public:
  struct Answer {
    int status = 0;  // of HTTP; 0: there was none
    std::string body;
  };
  using OnAnswer = std::move_only_function<void(const Answer&)>;

  Operator(World& world, std::uint64_t seed);
  ~Operator();
  Operator(const Operator&) = delete;
  Operator& operator=(const Operator&) = delete;

  // POST /admin/`path`, or GET without a body. The answer may never come, when the node dies.
  void ask(const std::string& node, const std::string& path, const std::string& body,
           OnAnswer on_answer);
  // Asks one node after the other until one has done it, or refuses for good.
  void insist(const std::string& path, const std::string& body, OnAnswer on_answer);

 private:
  struct Call;
  struct Request;
  void attempt(const std::shared_ptr<Request>& wish);

  World& world_;
  base::Prng prng_;
  sim_ports::SimClock clock_;
  sim_ports::SimExecutor executor_;
  sim_ports::SimNetwork network_;
  std::vector<std::shared_ptr<Call>> calls_;
};

}  // namespace ostraka::sim
