#include "storage/tables/format/block.h"

#include "base/hash.h"

#include <lz4.h>

#include <algorithm>
#include <bit>
#include <limits>
#include <utility>

namespace ostraka::tables {
namespace {

constexpr std::uint8_t kTableFormat = 1;
constexpr std::size_t kChecksumBytes = 8;
constexpr std::size_t kTrailerBytes = 2 + kChecksumBytes;
constexpr std::uint8_t kCompressedFlag = 0x80;
// A larger block is stored as it is. This bounds what a reader allocates for a forged length.
constexpr std::size_t kCompressedBytesMax = std::size_t{8} << 20;
// About one false positive in 2,000, each of which costs a request.
constexpr std::size_t kFilterBitsPerKey = 16;
constexpr std::size_t kFilterProbes = 8;

std::uint64_t checksum_of(const BlockId& block, base::ByteView bytes) {
  std::string place;
  base::Writer out(place);
  out.u64(block.table.shard.value());
  out.u64(block.table.sequence);
  out.u64(block.table.random);
  out.u64(block.offset);
  return base::hash64(bytes, base::hash64(place));
}

std::uint64_t probed_bit(std::uint64_t hash, std::size_t probe, std::size_t filter_bytes) {
  return (hash + (probe * (std::rotr(hash, 32) | 1U))) % (filter_bytes * 8);
}

// Replaces the bytes from `offset` on, unless that saves less than an eighth.
bool compress_tail(std::size_t offset, std::string& table) {
  const base::ByteView plain = base::ByteView(table).substr(offset);
  if (plain.size() > kCompressedBytesMax) {
    return false;
  }
  std::string packed(plain.size() - (plain.size() / 8), '\0');
  packed.resize(static_cast<std::size_t>(LZ4_compress_default(plain.data(), packed.data(),
                                                              static_cast<int>(plain.size()),
                                                              static_cast<int>(packed.size()))));
  if (packed.empty()) {
    return false;
  }
  const std::size_t plain_bytes = plain.size();
  table.resize(offset);
  base::Writer out(table);
  out.varint(plain_bytes);
  out.raw(packed);
  return true;
}

// Empty if `stored` is malformed.
std::string decompress(base::ByteView stored) {
  base::Reader in(stored);
  const std::uint64_t plain_bytes = in.varint();
  if (!in.ok() || plain_bytes > kCompressedBytesMax || in.remaining() > kCompressedBytesMax) {
    return {};
  }
  const base::ByteView packed = in.raw(in.remaining());
  std::string plain(plain_bytes, '\0');
  const int bytes = LZ4_decompress_safe(
      packed.data(), plain.data(), static_cast<int>(packed.size()), static_cast<int>(plain.size()));
  return std::cmp_equal(bytes, plain_bytes) ? plain : std::string();
}

}  // namespace

void seal_block(const BlockId& block, BlockKind kind, std::string& table) {
  const bool is_compressed = kind == BlockKind::rows && compress_tail(block.offset, table);
  base::Writer out(table);
  out.u8(kTableFormat);
  out.u8(
      static_cast<std::uint8_t>(std::to_underlying(kind) | (is_compressed ? kCompressedFlag : 0)));
  out.u64(checksum_of(block, base::ByteView(table).substr(block.offset)));
}

std::string make_bloom_filter(const std::vector<std::uint64_t>& hashes) {
  std::string filter((hashes.size() * kFilterBitsPerKey / 8) + 1, '\0');
  for (const std::uint64_t hash : hashes) {
    for (std::size_t probe = 0; probe < kFilterProbes; ++probe) {
      const std::uint64_t bit = probed_bit(hash, probe, filter.size());
      filter[bit / 8] =
          static_cast<char>(static_cast<std::uint8_t>(filter[bit / 8]) | (1U << (bit % 8)));
    }
  }
  return filter;
}

base::Result<std::shared_ptr<const Block>> Block::parse(const BlockId& id, BlockKind kind,
                                                        base::ByteView stored) {
  if (stored.size() < kTrailerBytes) {
    return base::fail(base::ErrorCode::object_damaged, "is too short");
  }
  base::Reader trailer(stored.substr(stored.size() - kTrailerBytes));
  const std::uint8_t format = trailer.u8();
  const std::uint8_t flagged_kind = trailer.u8();
  const bool is_compressed = flagged_kind == (std::to_underlying(kind) | kCompressedFlag);
  const bool is_known =
      format == kTableFormat && (is_compressed || flagged_kind == std::to_underlying(kind));
  if (base::Reader(stored.substr(stored.size() - kChecksumBytes)).u64() !=
      checksum_of(id, stored.substr(0, stored.size() - kChecksumBytes))) {
    return base::fail(base::ErrorCode::object_damaged, "has a wrong checksum");
  }
  auto block = std::make_shared<Block>();
  const base::ByteView body = stored.substr(0, stored.size() - kTrailerBytes);
  const std::string plain = is_compressed ? decompress(body) : std::string();
  base::Reader in(is_compressed ? base::ByteView(plain) : body);
  if (kind == BlockKind::index) {
    block->filter_ = in.bytes();
  }
  // Shared prefixes could otherwise expand a small block to gigabytes.
  const std::size_t bytes_max = std::min<std::size_t>(in.remaining() + (2 * kBlockBytesMax),
                                                      std::numeric_limits<std::uint32_t>::max());
  if (!is_known || !block->read_rows(in, bytes_max) ||
      (kind == BlockKind::index &&
       (block->filter_.empty() || !block->has_adjacent_blocks(id.offset)))) {
    return base::fail(base::ErrorCode::object_damaged, "has an unknown format");
  }
  return block;
}

bool Block::read_rows(base::Reader& in, std::size_t bytes_max) {
  std::string key;
  bytes_.reserve(in.remaining());
  while (in.ok() && in.remaining() > 0) {
    const std::uint64_t shared = in.varint();
    const base::ByteView suffix = in.bytes();
    const std::uint64_t length = in.varint();
    const base::ByteView value = in.raw(length == 0 ? 0 : length - 1);
    if (shared > key.size() || bytes_.size() + shared + suffix.size() + value.size() > bytes_max ||
        (!entries_.empty() && suffix <= base::ByteView(key).substr(shared))) {
      return false;
    }
    key.resize(shared);
    key.append(suffix);
    entries_.push_back({.offset = static_cast<std::uint32_t>(bytes_.size()),
                        .key_bytes = static_cast<std::uint32_t>(key.size()),
                        .value_bytes = static_cast<std::uint32_t>(value.size()),
                        .is_tombstone = length == 0});
    bytes_.append(key).append(value);
  }
  bytes_.shrink_to_fit();
  entries_.shrink_to_fit();
  return in.finished() && !entries_.empty();
}

// Read-ahead relies on this to read several blocks with one request.
bool Block::has_adjacent_blocks(std::uint64_t end) const {
  std::uint64_t next = 0;
  for (std::size_t i = 0; i < size(); ++i) {
    const BlockHandle block = handle(i);
    if (block.offset != next || block.bytes == 0 || block.bytes > end - next) {
      return false;
    }
    next += block.bytes;
  }
  return next == end;
}

Row Block::row(std::size_t i) const {
  const Entry& entry = entries_[i];
  const base::ByteView bytes = base::ByteView(bytes_).substr(entry.offset);
  return {.key = bytes.substr(0, entry.key_bytes),
          .value = bytes.substr(entry.key_bytes, entry.value_bytes),
          .is_tombstone = entry.is_tombstone};
}

std::size_t Block::lower_bound(base::ByteView key) const {
  const auto found = std::ranges::lower_bound(entries_, key, {}, [this](const Entry& entry) {
    return base::ByteView(bytes_).substr(entry.offset, entry.key_bytes);
  });
  return static_cast<std::size_t>(found - entries_.begin());
}

std::size_t Block::memory_bytes() const {
  return sizeof(Block) + bytes_.capacity() + (entries_.capacity() * sizeof(Entry)) + filter_.size();
}

BlockHandle Block::handle(std::size_t i) const {
  base::Reader in(row(i).value);
  return {.offset = in.varint(), .bytes = in.varint()};
}

std::size_t Block::block_of(base::ByteView key) const {
  const std::size_t after = lower_bound(key);
  return after == 0 || (after < size() && row(after).key == key) ? after : after - 1;
}

bool Block::may_contain(std::uint64_t key_hash) const {
  for (std::size_t probe = 0; probe < kFilterProbes; ++probe) {
    const std::uint64_t bit = probed_bit(key_hash, probe, filter_.size());
    if ((static_cast<std::uint8_t>(filter_[bit / 8]) & (1U << (bit % 8))) == 0) {
      return false;
    }
  }
  return true;
}

}  // namespace ostraka::tables
