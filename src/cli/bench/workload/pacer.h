// The schedule of an open loop: when requests are due, and how many are dropped unsent. The caller
// passes times in nanoseconds. Threads: none.
#pragma once

#include "cli/bench/load.h"

#include <cstdint>
#include <vector>

namespace ostraka::bench::internal {

class Pacer {
 public:
  // The last stage never ends. Without stages, no request is ever due. A request that has waited
  // longer than `backlog` is dropped.
  Pacer(std::vector<RateStage> stages, std::uint64_t start, std::uint64_t backlog);

  // The due time of the next request, or UINT64_MAX if there is none.
  [[nodiscard]] std::uint64_t due() const { return due_; }
  // Records that the next request was sent.
  void take();
  // Drops the requests that have waited too long at `now`, and returns their number.
  std::uint64_t give_up(std::uint64_t now);
  // Drops all requests that are due by `now`.
  std::uint64_t give_up_all(std::uint64_t now);

 private:
  void find_due();

  std::vector<RateStage> stages_;
  std::uint64_t backlog_;
  std::size_t stage_ = 0;
  std::uint64_t stage_start_;
  std::uint64_t taken_ = 0;  // requests of the current stage
  std::uint64_t due_ = UINT64_MAX;
};

}  // namespace ostraka::bench::internal
