// Parsed blocks in memory. The least recently used block is evicted first.
//
// A block that someone still holds is not evicted, so a reader that keeps its fetches finds their
// blocks again however small the cache is. Threads: any.
#pragma once

#include "storage/tables/format/block.h"

#include <cstddef>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <utility>

namespace ostraka::tables {

class MemoryCache {
 public:
  explicit MemoryCache(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  // Null if the block is not cached.
  [[nodiscard]] std::shared_ptr<const Block> find(const BlockId& id);
  // Returns the cached block, which may be an earlier copy.
  std::shared_ptr<const Block> insert(const BlockId& id, std::shared_ptr<const Block> block);
  [[nodiscard]] std::size_t bytes() const;

 private:
  using Blocks = std::list<std::pair<BlockId, std::shared_ptr<const Block>>>;

  const std::size_t bytes_max_;
  mutable std::mutex mutex_;
  Blocks blocks_;  // the most recently used is first
  std::map<BlockId, Blocks::iterator> by_id_;
  std::size_t bytes_ = 0;
};

}  // namespace ostraka::tables
