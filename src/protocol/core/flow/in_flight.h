// The replication window: the messages that a leader has sent to one peer and that the peer has not
// acknowledged yet. The counterpart of tracker.Inflights in etcd's raft.
//
// A value type; no threads. Bounded by Settings; never shrinks.
#pragma once

#include "base/time.h"
#include "model/ids.h"
#include "protocol/core/protocol.h"
#include "protocol/core/ring.h"

#include <algorithm>
#include <cstdint>

namespace ostraka::protocol {

class InFlight {
 public:
  [[nodiscard]] bool empty() const { return messages_.empty(); }
  [[nodiscard]] bool is_full(const Settings& settings) const {
    return messages_.size() >= settings.max_in_flight_messages ||
           bytes_ >= settings.max_in_flight_bytes;
  }
  // Records a message that ends with entry `last`, which must increase from call to call.
  void add(model::LogIndex last, std::uint32_t bytes) {
    messages_.push_back({last, bytes});
    bytes_ += bytes;
  }
  // Frees the messages that end at or before `match`.
  void acknowledge(model::LogIndex match) {
    while (!messages_.empty() && messages_.front().last <= match) {
      bytes_ -= messages_.front().bytes;
      messages_.pop_front();
    }
  }
  void clear() {
    messages_.clear();
    bytes_ = 0;
  }

 private:
  struct Sent {
    model::LogIndex last;
    std::uint32_t bytes = 0;
  };

  Ring<Sent> messages_;
  std::uint64_t bytes_ = 0;
};

// The leader queries a peer that acknowledges none of its outstanding entries: first after half an
// election timeout, then with backoff (protocol/core/flow/progress.h).
[[nodiscard]] inline base::Duration initial_probe_timeout(const Settings& settings) {
  return settings.election_timeout_min / 2;
}
[[nodiscard]] inline base::Duration next_probe_timeout(base::Duration wait_timeout,
                                                       const Settings& settings) {
  return std::min(std::max(wait_timeout * 2, settings.heartbeat_interval),
                  settings.election_timeout_max);
}

}  // namespace ostraka::protocol
