#include "routing/leaderless/storage/record_cache.h"

#include "base/hash.h"

#include <algorithm>
#include <utility>

namespace ostraka::leaderless {
namespace {

// Overhead besides key and record: the entry, its slots, and allocation rounding.
constexpr std::size_t kCachedBytesEach = 192;
constexpr std::size_t kSlotsLeast = 16;
// Eviction steps per added record. More than one, so that the cache can shrink.
constexpr std::size_t kEvictionStepsPerAdd = 4;
// About a millisecond of work.
constexpr std::size_t kEvictionStepsPerRelease = 4096;

}  // namespace

CachedRecord* RecordCache::find(model::KeyspaceId keyspace, base::ByteView key) {
  is_in_use_ = true;
  const std::uint64_t hash = base::hash64(key, keyspace.value());
  const std::vector<Slot>& slots = part_of(hash).slots;
  const std::size_t mask = slots.size() - 1;
  for (std::size_t i = hash & mask; !slots.empty() && slots[i].entry != nullptr;
       i = (i + 1) & mask) {
    Entry& entry = *slots[i].entry;
    if (slots[i].hash == hash && entry.keyspace == keyspace && entry.key == key) {
      entry.is_used = true;
      return &entry.kept;
    }
  }
  return nullptr;
}

void RecordCache::expect(std::span<const Message> messages) {
  expected_.clear();
  for (const Message& message : messages) {
    if (message.key.empty()) {
      continue;
    }
    const std::uint64_t hash = base::hash64(message.key, message.keyspace.value());
    if (const std::vector<Slot>& slots = part_of(hash).slots; !slots.empty()) {
      __builtin_prefetch(expected_.emplace_back(&slots[hash & (slots.size() - 1)]));
    }
  }
  std::erase_if(expected_, [](const Slot* slot) { return slot->entry == nullptr; });
  for (const Slot* const slot : expected_) {
    __builtin_prefetch(slot->entry);
    __builtin_prefetch(&slot->entry->key);
  }
  for (const Slot* const slot : expected_) {
    __builtin_prefetch(slot->entry->key.data());
    __builtin_prefetch(slot->entry->kept.bytes.data());
  }
}

CachedRecord& RecordCache::add(model::KeyspaceId keyspace, base::ByteView key, CachedRecord kept,
                               Ticket written) {
  base::BudgetShare& share = share_.has_value() ? *share_ : share_.emplace(budget_);
  if (bytes_ > share.allowance()) {
    share.ask();
  }
  evict(limit(), kEvictionStepsPerAdd, written);
  bytes_ += kCachedBytesEach + key.size() + kept.bytes.size();
  share.hold(bytes_);
  Entry& entry = *arrived_.emplace_back(std::make_unique<Entry>(
      Entry{.kept = std::move(kept), .key = std::string(key), .keyspace = keyspace}));
  const std::uint64_t hash = base::hash64(key, keyspace.value());
  Part& part = part_of(hash);
  if (4 * ++part.size > 3 * part.slots.size()) {
    std::vector<Slot> old(std::max(kSlotsLeast, 2 * part.slots.size()));
    old.swap(part.slots);
    for (const Slot slot : old) {
      if (slot.entry != nullptr) {
        insert(part, slot);
      }
    }
  }
  insert(part, {.hash = hash, .entry = &entry});
  return entry.kept;
}

void RecordCache::replace(CachedRecord& kept, CachedRecord by) {
  bytes_ += by.bytes.size() - kept.bytes.size();
  kept.bytes.swap(by.bytes);  // an assignment may keep the memory of a larger record
  kept.hash = by.hash;
  kept.ticket = by.ticket;
}

void RecordCache::give_back(Ticket written, bool is_needed) {
  if (share_.has_value()) {
    const bool is_needed_elsewhere = share_->others_ask() && !is_in_use_;
    is_in_use_ = false;
    evict(is_needed_elsewhere || !is_needed ? 0 : limit(),
          std::min(arrived_.size(), kEvictionStepsPerRelease), written);
  }
}

void RecordCache::clear(Ticket written) { evict(0, arrived_.size(), written); }

std::size_t RecordCache::limit() const {
  return share_.has_value() ? std::min(bytes_max_, share_->allowance()) : bytes_max_;
}

void RecordCache::insert(Part& part, Slot slot) {
  const std::size_t mask = part.slots.size() - 1;
  std::size_t i = slot.hash & mask;
  while (part.slots[i].entry != nullptr) {
    i = (i + 1) & mask;
  }
  part.slots[i] = slot;
}

// Backward-shift deletion: later slots move up, so that lookups need no deletion markers.
void RecordCache::erase(const Entry& entry) {
  const std::uint64_t hash = base::hash64(entry.key, entry.keyspace.value());
  Part& part = part_of(hash);
  const std::size_t mask = part.slots.size() - 1;
  std::size_t free = hash & mask;
  while (part.slots[free].entry != &entry) {
    free = (free + 1) & mask;
  }
  for (std::size_t i = (free + 1) & mask; part.slots[i].entry != nullptr; i = (i + 1) & mask) {
    if (((i - part.slots[i].hash) & mask) >= ((i - free) & mask)) {
      part.slots[free] = part.slots[i];
      free = i;
    }
  }
  part.slots[free] = {};
  if (--part.size == 0) {
    part = {};
  }
  bytes_ -= kCachedBytesEach + entry.key.size() + entry.kept.bytes.size();
}

// Second-chance eviction: a used entry survives once, unless the cache is far too large.
void RecordCache::evict(std::size_t bytes_max, std::size_t looks, Ticket written) {
  for (; looks > 0 && bytes_ > bytes_max; --looks) {
    std::unique_ptr<Entry> oldest = std::move(arrived_.front());
    arrived_.pop_front();
    const bool is_spared =
        std::exchange(oldest->is_used, false) && bytes_ - bytes_max <= bytes_max / 8;
    if (is_spared || oldest->kept.ticket > written) {
      arrived_.push_back(std::move(oldest));
    } else {
      erase(*oldest);
    }
  }
  if (share_.has_value()) {
    share_->hold(bytes_);
  }
}

}  // namespace ostraka::leaderless
