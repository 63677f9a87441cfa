// What the ways to carry out an operation with several keys (apart.h) have in common.
//
// Threads: one reactor.
#pragma once

#include "base/bytes.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "router/sharded/async_calls.h"
#include "txn/buffer/txn_buffer.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::txn {

// Kept by the step that is under way. It ends by one answer, or by an error of the workspace.
class CrossShardRun : public std::enable_shared_from_this<CrossShardRun> {
 public:
  using Results = std::vector<std::string>;  // by operation
  using Then = std::move_only_function<void(CrossShardRun&, const Results&)>;

  CrossShardRun(std::shared_ptr<TxnBuffer> txn_buffer, const codec::Operation& full_operation,
                router::OnAnswer done)
      : operation(full_operation), txn_buffer_(std::move(txn_buffer)), done_(std::move(done)) {}

  // In the workspace.
  void perform(const std::vector<codec::Operation>& operations, Then then);
  // In kScratchKeyspace, where nothing expires, and nothing stays.
  void compute(const std::vector<codec::Operation>& operations, Then then);
  // Writes that have been found to be possible, and then the answer.
  void write(const std::vector<codec::Operation>& writes, std::string results);
  void answer(std::string results);
  void answer_nil();
  void answer_integer(std::int64_t number);
  void refuse(codec::Failure failure);

  // All that the operation names, in its order.
  [[nodiscard]] std::vector<base::ByteView> keys() const;

  const codec::Operation operation;

 private:
  const std::shared_ptr<TxnBuffer> txn_buffer_;
  router::OnAnswer done_;
};

// Of the home shard, and always empty.
inline constexpr model::KeyspaceId kScratchKeyspace{0xffff'0005U};

// Of one operation's result; of an array without what is in it.
[[nodiscard]] codec::ResultValue first_value(base::ByteView result);
// The results in an array; none of anything else.
[[nodiscard]] std::vector<base::ByteView> results_in(base::ByteView array);
[[nodiscard]] inline bool has_failed(base::ByteView result) {
  return result.starts_with(static_cast<char>(codec::ValueKind::failure));
}

// apart_elements.cc
void move_item_cross_shard(CrossShardRun& run);
void move_member_cross_shard(CrossShardRun& run);
void pop_first_cross_shard(CrossShardRun& run);
// apart_streams.cc
void read_streams_cross_shard(CrossShardRun& run);
// apart_values.cc
void transfer_cross_shard(CrossShardRun& run);
void store_range_cross_shard(CrossShardRun& run);
void combine_cross_shard(CrossShardRun& run);

}  // namespace ostraka::txn
