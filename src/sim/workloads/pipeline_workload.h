// Workload `pipelines`: dependent commands pipelined on one connection must take effect and be
// answered in program order.
//
// Each client APPENDs consecutive numbers to its own key and then GETs the key in the same
// pipeline. The value must be a sequence without gaps or duplicates that contains every
// acknowledged number.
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
  // The longest gap between two commands of a pipeline; 0 sends them together. A gap lets the node
  // learn between two commands that the key has moved.
  std::int64_t gap_ms_max = 0;
  // Each value begins with this many zero bytes, so that it is chunked or soon becomes chunked.
  std::uint32_t padding = 0;
};

class PipelineWorkload final : public ClientWorkload {
 public:
  PipelineWorkload(World& world, PipelineOptions options);
  void start() override;
  void read_final_state() override;
  [[nodiscard]] std::string judge() override { return {}; }  // violations are reported at once

 private:
  struct Lane {
    std::unique_ptr<Client> client;
    std::string key;
    std::uint32_t generation = 0;
    std::uint32_t sent = 0;  // numbers appended so far under this key
    std::vector<std::uint32_t> acknowledged;
    std::uint32_t last_unknown = 0;  // a number with an unknown outcome; 0 = none
  };

  [[nodiscard]] std::string new_key(std::size_t at);
  void next(std::size_t at);
  void pad(std::size_t at);
  void append(std::size_t at);
  void trickle(std::size_t at, std::uint32_t left);
  void read_back(std::size_t at, bool final_read);
  void check_value(const Lane& lane, const std::string& value);

  PipelineOptions options_;
  std::vector<Lane> lanes_;
};

}  // namespace ostraka::sim::internal
