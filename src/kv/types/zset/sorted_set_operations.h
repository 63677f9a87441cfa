// What operations on sorted sets do and answer, beside those that all types with members share
// (collection_operations.h).
//
// Errors are as in operations.h. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "kv/state/live_keys.h"
#include "kv/types/zset/sorted_set.h"
#include "model/ids.h"

#include <cstdint>
#include <optional>
#include <vector>

namespace ostraka::kv {

class SortedSetOperations {
 public:
  explicit SortedSetOperations(LiveKeys& keys) : keys_(keys) {}

  // Whether an operation is one of these: sorted_*, and changes by element_* of a sorted set.
  [[nodiscard]] static bool has(const codec::Operation& operation);
  [[nodiscard]] base::Status perform(const codec::Operation& operation, model::LogIndex index,
                                     codec::ResultWriter& out);

 private:
  using Operation = codec::Operation;
  using Writer = codec::ResultWriter;

  [[nodiscard]] base::Status range(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status rank(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status put(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status remove_members(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status remove_range(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status take(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status store_range(const Operation& operation, Writer& out);
  // sorted_combine.cc
  [[nodiscard]] base::Status combine(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status store_combined(const Operation& operation, Writer& out);

  // Members that the operation's range names. False, with the answer written, when they are too
  // many.
  [[nodiscard]] base::Result<bool> read(const SortedSet& set, const Operation& operation,
                                        std::vector<ScoredMember>& members, Writer& out);
  [[nodiscard]] base::Status remove(const Operation& operation, SortedSet& set,
                                    const std::vector<ScoredMember>& members);
  [[nodiscard]] base::Status replace(model::KeyspaceId keyspace, base::ByteView key,
                                     const std::vector<ScoredMember>& members);

  LiveKeys& keys_;
  model::LogIndex index_;
};

// With names, with scores, as the flags say.
void write_scored(std::uint32_t flags, const std::vector<ScoredMember>& members,
                  codec::ResultWriter& out);

}  // namespace ostraka::kv
