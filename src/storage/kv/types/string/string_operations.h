// Operations on strings: GET, SET, INCR, APPEND and their variants.
//
// A write takes the version of its log entry as `index`.
// Errors are as in Operations. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "model/ids.h"
#include "storage/kv/state/live_keys.h"

namespace ostraka::kv {

class StringOperations {
 public:
  using Operation = codec::Operation;
  using Writer = codec::ResultWriter;

  explicit StringOperations(LiveKeys& keys) : state_(keys.state()), keys_(keys) {}

  // For the op codes get and string_length.
  [[nodiscard]] base::Status look_up(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status get_range(const Operation& operation, Writer& out);

  [[nodiscard]] base::Status set(const Operation& operation, model::LogIndex index, Writer& out);
  [[nodiscard]] base::Status increment(const Operation& operation, model::LogIndex index,
                                       Writer& out);
  [[nodiscard]] base::Status append(const Operation& operation, model::LogIndex index, Writer& out);
  [[nodiscard]] base::Status set_range(const Operation& operation, model::LogIndex index,
                                       Writer& out);
  [[nodiscard]] base::Status get_remove(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status get_expire(const Operation& operation, model::LogIndex index,
                                        Writer& out);

 private:
  // For a live key that is not a plain string.
  [[nodiscard]] base::Status look_up_other_form(const Operation& operation, const LiveRecord& live,
                                                Writer& out);
  [[nodiscard]] base::Status set_conditional(const Operation& operation, model::LogIndex index,
                                             Writer& out);

  ShardState& state_;
  LiveKeys& keys_;
};

}  // namespace ostraka::kv
