// XPENDING, XCLAIM and XAUTOCLAIM: entries that were delivered but not acknowledged.
//
// Errors are as in Operations. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "storage/kv/types/stream/stream_context.h"

namespace ostraka::kv {

class StreamPendingOperations {
 public:
  using Operation = codec::Operation;
  using Writer = codec::ResultWriter;

  explicit StreamPendingOperations(StreamContext context) : context_(context) {}

  [[nodiscard]] base::Status pending(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status xclaim(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status claim_idle(const Operation& operation, Writer& out);

 private:
  using Found = Stream::Found;

  [[nodiscard]] base::Status pending_summary(StreamGroup& group, Writer& out);

  StreamContext context_;
};

}  // namespace ostraka::kv
