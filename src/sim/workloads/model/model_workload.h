// Workloads `long_lists` and `conditions`: one client has keys of its own, and every reply must
// equal that of a model (steps.h).
//
// A write with an unknown outcome may take effect once, at any later time, so the workload tracks
// all states that are still possible. Threads: one. Ownership: the world outlives it.
#pragma once

#include "sim/workloads/client_workload.h"
#include "sim/workloads/model/steps.h"

#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::sim::internal {

struct ModelOptions {
  std::string name;
  Model model;
  std::uint32_t database = 0;
  std::int64_t think_ms_max = 0;
};

class ModelWorkload final : public ClientWorkload {
 public:
  ModelWorkload(World& world, ModelOptions options);

  void start() override { next(); }
  void read_final_state() override;
  [[nodiscard]] std::string judge() override { return {}; }  // checked with each reply
  [[nodiscard]] std::uint64_t writes_ok() const override { return writes_ok_; }

 private:
  // A state, and one bit for each write of unknown_ that it includes.
  using Possible = std::pair<ModelState, std::uint32_t>;

  void use_new_key();
  void next();
  void send(ModelStep step);
  void add_unknown_writes();
  void compare(const ModelStep& step, const Reply& reply);

  const ModelOptions options_;
  Client client_;
  std::string key_;
  std::uint64_t keys_used_ = 0;
  std::set<Possible> possible_;  // never empty
  std::vector<ModelStep> unknown_;
  std::uint64_t writes_ok_ = 0;
};

}  // namespace ostraka::sim::internal
