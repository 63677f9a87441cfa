// XADD, XTRIM, XDEL, XSETID and XRANGE: the entries of a stream.
//
// Errors are as in Operations. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "storage/kv/types/stream/stream_context.h"

namespace ostraka::kv {

class StreamEntryOperations {
 public:
  using Operation = codec::Operation;
  using Writer = codec::ResultWriter;

  explicit StreamEntryOperations(StreamContext context) : context_(context) {}

  [[nodiscard]] base::Status add(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status trim(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status remove(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status set_id(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status range(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status refuse(const Operation& operation, Writer& out);

 private:
  using Found = Stream::Found;

  StreamContext context_;
};

}  // namespace ostraka::kv
