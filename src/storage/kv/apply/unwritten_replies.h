// Buffers reply records until the next engine write. Most replies are acknowledged long before that
// write, so they never reach the engine. With many shards, each entry has few commands, and the
// engine would otherwise insert and delete a record for almost every command.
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

  // Adds the session's next record, which starts at serial `first`. Replies up to `floor` are
  // forgotten.
  void add(model::SessionId session, std::uint64_t first, base::ByteView record,
           std::uint64_t floor);
  // Deletes the records that start in [from, upto), also from the engine. Call only after add();
  // successive ranges must be adjacent.
  void remove(model::SessionId session, std::uint64_t from, std::uint64_t upto);
  // The session has ended.
  void drop(model::SessionId session);
  // Moves all buffered changes into the batch.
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
    std::string arena;  // the records, concatenated
    // The leading records that are forgotten but not yet erased.
    std::size_t dead = 0;
    std::size_t dead_bytes = 0;
    std::uint64_t removed_from = 0;  // 0: no removal
    std::uint64_t removed_upto = 0;
  };

  model::ShardId shard_;
  std::map<model::SessionId, SessionReplies> sessions_;
  std::size_t bytes_ = 0;  // total size of the arenas
  std::string key_;
  std::string upper_;
};

}  // namespace ostraka::kv
