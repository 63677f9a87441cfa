// Applies a script's effects. The leader runs the script; the log holds the commands that the
// script issued, and its reply.
//
// Errors are as in Operations. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "model/ids.h"

namespace ostraka::kv {

class Operations;
class ShardState;

class ScriptOperations {
 public:
  using Operation = codec::Operation;
  using Writer = codec::ResultWriter;

  ScriptOperations(const ShardState& state, Operations& operations)
      : state_(state), operations_(operations) {}

  // For the op code script_done.
  [[nodiscard]] base::Status replay(const Operation& operation, model::LogIndex index, Writer& out);
  [[nodiscard]] bool is_replaying() const { return is_replaying_; }

 private:
  const ShardState& state_;
  Operations& operations_;
  bool is_replaying_ = false;
};

}  // namespace ostraka::kv
