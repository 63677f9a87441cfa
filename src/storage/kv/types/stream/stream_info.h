// XINFO: reports on a stream, its groups and their consumers.
//
// Errors are as in Operations. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "storage/kv/types/stream/stream_context.h"

namespace ostraka::kv {

class StreamInfo {
 public:
  using Operation = codec::Operation;
  using Writer = codec::ResultWriter;

  explicit StreamInfo(StreamContext context) : context_(context) {}

  [[nodiscard]] base::Status info(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status groups(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status consumers(const Operation& operation, Writer& out);

 private:
  using Found = Stream::Found;

  StreamContext context_;
};

}  // namespace ostraka::kv
