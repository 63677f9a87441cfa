// HyperLogLog operations: hll_add, hll_merge and hll_histogram. The gateway computes the estimate
// from the histogram, because it needs more than the deterministic arithmetic allowed in apply.
//
// Errors are as in Operations. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "model/ids.h"
#include "storage/kv/state/live_keys.h"
#include "storage/kv/types/hyperloglog/hyperloglog.h"

namespace ostraka::kv {

class HyperLogLogOperations {
 public:
  explicit HyperLogLogOperations(LiveKeys& keys) : keys_(keys) {}

  [[nodiscard]] static bool has(codec::OpCode code);
  // Executes a read, or a write of the entry at `index`.
  [[nodiscard]] base::Status perform(const codec::Operation& operation, model::LogIndex index,
                                     codec::ResultWriter& out);

 private:
  using Operation = codec::Operation;
  using Writer = codec::ResultWriter;

  [[nodiscard]] base::Status rank_histogram(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status raise(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status merge(const Operation& operation, Writer& out);
  // Computes the maximum of each register over the operation's keys. Returns false after writing a
  // failure.
  [[nodiscard]] base::Result<bool> unite(const Operation& operation, HllRegisters& ranks,
                                         bool& dense, Writer& out);

  LiveKeys& keys_;
  model::LogIndex index_;
};

}  // namespace ostraka::kv
