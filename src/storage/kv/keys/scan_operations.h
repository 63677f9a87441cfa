// Operations that iterate over the keys of a keyspace: SCAN, KEYS, DBSIZE and RANDOMKEY.
//
// Errors are as in Operations. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "model/ids.h"
#include "storage/kv/apply/limits.h"
#include "storage/kv/key_count.h"
#include "storage/kv/state/cursor.h"

#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>

namespace ostraka::kv {

struct CountLimits {
  std::size_t keys = kCountKeysMax;
  std::size_t bytes = std::numeric_limits<std::size_t>::max();  // of keys and values
  base::ByteView end = {};  // exclusive position; empty: unbounded
  bool timed = true;        // also stop when the time budget is used up
};

class ScanOperations {
 public:
  using Operation = codec::Operation;
  using Writer = codec::ResultWriter;

  explicit ScanOperations(ShardState& state) : state_(state), cursor_(state) {}

  [[nodiscard]] base::Status scan(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status count(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status random_key(const Operation& operation, Writer& out);
  // Whether the read-set check check_keys holds.
  [[nodiscard]] base::Result<bool> has_keys(const Operation& check);
  // As StateMachine::count_keys().
  [[nodiscard]] base::Result<std::size_t> count_keys(model::KeyspaceId keyspace, std::string& next,
                                                     CountLimits limits, KeyCount& count);

 private:
  // Whether a scan step may end because its time is used up.
  [[nodiscard]] bool is_timed(const Operation& operation, std::size_t keys_max) const;
  [[nodiscard]] base::Status random_descent(model::KeyspaceId keyspace, std::uint64_t seed,
                                            std::string& key);
  [[nodiscard]] base::Result<bool> first_live(model::KeyspaceId keyspace, std::string& key);

  ShardState& state_;
  Cursor cursor_;
  std::string scan_items_;
};

}  // namespace ostraka::kv
