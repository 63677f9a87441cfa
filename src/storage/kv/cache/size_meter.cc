#include "storage/kv/cache/size_meter.h"

#include "storage/kv/state/cursor.h"
#include "storage/kv/state/lifetime.h"
#include "storage/kv/types/collection/collection.h"
#include "storage/versioned/key.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace ostraka::kv {
namespace {

// The bytes that one step reads. Each key, row and seek costs a fixed amount besides its size.
constexpr std::size_t kMeasureStepBytes = std::size_t{2} << 20;
constexpr std::size_t kMeasuredItemCost = 1024;
constexpr std::size_t kMeasuredSeekCost = 16 * kMeasuredItemCost;

// The prefix of the record's rows; empty if it has none.
std::string row_prefix_of(base::ByteView stored_key, std::uint8_t type, base::ByteView value) {
  std::string rows;
  if (type != 0 && is_row_encoded(value)) {
    if (const auto header = decode_collection_header(value); header.has_value()) {
      append_rows_of(rows, stored_key, *header);
    }
  }
  return rows;
}

}  // namespace

void SizeMeter::restart(bool is_empty) {
  totals_ = {};
  next_key_ = is_empty ? std::nullopt : std::optional(std::string());
  rows_.clear();
  unmeasured_.clear();
  created_.clear();
}

std::size_t SizeMeter::key_bytes(base::ByteView stored_key) const {
  return state_.meta.extent.key_at(stored_key.substr(versioned::kKeyPrefixBytes)).size();
}

std::uint64_t SizeMeter::bytes_of(base::ByteView stored_key, const LiveRecord& record) const {
  const auto rows = rows_.find(row_prefix_of(stored_key, record.type, record.value));
  return key_bytes(stored_key) + record.value.size() +
         (rows == rows_.end() ? 0 : rows->second.bytes);
}

void SizeMeter::on_record(const Slot& slot, std::optional<std::int64_t> expiry_ms) {
  if (expiry_ms.has_value()) {
    attach(row_prefix_of(slot.key, slot.type, slot.value));
  }
  if (next_key_.has_value() &&
      base::ByteView(slot.key).substr(versioned::kKeyPrefixBytes) >= *next_key_) {
    return;
  }
  if (slot.present) {
    totals_.bytes -= key_bytes(slot.key) + slot.value_bytes;
    totals_.keys -= 1;
    totals_.keys_with_ttl -= slot.expiry_ms != 0 ? 1 : 0;
  }
  if (expiry_ms.has_value()) {
    totals_.bytes += key_bytes(slot.key) + slot.value.size();
    totals_.keys += 1;
    totals_.keys_with_ttl += *expiry_ms != 0 ? 1 : 0;
  }
}

void SizeMeter::attach(const std::string& rows) {
  if (rows.empty()) {
    return;
  }
  const auto [found, is_new] = rows_.try_emplace(rows);
  if (is_new) {
    found->second.next_row = rows;
    unmeasured_.insert(rows);
  }
  if (!std::exchange(found->second.has_key, true)) {
    totals_.bytes += found->second.bytes;
  }
}

// An operation may create rows that no key gets, for example if it also removes every element.
void SizeMeter::on_rows_created(const std::string& rows) {
  if (std::exchange(created_in_, state_.meta.applied.index) != state_.meta.applied.index) {
    for (const std::string& earlier : std::exchange(created_, {})) {
      if (const auto found = rows_.find(earlier); found != rows_.end() && !found->second.has_key) {
        rows_.erase(found);
      }
    }
  }
  rows_.try_emplace(rows);
  created_.push_back(rows);
}

void SizeMeter::on_rows_released(const std::string& rows) {
  if (const auto found = rows_.find(rows); found != rows_.end()) {
    totals_.bytes -= found->second.has_key ? found->second.bytes : 0;
    rows_.erase(found);
    unmeasured_.erase(rows);
  }
}

// No prefix of rows begins with another.
void SizeMeter::on_row(base::ByteView row, std::optional<std::size_t> value_bytes, bool is_new) {
  const auto after = rows_.upper_bound(row);
  if (after == rows_.begin() || !row.starts_with(std::prev(after)->first)) {
    return;
  }
  auto& [prefix, rows] = *std::prev(after);
  if (rows.next_row.has_value() && row >= *rows.next_row) {
    return;
  }
  const base::Result<bool> existed = is_new ? false : state_.buffer.elements.get(row, old_value_);
  if (!existed.has_value()) {
    restart(/*is_empty=*/false);  // the size is not replicated, so apply need not fail
    return;
  }
  const std::size_t name_bytes = row.size() - prefix.size();
  // Wraps around if the row shrinks.
  const std::uint64_t more = (value_bytes.has_value() ? name_bytes + *value_bytes : 0) -
                             (*existed ? name_bytes + old_value_.size() : 0);
  rows.bytes += more;
  totals_.bytes += rows.has_key ? more : 0;
}

base::Status SizeMeter::measure() {
  if (unmeasured_.empty() && next_key_.has_value()) {
    OSTRAKA_TRY(measure_keys());
  }
  for (std::size_t budget = kMeasureStepBytes; budget > 0 && !unmeasured_.empty();) {
    OSTRAKA_TRY(measure_rows(budget));
  }
  return {};
}

base::Status SizeMeter::measure_keys() {
  std::string stored;
  versioned::append_prefix(stored, state_.prefix(keyspace_));
  Totals totals = totals_;
  std::vector<std::string> collections;
  Cursor cursor(state_);
  cursor.seek_forward(keyspace_, *next_key_, {}, Cursor::TombstoneRuns::shown);
  for (std::size_t cost = 0; cursor.valid() && cost < kMeasureStepBytes; cursor.advance()) {
    LiveRecord record;
    OSTRAKA_ASSIGN(const bool is_live, cursor.read(record));
    if (!is_live && lifetime_of(record).end_ms == 0) {  // a stop in a run of tombstones
      cost += 4 * kMeasuredSeekCost;
      continue;
    }
    cost += kMeasuredItemCost + cursor.position().size() + record.value.size();
    totals.bytes += cursor.user_key().size() + record.value.size();
    totals.keys += 1;
    totals.keys_with_ttl += record.expiry_ms != 0 ? 1 : 0;
    if (std::string rows = row_prefix_of(stored, record.type, record.value); !rows.empty()) {
      collections.push_back(std::move(rows));
    }
  }
  OSTRAKA_TRY(cursor.status());
  totals_ = totals;
  next_key_ = cursor.valid() ? std::optional(std::string(cursor.position())) : std::nullopt;
  for (const std::string& rows : collections) {
    attach(rows);
  }
  return {};
}

base::Status SizeMeter::measure_rows(std::size_t& budget) {
  const auto& prefix = *unmeasured_.begin();
  Rows& rows = rows_.at(prefix);
  std::uint64_t bytes = 0;
  std::size_t cost = 0;
  const auto row = state_.buffer.elements.iter({.lower = *rows.next_row, .upper = prefix + '\xff'},
                                               Elements::CacheFill::no);
  for (; row->valid() && cost < budget; row->step()) {
    bytes += row->key().size() - prefix.size() + row->value().size();
    cost += kMeasuredItemCost + row->key().size() + row->value().size();
  }
  OSTRAKA_TRY(row->status());
  budget -= std::min(budget, cost + kMeasuredSeekCost);
  rows.bytes += bytes;
  totals_.bytes += bytes;
  if (row->valid()) {
    rows.next_row = row->key();
  } else {
    rows.next_row.reset();
    unmeasured_.erase(unmeasured_.begin());
  }
  return {};
}

}  // namespace ostraka::kv
