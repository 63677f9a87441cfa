// The body of a forward_request with which a node reports its waiters to the leader, as a sequence
// of records. Format: docs/formats/forward_frame.md.
//
// Threads: value types. Decoding errors: malformed.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "routing/router/blocking/waiter.h"

#include <cstdint>
#include <string>

namespace ostraka::router {

// The numbers are part of the wire format and are never reused.
enum class WaitKind : std::uint8_t {
  enter = 1,
  leave = 2,
  leave_all = 3,  // all waiters of the sender
};

struct WaitRecord {
  WaitKind kind = WaitKind::enter;
  std::uint64_t number = 0;  // enter, leave
  base::Duration waited;     // enter: how long it has waited
  WaitRequest wait_request;  // enter; without `since`, which is local to a node
};

void begin_waits(std::string& out);
void add_wait(std::string& out, const WaitRecord& record);
// Reads the next record, after the request kind has been consumed. Returns false at the end.
[[nodiscard]] base::Result<bool> next_wait(base::Reader& in, WaitRecord& record);

}  // namespace ostraka::router
