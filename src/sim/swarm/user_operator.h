// The simulated operator's changes to users, and the check that the nodes agree on them in the end.
//
// Each change to a lasting user adds a key pattern of its own, so a lost update shows as a missing
// pattern. Threads: one. Ownership: the world outlives it.
#pragma once

#include "sim/world.h"

#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::sim::internal {

class UserOperator {
 public:
  explicit UserOperator(World& world) : world_(world) {}

  void change();
  // Advances the world until every node lists the same users, with every acknowledged pattern.
  // Reports a failure through World::fail().
  void await_agreement();

 private:
  [[nodiscard]] std::string disagreement();

  World& world_;
  std::uint64_t changes_ = 0;
  std::vector<std::string> acknowledged_;
};

}  // namespace ostraka::sim::internal
