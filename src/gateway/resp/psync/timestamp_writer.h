// Writes the changes of each timestamp as one transaction for a Redis replica.
//
// FLUSHDB in a sharded keyspace yields one change per shard, possibly with other changes between
// them, and Redis cannot delete a range of keys. From the first such change on, the timestamp is
// therefore held back. If its flushes cover all keys, it becomes FLUSHDB and the changes that no
// later flush has undone.
//
// It does no I/O. Threads: one at a time.
#pragma once

#include "base/result.h"
#include "codec/changes/change.h"
#include "gateway/resp/psync/change_translator.h"
#include "model/shard.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace ostraka::gateway::resp {

struct TimestampLimits {
  // The replica holds a transaction in memory, so a larger timestamp becomes several transactions.
  std::size_t transaction_bytes = std::size_t{64} << 20;
  std::size_t held_bytes = std::size_t{16} << 20;  // of the changes after a shard's flush
  bool has_field_ttls = true;                      // of the replica
};

class TimestampWriter {
 public:
  // `marker` and `out` are as in ChangeTranslator. The caller may empty `out` between calls.
  TimestampWriter(std::string marker, std::string& out, TimestampLimits limits = {});

  // `database` is the replica's number. After an error of add() or end_timestamp(), the replica
  // needs a new copy: malformed, too_large, unsupported (only some keys were flushed, or
  // the replica has no field TTLs).
  [[nodiscard]] base::Status add(std::uint32_t database, const codec::Change& change);
  void add_swap(std::uint32_t database, std::uint32_t other);
  [[nodiscard]] base::Status end_timestamp();

  [[nodiscard]] bool is_within_timestamp() const { return is_open_; }
  [[nodiscard]] std::size_t held_bytes() const { return held_.size(); }

 private:
  void begin_transaction();
  void end_transaction();
  [[nodiscard]] base::Status translate(const codec::Change& change);
  void note_flush(const codec::Change& flush);
  // How many changes were held when the key was last flushed.
  [[nodiscard]] std::size_t flushed_at(base::ByteView key) const;
  [[nodiscard]] base::Status write_held();

  std::string& out_;
  const TimestampLimits limits_;
  ChangeTranslator translator_;
  bool is_open_ = false;
  std::size_t transaction_bytes_ = 0;
  std::optional<std::uint32_t> selected_;

  // For the range from each position on: flushed_at(), or nothing if it was not flushed. Empty
  // unless changes are held.
  std::map<std::string, std::optional<std::size_t>> flushes_;
  model::Partition partition_ = model::Partition::unsharded;
  std::string held_;
  std::size_t held_count_ = 0;
};

}  // namespace ostraka::gateway::resp
