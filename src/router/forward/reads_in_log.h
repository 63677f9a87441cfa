// Reads that stand between the writes of a pipeline.
//
// Such a read sees the writes in front of it and none behind it. If each waited for the answers
// before it, and each write for the read, every pair would take a round through the log of its own.
// So the read takes a place in the log, as it does in MULTI. Its answer is then kept on every
// replica for a while: only reads do it whose answers are small, judging by what they ask for and
// by the answers that came lately. Threads: one reactor.
#pragma once

#include "router/router.h"

#include <algorithm>
#include <cstddef>

namespace ostraka::router {

class ReadsInLog {
 public:
  // Whether this one may; then begin() and, when it is over, end().
  [[nodiscard]] bool takes(const Call& call) const;
  void begin(Call& call) {
    call.in_log = true;
    ++in_flight_;
  }
  void end(Call& call, std::size_t answer_bytes) {
    call.in_log = false;
    --in_flight_;
    largest_answer_ = std::max(answer_bytes, largest_answer_ - largest_answer_ / 8);
  }

 private:
  std::size_t in_flight_ = 0;
  std::size_t largest_answer_ = std::size_t{256} << 10;  // few at first, until some have answered
};

}  // namespace ostraka::router
