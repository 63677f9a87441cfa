// State and helpers shared by the implementations of multi-key operations (cross_shard.h).
//
// Threads: one reactor.
#pragma once

#include "base/bytes.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "routing/router/sharded/async_calls.h"
#include "routing/txn/buffer/txn_buffer.h"
#include "storage/kv/value_combination.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::txn {

// Kept alive by the step in flight. Ends with one answer, or with an error of the write buffer.
class CrossShardRun : public std::enable_shared_from_this<CrossShardRun> {
 public:
  using Results = std::vector<std::string>;  // one per operation
  using Then = std::move_only_function<void(CrossShardRun&, const Results&)>;

  CrossShardRun(std::shared_ptr<TxnBuffer> txn_buffer, const codec::Operation& full_operation,
                router::OnAnswer done)
      : operation(full_operation), txn_buffer_(std::move(txn_buffer)), done_(std::move(done)) {}

  // Runs the operations in the write buffer.
  void perform(const std::vector<codec::Operation>& operations, Then then);
  // Evaluates the operations in kScratchKeyspace, where nothing expires and nothing is stored.
  void compute(const std::vector<codec::Operation>& operations, Then then);
  // Evaluates a union, intersection or difference; see kv::combine_fetched(). `fetch` supplies the
  // sources, of about `bytes` in all. It may run on another thread, so it owns what it reads.
  using Fetch = std::move_only_function<kv::FetchedValues()>;
  void combine(const codec::Operation& whole, std::size_t bytes, Fetch fetch, Then then);
  // Buffers writes that earlier reads have shown to be valid, then answers with `results`.
  void write(const std::vector<codec::Operation>& writes, std::string results);
  void answer(std::string results);
  void answer_nil();
  void answer_integer(std::int64_t number);
  void refuse(codec::Failure failure);

  // All keys that the operation names, in order.
  [[nodiscard]] std::vector<base::ByteView> keys() const;

  const codec::Operation operation;

 private:
  const std::shared_ptr<TxnBuffer> txn_buffer_;
  router::OnAnswer done_;
};

// Limit for all sources of one operation together, because they travel in one command.
inline constexpr std::size_t kSourceBytesMax = std::size_t{96} << 20;
// Limit for all sources of a union, intersection or difference. The reactor of a shard serializes a
// source, or stores the result, at once.
inline constexpr std::int64_t kCombinedElementsMax = 200'000;

// An always empty keyspace in the meta shard.
inline constexpr model::KeyspaceId kScratchKeyspace{0xffff'0005U};

// The first value of an operation's result. For an array, only its header.
[[nodiscard]] codec::ResultValue first_value(base::ByteView result);
// The elements of an array result. Empty for any other result.
[[nodiscard]] std::vector<base::ByteView> results_in(base::ByteView array);
[[nodiscard]] inline bool has_failed(base::ByteView result) {
  return result.starts_with(static_cast<char>(codec::ValueKind::failure));
}

// cross_shard_elements.cc
void move_item_cross_shard(CrossShardRun& run);
void move_member_cross_shard(CrossShardRun& run);
void pop_first_cross_shard(CrossShardRun& run);
// cross_shard_streams.cc
void read_streams_cross_shard(CrossShardRun& run);
// cross_shard_values.cc
void transfer_cross_shard(CrossShardRun& run);
void store_range_cross_shard(CrossShardRun& run);
void combine_whole_values(CrossShardRun& run);
// Answers with the last of the results, or stores it. For a store, the client's result precedes it.
void store_computed(CrossShardRun& run, const CrossShardRun::Results& computed);
// cross_shard_probes.cc
void combine_cross_shard(CrossShardRun& run);

}  // namespace ostraka::txn
