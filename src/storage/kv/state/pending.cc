#include "storage/kv/state/pending.h"

#include "base/assert.h"

#include <algorithm>
#include <ranges>
#include <utility>

namespace ostraka::kv {
namespace {

constexpr std::size_t kTableSizeMin = 256;
// Capacity retained between batches.
constexpr std::size_t kSlotsKept = 4096;
constexpr std::size_t kBytesKept = std::size_t{8} << 20;

}  // namespace

void Slot::reset() {
  key.clear();
  value.clear();
  expiry_ms = 0;
  end_ms = 0;
  version = 0;
  type = 0;
  present = false;
  dirty = false;
  emitted = false;
  is_cold = false;
  stored_known = false;
  stored_present = false;
  stored_due_ms = 0;
  hash = 0;
  counted_bytes = 0;
  entry = 0;
  entry_bytes = 0;
}

Slot* Pending::find(base::ByteView stored_key, std::uint64_t hash) {
  return const_cast<Slot*>(std::as_const(*this).find(stored_key, hash));
}

const Slot* Pending::find(base::ByteView stored_key, std::uint64_t hash) const {
  if (size_ == 0) {
    return nullptr;
  }
  const std::size_t mask = table_.size() - 1;
  for (std::size_t at = hash & mask; table_[at] != 0; at = (at + 1) & mask) {
    const Slot& slot = *slots_[table_[at] - 1];
    if (slot.hash == hash && slot.key == stored_key) {
      return &slot;
    }
  }
  return nullptr;
}

Slot& Pending::add(base::ByteView stored_key, std::uint64_t hash) {
  if ((size_ + 1) * 2 > table_.size()) {
    grow();
  }
  if (size_ == slots_.size()) {
    slots_.push_back(std::make_unique<Slot>());
  }
  Slot& slot = *slots_[size_];
  slot.reset();
  slot.key.assign(stored_key);
  slot.hash = hash;
  slot.counted_bytes = stored_key.size() + sizeof(Slot);
  bytes_ += slot.counted_bytes;
  insert(static_cast<std::uint32_t>(size_));
  ++size_;
  return slot;
}

Slot& Pending::add_over_in_flight(const Slot& leaving) {
  Slot& slot = add(leaving.key, leaving.hash);
  slot.value = leaving.value;
  slot.value_bytes = leaving.value.size();
  slot.expiry_ms = leaving.expiry_ms;
  slot.end_ms = leaving.end_ms;
  slot.version = leaving.version;
  slot.type = leaving.type;
  slot.present = leaving.present;
  slot.stored_known = leaving.stored_known;
  slot.stored_present = leaving.stored_present;
  slot.stored_due_ms = leaving.stored_due_ms;
  return slot;
}

void Pending::note_change(Slot& slot) {
  const std::size_t now = slot.key.size() + sizeof(Slot) + slot.value.size();
  bytes_ += now - slot.counted_bytes;
  slot.counted_bytes = now;
  if (slot.entry != entry_) {
    slot.entry = entry_;
    slot.entry_bytes = 0;
  }
  const std::size_t written = slot.present ? slot.value.size() : 0;
  entry_bytes_ += written - slot.entry_bytes;
  slot.entry_bytes = written;
}

void Pending::begin_entry() {
  ++entry_;
  entry_bytes_ = 0;
  entry_rows_.clear();
}

void Pending::count_row(base::ByteView row, std::size_t bytes) {
  entry_bytes_ += entry_rows_.emplace(row).second ? bytes : 0;
}

void Pending::visible(std::initializer_list<const Pending*> layers, base::ByteView lower,
                      base::ByteView upper, std::vector<const Slot*>& out) {
  out.clear();
  for (const Pending* const layer : std::views::reverse(layers)) {
    std::erase_if(out, [layer](const Slot* older) {
      const Slot* const newer = layer->find(older->key, older->hash);
      return newer != nullptr && newer->dirty;
    });
    layer->collect(lower, upper, out);
  }
}

void Pending::collect(base::ByteView lower, base::ByteView upper,
                      std::vector<const Slot*>& out) const {
  for (std::size_t i = 0; i < size_; ++i) {
    const Slot& slot = *slots_[i];
    if (slot.dirty && slot.key >= lower && (upper.empty() || slot.key < upper)) {
      out.push_back(&slot);
    }
  }
}

void Pending::clear() {
  if (bytes_ > kBytesKept) {
    slots_.clear();
  } else if (slots_.size() > kSlotsKept) {
    slots_.resize(kSlotsKept);
  }
  // Shrink a table that one large batch inflated, or every small batch would pay to clear it.
  const bool oversized = table_.size() > kTableSizeMin && size_ < table_.size() / 16;
  table_.assign(oversized ? table_.size() / 2 : table_.size(), 0);
  size_ = 0;
  bytes_ = 0;
}

void Pending::insert(std::uint32_t index) {
  const std::size_t mask = table_.size() - 1;
  std::size_t at = slots_[index]->hash & mask;
  while (table_[at] != 0) {
    at = (at + 1) & mask;
  }
  table_[at] = index + 1;
}

void Pending::grow() {
  table_.assign(std::max(kTableSizeMin, table_.size() * 2), 0);
  for (std::size_t i = 0; i < size_; ++i) {
    insert(static_cast<std::uint32_t>(i));
  }
}

}  // namespace ostraka::kv
