// The body of a forward_request that says who waits for what: what a node tells the leader of its
// waiters, record by record. Formats: docs/formats/forward_frame.md.
//
// Threads: values. Errors of reading: malformed.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "router/blocking/waiter.h"

#include <cstdint>
#include <string>

namespace ostraka::router {

// Numbers are on the wire: never re-used.
enum class WaitKind : std::uint8_t {
  enter = 1,
  leave = 2,
  leave_all = 3,  // all waiters of the sender
};

struct WaitRecord {
  WaitKind kind = WaitKind::enter;
  std::uint64_t number = 0;  // enter, leave
  base::Duration waited;     // enter: since when
  WaitRequest wait_request;  // enter; without `since`, which is an instant of one node
};

void begin_waits(std::string& out);
void add_wait(std::string& out, const WaitRecord& record);
// The next record of a body from which the kind of request was read; false at its end.
[[nodiscard]] base::Result<bool> next_wait(base::Reader& in, WaitRecord& record);

}  // namespace ostraka::router
