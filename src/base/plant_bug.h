// Enables a planted bug (base/planted_bug.h). Only for tests, the simulator and the laboratory.
#pragma once

#include "base/planted_bug.h"

#include <utility>

namespace ostraka::base {

// Enables the bug on this thread until the end of the scope, then restores the previous bug.
class PlantBug {
 public:
  explicit PlantBug(PlantedBug bug) : before_(std::exchange(PlantedBugs::there_, bug)) {}
  ~PlantBug() { PlantedBugs::there_ = before_; }
  PlantBug(const PlantBug&) = delete;
  PlantBug& operator=(const PlantBug&) = delete;

 private:
  PlantedBug before_;
};

}  // namespace ostraka::base
