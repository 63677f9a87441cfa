#include "storage/tables/write/run_writer.h"

#include "base/assert.h"
#include "base/planted_bug.h"

#include <algorithm>
#include <tuple>

namespace ostraka::tables {
namespace {

// Keys may be a megabyte long, and every replica keeps the manifest in memory.
constexpr std::size_t kBoundBytesMax = 128;

// A short key after `key`. The first byte is a family, and so is never 0xff.
std::string short_successor(base::ByteView key) {
  if (key.size() < kBoundBytesMax) {
    return std::string(key) + '\0';
  }
  std::string successor(key.substr(0, key.find_last_not_of('\xff', kBoundBytesMax - 1) + 1));
  successor.back() = static_cast<char>(static_cast<std::uint8_t>(successor.back()) + 1U);
  return successor;
}

}  // namespace

base::Status RunWriter::add(const Row& row) {
  const bool is_full = builder_.has_value() && builder_->bytes() >= tables_->options().table_bytes;
  if (is_ref_open_ && (is_full || !ranges_[range_].holds(row.key))) {
    end_ref(shortest_separator(last_key_, row.key));
  }
  if (is_full) {
    OSTRAKA_TRY(upload());
  }
  if (!builder_.has_value()) {
    builder_.emplace(next_table_, tables_->options().block_bytes);
  }
  if (!is_ref_open_) {
    begin_ref(row.key);
  }
  const std::size_t bytes_before = builder_->bytes();
  builder_->add(row);
  TableRef& ref = run_.back();
  ref.bytes += builder_->bytes() - bytes_before;
  ++ref.rows;
  ref.tombstones += row.is_tombstone ? 1 : 0;
  last_key_ = row.key;
  return {};
}

void RunWriter::begin_ref(base::ByteView key) {
  while (range_ < ranges_.size() && key >= ranges_[range_].upper) {
    ++range_;
  }
  OSTRAKA_ASSERT(range_ < ranges_.size() && ranges_[range_].holds(key), "the shard owns the row");
  std::string lower(std::max<base::ByteView>(
      {key.substr(0, kBoundBytesMax), ranges_[range_].lower,
       run_.empty() ? base::ByteView() : base::ByteView(run_.back().keys.upper)}));
  run_.push_back({.table = next_table_, .keys = {.lower = std::move(lower)}});
  is_ref_open_ = true;
}

void RunWriter::end_ref(base::ByteView end) {
  run_.back().keys.upper =
      std::min<base::ByteView>({end, short_successor(last_key_), ranges_[range_].upper});
  is_ref_open_ = false;
}

base::Status RunWriter::upload() {
  BuiltTable table = builder_->finish();
  builder_.reset();
  for (auto ref = run_.rbegin(); ref != run_.rend() && ref->table == table.id; ++ref) {
    ref->index = table.blocks.back();
  }
  ++next_table_.random;
  uploaded_bytes_ += table.bytes.size();
  if (planted(base::PlantedBug::tables_commit_before_upload)) {
    postponed_.push_back(std::move(table));
    return {};
  }
  return tables_->upload(location_, table);
}

void RunWriter::upload_postponed() {
  for (const BuiltTable& table : std::exchange(postponed_, {})) {
    std::ignore = tables_->upload(location_, table);
  }
}

base::Result<Run> RunWriter::finish(base::ByteView end) {
  if (is_ref_open_) {
    end_ref(end);
    OSTRAKA_TRY(upload());
  }
  return std::move(run_);
}

}  // namespace ostraka::tables
