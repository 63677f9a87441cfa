// What operations on HyperLogLogs do and answer (codec/command/operation.h, hll_histogram,
// hll_add and hll_merge). Estimates are made of the ranks by gateways: they need more
// than sums of fractions.
//
// Errors are as in operations.h. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "kv/state/live_keys.h"
#include "kv/types/hyperloglog/hyperloglog.h"
#include "model/ids.h"

namespace ostraka::kv {

class HyperLogLogOperations {
 public:
  explicit HyperLogLogOperations(LiveKeys& keys) : keys_(keys) {}

  [[nodiscard]] static bool has(codec::OpCode code);
  // In the entry at `index`, or a read.
  [[nodiscard]] base::Status perform(const codec::Operation& operation, model::LogIndex index,
                                     codec::ResultWriter& out);

 private:
  using Operation = codec::Operation;
  using Writer = codec::ResultWriter;

  [[nodiscard]] base::Status rank_histogram(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status raise(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status merge(const Operation& operation, Writer& out);
  // The highest ranks of all keys of the operation. False: the answer is written.
  [[nodiscard]] base::Result<bool> unite(const Operation& operation, HllRegisters& ranks,
                                         bool& dense, Writer& out);

  LiveKeys& keys_;
  model::LogIndex index_;
};

}  // namespace ostraka::kv
