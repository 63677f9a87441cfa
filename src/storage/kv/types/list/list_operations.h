// List operations: LPUSH, LPOP, LRANGE, LMOVE and the other list commands.
//
// Errors are as in Operations. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "model/ids.h"
#include "storage/kv/state/live_keys.h"
#include "storage/kv/types/list/list.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::kv {

class ListOperations {
 public:
  explicit ListOperations(LiveKeys& keys) : keys_(keys) {}

  // Executes a read, or a write of the entry at `index`.
  [[nodiscard]] base::Status perform(const codec::Operation& operation, model::LogIndex index,
                                     codec::ResultWriter& out);

 private:
  using Operation = codec::Operation;
  using Writer = codec::ResultWriter;
  using Found = List::Found;
  using Side = List::Side;

  [[nodiscard]] base::Status range(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status at_index(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status find(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status push(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status pop(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status pop_any(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status move(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status trim(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status set(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status remove(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status insert(const Operation& operation, Writer& out);

  // Pops up to `count` items into items_, outermost first. Returns none and changes nothing if that
  // exceeds the limits of one operation.
  [[nodiscard]] base::Result<std::optional<std::uint32_t>> take(List& list, Side side,
                                                                std::uint64_t count);
  // Inserts where no position is free between the neighbours. Returns false if that exceeds the
  // limits.
  [[nodiscard]] static base::Result<bool> insert_renumbering(List& list, base::ByteView behind,
                                                             base::ByteView value);

  [[nodiscard]] const ListLimits& limits() const { return keys_.state().options.lists; }

  LiveKeys& keys_;
  model::LogIndex index_;
  std::string items_;
};

}  // namespace ostraka::kv
