#include "storage/tables/cache/disk_cache.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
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
// A block's ID and length precede it. The block's checksum covers both.
constexpr std::size_t kCacheHeaderBytes = 5 * sizeof(std::uint64_t);

// The suffix is the version of the format.
std::string segment_path(std::uint64_t number) {
  return fmt::format("{}/{:020}.v1", kDiskCacheFolder, number);
}

std::string cache_header(const BlockId& id, std::uint64_t bytes) {
  std::string header;
  for (const std::uint64_t field :
       {id.table.shard.value(), id.table.sequence, id.table.random, id.offset, bytes}) {
    base::Writer(header).u64(field);
  }
  return header;
}

}  // namespace

DiskCache::DiskCache(port::FileSystem& files, std::uint64_t bytes_max)
    : files_(files), bytes_max_(bytes_max), segment_bytes_(bytes_max / kCacheSegments) {}

base::Status DiskCache::open() {
  OSTRAKA_ASSIGN(const bool exists, files_.exists(kDiskCacheFolder));
  if (!exists) {
    return {};
  }
  OSTRAKA_ASSIGN(const std::vector<std::string> names, files_.list(kDiskCacheFolder));
  for (const std::string& name : names) {
    const auto segment = std::make_shared<Segment>();
    segment->path = fmt::format("{}/{}", kDiskCacheFolder, name);
    std::uint64_t number = 0;
    std::from_chars(name.data(), name.data() + name.size(), number);
    auto opened = files_.open(segment->path, port::OpenMode::read_only);
    if (segment->path != segment_path(number) || !opened.has_value() || (*opened)->has_old_key()) {
      OSTRAKA_TRY(files_.remove_tree(segment->path));
      continue;
    }
    segment->file = *std::move(opened);
    segment->is_old = true;
    segment->begin = appended_bytes_;
    segment->unindexed_bytes = segment->file->size().value_or(0);
    appended_bytes_ += segment->unindexed_bytes;
    next_segment_ = number + 1;
    segments_.push_back(segment);
    // Each start leaves a short segment.
    while (bytes() > bytes_max_ || segments_.size() > 2 * kCacheSegments) {
      evict_oldest();
    }
  }
  while (!segments_.empty() && !has_free_space()) {
    evict_oldest();
  }
  return {};
}

// The newest copy of a block is evicted last, so it is indexed first.
std::size_t DiskCache::index_old_segments() {
  std::size_t count = 0;
  std::unique_lock lock(mutex_);
  for (const std::shared_ptr<Segment>& segment :
       std::vector(segments_.rbegin(), segments_.rend())) {
    const std::uint64_t bytes = std::exchange(segment->unindexed_bytes, 0);
    lock.unlock();
    count += index(segment, bytes);
    lock.lock();
  }
  return count;
}

// Stops at a torn tail.
std::size_t DiskCache::index(const std::shared_ptr<Segment>& segment, std::uint64_t bytes) {
  std::size_t count = 0;
  std::string header(kCacheHeaderBytes, '\0');
  for (std::uint64_t offset = 0; offset + header.size() < bytes;) {
    if (const std::scoped_lock file_lock(segment->mutex);
        segment->file->read_at(offset, header) != header.size()) {
      break;
    }
    offset += header.size();
    base::Reader in(header);
    const BlockId id{
        .table = {.shard = model::ShardId(in.u64()), .sequence = in.u64(), .random = in.u64()},
        .offset = in.u64()};
    const std::uint64_t length = in.u64();
    const std::scoped_lock lock(mutex_);
    const bool is_evicted = segments_.empty() || segment->begin < segments_.front()->begin;
    if (length == 0 || length > bytes - offset || is_evicted || is_index_full()) {
      break;
    }
    if (places_.try_emplace(id, segment, offset, length).second) {
      segment->blocks.push_back(id);
      ++count;
    }
    offset += length;
  }
  return count;
}

bool DiskCache::is_index_full() const {
  return places_.size() >= kBlocksAlwaysAllowed + (bytes_max_ / kCacheBytesPerBlock);
}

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
  const std::string header = cache_header(id, stored.size());
  const std::size_t bytes = header.size() + stored.size();
  const auto is_full = [&] {
    const std::scoped_lock lock(mutex_);
    return appended_bytes_ - segments_.front()->begin + bytes > bytes_max_ || is_index_full();
  };
  while (!segments_.empty() && is_full()) {
    evict_oldest();
  }
  if ((segments_.empty() || segments_.back()->is_old ||
       appended_bytes_ - segments_.back()->begin >= segment_bytes_) &&
      !begin_segment()) {
    return;
  }
  const std::shared_ptr<Segment> segment = segments_.back();
  const std::uint64_t offset = appended_bytes_ - segment->begin;
  std::unique_lock file_lock(segment->mutex);
  const bool is_written =
      segment->file->write_at(offset, std::array{base::ByteView(header), stored}).has_value();
  file_lock.unlock();
  if (!is_written) {
    evict_oldest();
    return;
  }
  const std::scoped_lock lock(mutex_);
  appended_bytes_ += bytes;
  segment->blocks.push_back(id);
  places_[id] = {.segment = segment, .offset = offset + header.size(), .bytes = stored.size()};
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
  segment->path = segment_path(next_segment_++);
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
  std::ignore = files_.remove(oldest->path);  // the next start finds it again
}

}  // namespace ostraka::tables
