// The state transitions of a migration fence, with their side effects: starting a round of write
// marks, emptying a keyspace, and opening a filled one.
//
// Errors are as in Operations. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "storage/kv/keys/key_operations.h"
#include "storage/kv/state/shard_state.h"

namespace ostraka::kv {

class FenceOperations {
 public:
  using Operation = codec::Operation;
  using Writer = codec::ResultWriter;

  FenceOperations(ShardState& state, KeyOperations& key_operations)
      : state_(state), key_operations_(key_operations) {}

  // Rejected within a script.
  [[nodiscard]] base::Status set_fence(const Operation& operation, bool in_script, Writer& out);

 private:
  ShardState& state_;
  KeyOperations& key_operations_;
};

}  // namespace ostraka::kv
