#include "tables/cache/disk_cache.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <tuple>
#include <utility>

namespace ostraka::tables {
namespace {

// Each segment is an open file.
constexpr std::uint64_t kCacheSegments = 32;
// The cache must not take the space that the log and the engine need.
constexpr std::uint64_t kFreeBytesMin = std::uint64_t{512} << 20;
// The index needs about 150 bytes of memory per block, and a compressed block can be tiny.
constexpr std::uint64_t kCacheBytesPerBlock = 4096;
constexpr std::uint64_t kBlocksAlwaysAllowed = 4096;

}  // namespace

DiskCache::DiskCache(port::FileSystem& files, std::uint64_t bytes_max)
    : files_(files), bytes_max_(bytes_max), segment_bytes_(bytes_max / kCacheSegments) {}

bool DiskCache::contains(const BlockId& id) const {
  const std::scoped_lock lock(mutex_);
  return places_.contains(id);
}

std::uint64_t DiskCache::bytes() const {
  const std::scoped_lock lock(mutex_);
  return segments_.empty() ? 0 : appended_bytes_ - segments_.front()->begin;
}

void DiskCache::forget(const BlockId& id) {
  const std::scoped_lock lock(mutex_);
  places_.erase(id);
}

std::optional<std::string> DiskCache::read(const BlockId& id) {
  std::unique_lock lock(mutex_);
  const auto found = places_.find(id);
  if (found == places_.end()) {
    return std::nullopt;
  }
  const Place place = found->second;
  const bool is_evicted_soon = appended_bytes_ - place.segment->begin > bytes_max_ / 4 * 3;
  lock.unlock();

  std::string stored(place.bytes, '\0');
  std::unique_lock file_lock(place.segment->mutex);
  const bool is_read = place.segment->file->read_at(place.offset, stored) == stored.size();
  file_lock.unlock();
  if (!is_read) {
    forget(id);
    return std::nullopt;
  }
  if (is_evicted_soon) {
    append(id, stored);
  }
  return stored;
}

void DiskCache::write(const BlockId& id, base::ByteView stored) {
  if (stored.size() <= bytes_max_ / 2 && !contains(id)) {
    append(id, stored);
  }
}

void DiskCache::append(const BlockId& id, base::ByteView stored) {
  const std::scoped_lock append_lock(append_mutex_);
  const auto is_full = [&] {
    const std::scoped_lock lock(mutex_);
    return appended_bytes_ - segments_.front()->begin + stored.size() > bytes_max_ ||
           places_.size() >= kBlocksAlwaysAllowed + (bytes_max_ / kCacheBytesPerBlock);
  };
  while (!segments_.empty() && is_full()) {
    evict_oldest();
  }
  if ((segments_.empty() || appended_bytes_ - segments_.back()->begin >= segment_bytes_) &&
      !begin_segment()) {
    return;
  }
  const std::shared_ptr<Segment> segment = segments_.back();
  const std::uint64_t offset = appended_bytes_ - segment->begin;
  std::unique_lock file_lock(segment->mutex);
  const bool is_written = segment->file->write_at(offset, std::array{stored}).has_value();
  file_lock.unlock();
  if (!is_written) {
    evict_oldest();
    return;
  }
  const std::scoped_lock lock(mutex_);
  appended_bytes_ += stored.size();
  segment->blocks.push_back(id);
  places_[id] = {.segment = segment, .offset = offset, .bytes = stored.size()};
}

bool DiskCache::has_free_space() const {
  return files_.free_bytes().value_or(0) >= segment_bytes_ + std::min(kFreeBytesMin, bytes_max_);
}

bool DiskCache::begin_segment() {
  while (!has_free_space()) {
    if (segments_.empty()) {
      return false;
    }
    evict_oldest();
  }
  auto segment = std::make_shared<Segment>();
  segment->path = fmt::format("{}/{}", kDiskCacheFolder, next_segment_++);
  segment->begin = appended_bytes_;
  std::ignore = files_.make_directory(kDiskCacheFolder);  // the open fails too
  auto opened = files_.open(segment->path, port::OpenMode::create_new);
  if (!opened.has_value()) {
    return false;
  }
  segment->file = *std::move(opened);
  const std::scoped_lock lock(mutex_);
  segments_.push_back(std::move(segment));
  return true;
}

void DiskCache::evict_oldest() {
  const std::shared_ptr<Segment> oldest = segments_.front();
  std::unique_lock lock(mutex_);
  segments_.pop_front();
  for (const BlockId& id : oldest->blocks) {
    if (const auto place = places_.find(id);
        place != places_.end() && place->second.segment == oldest) {
      places_.erase(place);
    }
  }
  lock.unlock();
  std::ignore = files_.remove(oldest->path);  // the next start removes the whole folder
}

}  // namespace ostraka::tables
