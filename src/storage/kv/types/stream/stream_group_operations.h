// XGROUP and XACK: consumer groups, their consumers, and acknowledgements.
//
// Errors are as in Operations. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "storage/kv/types/stream/stream_context.h"

namespace ostraka::kv {

class StreamGroupOperations {
 public:
  using Operation = codec::Operation;
  using Writer = codec::ResultWriter;

  explicit StreamGroupOperations(StreamContext context) : context_(context) {}

  [[nodiscard]] base::Status create_group(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status set_group(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status remove_group(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status create_consumer(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status remove_consumer(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status acknowledge(const Operation& operation, Writer& out);

 private:
  using Found = Stream::Found;

  StreamContext context_;
};

}  // namespace ostraka::kv
