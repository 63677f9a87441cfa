// Pipelines of dependent commands on one connection: effects and replies must keep
// program order.
//
// Each client owns its keys: APPENDs of consecutive numbers to a list in one pipeline, then a GET
// in the same pipeline. The value
// read back must be a sequence without gaps or repeats in which everything acknowledged stands.
#pragma once

#include "sim/workloads/client_workload.h"

#include <memory>
#include <string>
#include <vector>

namespace ostraka::sim::internal {

struct PipelineOptions {
  std::uint32_t clients = 3;
  std::uint32_t depth = 16;
  std::uint32_t database = 0;
  // Between two commands of a pipeline; 0: all at once. Only with it a node can learn where a key
  // has gone between two of them.
  std::int64_t gap_ms_max = 0;
};

class PipelineWorkload final : public ClientWorkload {
 public:
  PipelineWorkload(World& world, PipelineOptions options);
  void start() override;
  void read_final_state() override;
  [[nodiscard]] std::string judge() override { return {}; }  // it fails the run at once

 private:
  struct Lane {
    std::unique_ptr<Client> client;
    std::string key;
    std::uint32_t generation = 0;
    std::uint32_t sent = 0;  // numbers appended so far under this key
    std::vector<std::uint32_t> acknowledged;
    std::uint32_t last_unknown = 0;  // a number whose fate is not known; 0 = none
  };

  [[nodiscard]] std::string new_key(std::size_t at);
  void next(std::size_t at);
  void append(std::size_t at);
  void trickle(std::size_t at, std::uint32_t left);
  void read_back(std::size_t at, bool final_read);
  void check_value(const Lane& lane, const std::string& value);

  PipelineOptions options_;
  std::vector<Lane> lanes_;
};

}  // namespace ostraka::sim::internal
