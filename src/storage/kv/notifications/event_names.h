// Maps operations to the event names of Redis' keyspace notifications.
//
// Constant data; threads: any.
#pragma once

#include "codec/command/operation.h"
#include "storage/kv/key_watcher.h"

#include <string_view>

namespace ostraka::kv {

struct EventName {
  EventKind kind = EventKind::generic;
  std::string_view name;  // empty: no event
  // If the operation leaves the key empty, a separate event for the key's removal follows.
  bool may_precede_removal = false;
};

// The event for the key that the operation changes. Does not cover operations that move data
// between keys.
[[nodiscard]] EventName event_name(const codec::Operation& operation);
// For put_value, the multi-key operation that it is part of; otherwise the operation's own code.
[[nodiscard]] codec::OpCode parent_op_code(const codec::Operation& operation);

}  // namespace ostraka::kv
