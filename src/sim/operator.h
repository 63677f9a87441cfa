// The operator of a simulated cluster. It sends a scenario's keyspace, shard and node requests to
// the nodes' HTTP admin API, as the `ostraka` CLI would.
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
    int status = 0;  // HTTP status; 0 = no response
    std::string body;
  };
  using OnAnswer = std::move_only_function<void(const Answer&)>;

  Operator(World& world, std::uint64_t seed);
  ~Operator();
  Operator(const Operator&) = delete;
  Operator& operator=(const Operator&) = delete;

  // Sends POST /admin/`path`, or GET if there is no body. No reply arrives if the node dies.
  void ask(const std::string& node, const std::string& path, const std::string& body,
           OnAnswer on_answer);
  // Tries the nodes in turn until one succeeds or rejects the request permanently.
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
