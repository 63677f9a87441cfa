// Keeps leases safe while nodes disagree about their length, as they do during a change of the
// cluster's timeouts. Design: docs/design/0045.
//
// Invariant: a protocol sees a message's stamp only if the sender had this node's lease. A promise
// without a stamp counts for nothing, so reads then take a round of heartbeats.
// Threads: none; a value.
#pragma once

#include "base/time.h"
#include "model/timeouts.h"
#include "protocol/core/message.h"

#include <cstdint>

namespace ostraka::replica {

class LeaseStamps {
 public:
  explicit LeaseStamps(base::Duration lease) : lease_ms_(on_wire(lease)) {}

  // `now` is the protocol's time.
  void set_lease(base::Duration lease, base::Instant now) {
    lease_ms_ = on_wire(lease);
    changed_at_ = now;
  }

  // For a message that the protocol has just composed.
  void mark(protocol::Message& message) const {
    message.lease_ms = message.stamp == base::Instant() ? 0 : lease_ms_;
  }

  // For a message that the protocol is about to receive. A leader receives its own stamps back.
  void screen(protocol::Message& message, bool leads) const {
    // A clock stall before the change was waited out only for the old lease.
    const bool is_from_before = leads && message.stamp < changed_at_;
    if (message.lease_ms != lease_ms_ || is_from_before) {
      message.stamp = {};
    }
  }

 private:
  // Releases that predate the field have the default lease.
  [[nodiscard]] static std::uint32_t on_wire(base::Duration lease) {
    const auto ms = static_cast<std::uint32_t>(lease.as_milliseconds());
    return ms == model::kLeaseMsDefault ? 0 : ms;
  }

  std::uint32_t lease_ms_;
  base::Instant changed_at_;
};

}  // namespace ostraka::replica
