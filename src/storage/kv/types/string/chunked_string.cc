#include "storage/kv/types/string/chunked_string.h"

#include "base/assert.h"
#include "codec/types/long_string.h"
#include "storage/kv/types/collection/collection.h"
#include "storage/versioned/key.h"

#include <algorithm>
#include <array>

namespace ostraka::kv {
namespace {

constexpr std::size_t kChunkNumberBytes = 4;
// Up to this many chunks are read by key, which is cheaper than opening an iterator.
constexpr std::uint64_t kChunksReadByKey = 2;

std::unexpected<base::Error> bad_chunk() {
  return base::fail(base::ErrorCode::corruption, "chunk of a string");
}

base::ByteView without_trailing_zeros(base::ByteView chunk) {
  static constexpr std::array<char, kStringChunkBytes> kZeros{};
  // Comparing a hole as a whole is many times faster than a search from its end.
  return chunk == base::ByteView(kZeros.data(), chunk.size())
             ? base::ByteView()
             : chunk.substr(0, chunk.find_last_not_of('\0') + 1);
}

// Passes on the part of the chunk that is inside the range. Returns whether to continue.
bool visit_chunk(std::uint64_t chunk, base::ByteView bytes, ByteRange range,
                 const StringVisitor& visitor) {
  const std::uint64_t offset = chunk * kStringChunkBytes;
  const std::uint64_t begin = std::max(range.begin, offset);
  const std::uint64_t end = std::min(range.end, offset + bytes.size());
  return begin >= end || visitor(begin, bytes.substr(begin - offset, end - begin));
}

}  // namespace

base::Result<ChunkedString> ChunkedString::open(ShardState& state, base::ByteView stored_key,
                                                base::ByteView record) {
  OSTRAKA_ASSIGN(const CollectionHeader header, decode_collection_header(record));
  ChunkedString string(state);
  base::Reader attributes(header.attributes);
  string.size_ = attributes.varint();
  string.writes_ = attributes.varint();
  if (!attributes.finished() || string.size_ > codec::kStringBytesMax ||
      header.size > codec::kStringBytesMax / kStringChunkBytes) {
    return base::fail(base::ErrorCode::corruption, "record of a chunked string");
  }
  string.chunks_ = header.size;
  string.serial_ = header.serial;
  string.origin_position_ = header.origin_position;
  append_rows_of(string.rows_, stored_key, header);
  string.rows_.push_back(static_cast<char>(Part::items));
  return string;
}

ChunkedString ChunkedString::create(ShardState& state, const Slot& slot) {
  ChunkedString string(state);
  string.serial_ = state.next_serial();
  string.origin_position_ = base::ByteView(slot.key).substr(versioned::kKeyPrefixBytes);
  append_rows_of(string.rows_, slot.key,
                 {.attributes = {},
                  .size = 0,
                  .serial = string.serial_,
                  .origin_position = string.origin_position_});
  state.orphans.note_rows();
  state.buffer.elements.fence(string.rows_);
  string.rows_.push_back(static_cast<char>(Part::items));
  return string;
}

std::string ChunkedString::row_of(std::uint64_t chunk) const {
  std::string row = rows_;
  row.resize(rows_.size() + kChunkNumberBytes);
  versioned::put_u32_be(&row[rows_.size()], static_cast<std::uint32_t>(chunk));
  return row;
}

base::Status ChunkedString::read_chunk(std::uint64_t chunk, std::string& bytes) const {
  OSTRAKA_ASSIGN(const bool present, chunk* kStringChunkBytes < size_
                                         ? state_->buffer.elements.get(row_of(chunk), bytes)
                                         : false);
  if (!present) {
    bytes.clear();
  }
  return bytes.size() <= kStringChunkBytes ? base::Status() : bad_chunk();
}

base::Status ChunkedString::visit(ByteRange range, const StringVisitor& visitor) const {
  range.end = std::min(range.end, size_);
  if (range.begin >= range.end) {
    return {};
  }
  const std::uint64_t first = range.begin / kStringChunkBytes;
  const std::uint64_t end = (range.end - 1) / kStringChunkBytes + 1;
  if (end - first <= kChunksReadByKey) {
    std::string bytes;
    for (std::uint64_t chunk = first; chunk < end; ++chunk) {
      OSTRAKA_TRY(read_chunk(chunk, bytes));
      if (!visit_chunk(chunk, bytes, range, visitor)) {
        break;
      }
    }
    return {};
  }
  // One long string would push the rows of all collections out of the cache.
  const auto row = state_->buffer.elements.iter({.lower = row_of(first), .upper = row_of(end)},
                                                Elements::CacheFill::no);
  for (; row->valid(); row->step()) {
    if (row->key().size() != rows_.size() + kChunkNumberBytes ||
        row->value().size() > kStringChunkBytes) {
      return bad_chunk();
    }
    const std::uint64_t chunk = versioned::get_u32_be(row->key().data() + rows_.size());
    if (!visit_chunk(chunk, row->value(), range, visitor)) {
      break;
    }
  }
  return row->status();
}

base::Status ChunkedString::write(std::uint64_t offset, base::ByteView bytes) {
  while (!bytes.empty()) {
    const std::size_t at = offset % kStringChunkBytes;
    const base::ByteView part = bytes.substr(0, kStringChunkBytes - at);
    OSTRAKA_TRY(write_chunk(offset / kStringChunkBytes, at, part));
    bytes.remove_prefix(part.size());
    offset += part.size();
    grow_to(offset);
  }
  return {};
}

base::Status ChunkedString::write_chunk(std::uint64_t chunk, std::size_t at, base::ByteView bytes) {
  std::string content;
  OSTRAKA_TRY(read_chunk(chunk, content));
  const bool was_hole = content.empty();
  content.resize(std::max(content.size(), at + bytes.size()), '\0');
  if (base::ByteView(content).substr(at, bytes.size()) == bytes) {
    return {};
  }
  content.replace(at, bytes.size(), bytes);
  const std::string row = row_of(chunk);
  state_->buffer.pending.count_row(row, kStringChunkBytes);
  if (const base::ByteView kept = without_trailing_zeros(content); kept.empty()) {
    state_->buffer.elements.remove(row);
    --chunks_;
  } else {
    state_->buffer.elements.put(row, kept, was_hole);
    chunks_ += was_hole ? 1 : 0;
  }
  return {};
}

void ChunkedString::extend(std::uint64_t offset, base::ByteView bytes) {
  OSTRAKA_ASSERT(offset % kStringChunkBytes == 0 && offset >= size_, "only new chunks");
  for (std::size_t at = 0; at < bytes.size(); at += kStringChunkBytes) {
    const base::ByteView kept = without_trailing_zeros(bytes.substr(at, kStringChunkBytes));
    if (!kept.empty()) {
      state_->buffer.elements.put(row_of((offset + at) / kStringChunkBytes), kept, true);
      state_->buffer.pending.add_entry_bytes(kept.size());
      ++chunks_;
    }
  }
  size_ = offset + bytes.size();
}

void ChunkedString::grow_to(std::uint64_t size) { size_ = std::max(size_, size); }

void ChunkedString::store(Slot& slot) {
  std::string attributes;
  base::Writer out(attributes);
  out.varint(size_);
  out.varint(++writes_);
  std::string record;
  encode_collection_header({.attributes = attributes,
                            .size = chunks_,
                            .serial = serial_,
                            .origin_position = origin_position_},
                           record);
  slot.value.swap(record);  // frees the memory of a plain string
  slot.type = kChunkedStringType;
}

}  // namespace ostraka::kv
