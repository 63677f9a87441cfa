// What Redis calls the changes that an operation makes.
//
// Constant data; threads: any.
#pragma once

#include "codec/command/operation.h"
#include "kv/key_watcher.h"

#include <string_view>

namespace ostraka::kv {

struct EventName {
  EventKind kind = EventKind::generic;
  std::string_view name;  // empty: no event
  // When nothing is left of the key there is another event for that, behind this one.
  bool is_removal_event = false;
};

// Of the key that an operation changes; not of those that move something from one key to another.
[[nodiscard]] EventName event_name(const codec::Operation& operation);
// Of a put_value: the operation with several keys that it is a part of. Else its own.
[[nodiscard]] codec::OpCode parent_op_code(const codec::Operation& operation);

}  // namespace ostraka::kv
