#include "storage/tables/cache/memory_cache.h"

#include <iterator>

namespace ostraka::tables {
namespace {

// Bounds the work of one insertion while many blocks are held.
constexpr std::size_t kHeldBlocksSkippedMax = 16;

}  // namespace

std::shared_ptr<const Block> MemoryCache::find(const BlockId& id) {
  const std::scoped_lock lock(mutex_);
  const auto found = by_id_.find(id);
  if (found == by_id_.end()) {
    return nullptr;
  }
  blocks_.splice(blocks_.begin(), blocks_, found->second);
  return found->second->second;
}

std::shared_ptr<const Block> MemoryCache::insert(const BlockId& id,
                                                 std::shared_ptr<const Block> block) {
  const std::scoped_lock lock(mutex_);
  if (const auto found = by_id_.find(id); found != by_id_.end()) {
    return found->second->second;
  }
  bytes_ += block->memory_bytes();
  by_id_.emplace(id, blocks_.emplace(blocks_.begin(), id, block));
  for (std::size_t skipped = 0; bytes_ > bytes_max_ && skipped < kHeldBlocksSkippedMax;) {
    const auto oldest = std::prev(blocks_.end());
    if (oldest->second.use_count() > 1) {
      blocks_.splice(blocks_.begin(), blocks_, oldest);
      ++skipped;
    } else {
      bytes_ -= oldest->second->memory_bytes();
      by_id_.erase(oldest->first);
      blocks_.erase(oldest);
    }
  }
  return block;
}

std::size_t MemoryCache::bytes() const {
  const std::scoped_lock lock(mutex_);
  return bytes_;
}

}  // namespace ostraka::tables
