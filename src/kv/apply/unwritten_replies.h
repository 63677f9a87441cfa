// Records of replies on their way to the engine. Nearly all of them are acknowledged, and with that
// forgotten, long before what was applied is handed over: those never get there. With many shards
// each entry has few commands, and the engine would have a record to insert and to remove for
// nearly each of them.
//
// Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "model/ids.h"
#include "port/engine.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace ostraka::kv {

class UnwrittenReplies {
 public:
  explicit UnwrittenReplies(model::ShardId shard) : shard_(shard) {}

  // The session's next record, by its first serial. Replies up to `floor` are forgotten.
  void add(model::SessionId session, std::uint64_t first, base::ByteView record,
           std::uint64_t floor);
  // The records that begin in [from, upto) go, from the engine, too. Only behind add(); ranges
  // follow each other.
  void remove(model::SessionId session, std::uint64_t from, std::uint64_t upto);
  // The session has ended.
  void drop(model::SessionId session);
  // All of it goes into the batch.
  void emit(port::WriteBatch& batch);
  void clear();
  [[nodiscard]] bool empty() const { return bytes_ == 0; }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  struct Record {
    std::uint64_t first = 0;
    std::size_t bytes = 0;
  };
  struct SessionReplies {
    std::vector<Record> records;
    std::string arena;  // has them one behind the other
    // The first ones, which are forgotten and have not been cut off yet.
    std::size_t dead = 0;
    std::size_t dead_bytes = 0;
    std::uint64_t removed_from = 0;  // 0: nothing
    std::uint64_t removed_upto = 0;
  };

  model::ShardId shard_;
  std::map<model::SessionId, SessionReplies> sessions_;
  std::size_t bytes_ = 0;  // of the arenas
  std::string key_;
  std::string upper_;
};

}  // namespace ostraka::kv
