// Sorted set operations, except those common to all types with members
// (types/collection/collection_operations.h).
//
// Errors are as in Operations. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "model/ids.h"
#include "storage/kv/state/live_keys.h"
#include "storage/kv/types/zset/sorted_set.h"

#include <cstdint>
#include <optional>
#include <vector>

namespace ostraka::kv {

class SortedSetOperations {
 public:
  explicit SortedSetOperations(LiveKeys& keys) : keys_(keys) {}

  // True for the sorted_* op codes, and for element_* writes to a sorted set.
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
  // Defined in sorted_set_combine.cc.
  [[nodiscard]] base::Status combine(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status store_combined(const Operation& operation, Writer& out);

  // Reads the members in the operation's range. Returns false and writes the failure if there are
  // too many.
  [[nodiscard]] base::Result<bool> read(const SortedSet& set, const Operation& operation,
                                        std::vector<ScoredMember>& members, Writer& out);
  [[nodiscard]] base::Status remove(const Operation& operation, SortedSet& set,
                                    const std::vector<ScoredMember>& members);
  [[nodiscard]] base::Status replace(model::KeyspaceId keyspace, base::ByteView key,
                                     const std::vector<ScoredMember>& members, Writer& out);

  LiveKeys& keys_;
  model::LogIndex index_;
};

// Writes names, scores or both, according to `flags`.
void write_scored(std::uint32_t flags, const std::vector<ScoredMember>& members,
                  codec::ResultWriter& out);

}  // namespace ostraka::kv
