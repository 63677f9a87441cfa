#include "storage/kv/types/bitmap/combine_chunks.h"

#include "codec/types/bitmap.h"
#include "codec/types/collection.h"
#include "codec/types/long_string.h"
#include "storage/kv/apply/limits.h"
#include "storage/kv/apply/operation_flags.h"
#include "storage/kv/apply/row_limit.h"
#include "storage/kv/change_log/recorder.h"
#include "storage/kv/change_log/whole_value.h"
#include "storage/kv/types/bitmap/bit_tally.h"
#include "storage/kv/types/bitmap/bitmap.h"
#include "storage/kv/types/string/stored_string.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::kv {
namespace {

constexpr std::size_t kCombinedChunksMax = codec::kWholeStringBytesMax / kStringChunkBytes;

// The result so far. The functions that return false have exceeded kCombinedChunksMax.
class CombinedChunks {
 public:
  explicit CombinedChunks(std::uint32_t flags) : flags_(flags) {}

  [[nodiscard]] base::Result<bool> add(const StoredString& source) {
    const bool is_and = (flags_ & (codec::kBitsOr | codec::kBitsXor)) == 0;
    const bool is_first = !std::exchange(has_source_, true);
    const bool intersects = !is_first && is_and;
    Chunks before;
    if (intersects) {
      before.swap(chunks_);
    }
    size_ = std::max(size_, source.size());
    OSTRAKA_TRY(source.visit({0, source.size()}, [&](std::uint64_t offset, base::ByteView bytes) {
      // A plain source comes in one piece.
      for (std::size_t at = 0; at < bytes.size() && fits(); at += kStringChunkBytes) {
        const base::ByteView chunk = bytes.substr(at, kStringChunkBytes);
        if (BitTally::handles(flags_)) {
          tallies_[offset + at].add(flags_, chunk, is_first);
        } else if (!intersects) {
          join_bits(is_and ? codec::kBitsOr : flags_, chunks_[offset + at], chunk);
        } else if (auto kept = before.extract(offset + at); !kept.empty()) {
          join_bits(flags_, kept.mapped(), chunk);
          chunks_.insert(std::move(kept));
        }
      }
      return fits();
    }));
    return fits();
  }

  // Call after the last source.
  void finish_tallies() {
    for (auto& [offset, tally] : tallies_) {
      chunks_[offset] = tally.take_result(flags_);
    }
    tallies_.clear();
  }

  [[nodiscard]] bool invert() {
    if (size_ > codec::kWholeStringBytesMax) {
      return false;
    }
    for (std::uint64_t offset = 0; offset < size_; offset += kStringChunkBytes) {
      std::string& chunk = chunks_[offset];
      chunk.resize(std::min<std::uint64_t>(kStringChunkBytes, size_ - offset), '\0');
      invert_bits(chunk);
    }
    return true;
  }

  void write_to(ChunkedString& string) const {
    for (const auto& [offset, chunk] : chunks_) {
      string.extend(offset, chunk);
    }
    string.grow_to(size_);
  }

  [[nodiscard]] std::uint64_t stored_bytes() const { return chunks_.size() * kStringChunkBytes; }

 private:
  using Chunks = std::map<std::uint64_t, std::string>;  // by offset

  [[nodiscard]] bool fits() const { return chunks_.size() + tallies_.size() <= kCombinedChunksMax; }

  const std::uint32_t flags_;
  bool has_source_ = false;
  std::uint64_t size_ = 0;
  Chunks chunks_;
  std::map<std::uint64_t, BitTally> tallies_;  // by offset
};

// Returns the failure that stops the operation, if any.
base::Result<std::optional<codec::Failure>> combine_sources(LiveKeys& keys,
                                                            const codec::Operation& operation,
                                                            CombinedChunks& combined) {
  std::uint64_t looked_at = 0;
  codec::ListReader sources(operation.value);
  for (base::ByteView key; sources.next(key);) {
    OSTRAKA_ASSIGN(const FoundString source, find_string(keys, operation.keyspace, key));
    if (source.has_other_type) {
      return codec::Failure::wrong_type;
    }
    looked_at += source.string.stored_bytes();
    if (looked_at > kEntryBytesMax) {
      return codec::Failure::too_long;
    }
    OSTRAKA_ASSIGN(const bool fits, combined.add(source.string));
    if (!fits) {
      return codec::Failure::string_too_large;
    }
  }
  combined.finish_tallies();
  if (has_flag(operation, codec::kBitsNot) && !combined.invert()) {
    return codec::Failure::string_too_large;
  }
  return may_write(keys.state(), combined.stored_bytes()) ? std::nullopt
                                                          : std::optional(codec::Failure::too_long);
}

}  // namespace

base::Status combine_chunks(LiveKeys& keys, const codec::Operation& operation,
                            model::LogIndex index, codec::ResultWriter& out) {
  CombinedChunks combined(operation.flags);
  OSTRAKA_ASSIGN(const auto failure, combine_sources(keys, operation, combined));
  if (failure.has_value()) {
    out.failure(*failure);
    return {};
  }
  if (!rows_fit(keys.state(), operation.key.size(), combined.stored_bytes() / kStringChunkBytes)) {
    refuse_rows(out);
    return {};
  }
  OSTRAKA_ASSIGN(Slot* const slot, keys.edit(operation.keyspace, operation.key));
  KeyRecorder(keys.state(), *slot).remove();
  keys.release(*slot);
  ChunkedString string = ChunkedString::create(keys.state(), *slot);
  combined.write_to(string);
  string.store(*slot);
  keys.written(*slot, index, 0);
  out.integer(static_cast<std::int64_t>(string.size()));
  return record_whole_value(keys, operation.keyspace, *slot);
}

}  // namespace ostraka::kv
