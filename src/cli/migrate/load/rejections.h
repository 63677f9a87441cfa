// Counts the writes that the cluster rejects during a bulk load, and prints the first few.
//
// Threads: one.
#pragma once

#include "cli/terminal/progress.h"

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>

namespace ostraka::migrate {

class Rejections {
 public:
  explicit Rejections(console::Progress& progress) : progress_(progress) {}

  void add(const std::string& what, const std::string& reason);
  // Prints each distinct warning once. A warning does not count as a rejection.
  void warn(std::string_view caveat);
  [[nodiscard]] std::uint64_t count() const { return count_; }

 private:
  console::Progress& progress_;
  std::uint64_t count_ = 0;
  std::set<std::string, std::less<>> caveats_;
};

}  // namespace ostraka::migrate
