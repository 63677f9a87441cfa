// Reads between the writes of a pipeline.
//
// Such a read must see the writes before it and none after it. If each read waited for the earlier
// writes and each write for the read, every pair would need its own replication round. So the read
// goes through the log, as it does in MULTI. Every replica then stores its result for a while, so
// this applies only to reads whose results are expected to be small, judging by the operation and
// by recent results. Threads: one reactor.
#pragma once

#include "routing/router/router.h"

#include <algorithm>
#include <cstddef>

namespace ostraka::router {

class ReadsInLog {
 public:
  // Whether the read may go through the log. If so, call begin(), and end() when it completes.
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
  // Large at first, so few reads are admitted until result sizes are known.
  std::size_t largest_answer_ = std::size_t{256} << 10;
};

}  // namespace ostraka::router
