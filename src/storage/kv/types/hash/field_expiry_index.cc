#include "storage/kv/types/hash/field_expiry_index.h"

#include "base/hash.h"
#include "codec/types/field_expiry.h"
#include "storage/kv/state/stored_keys.h"

#include <algorithm>
#include <utility>

namespace ostraka::kv {
namespace {

// A count row covers 2^bits milliseconds; widest span first.
constexpr unsigned kSpanBits[] = {16, 8, 0};
constexpr std::size_t kTimeBytes = 8;
constexpr std::size_t kNamePrefixBytes = 16;
constexpr std::size_t kTakenBytesMax = std::size_t{1} << 20;

// The key prefix in Part::order; the field name follows.
std::string time_key(std::int64_t ms, std::uint64_t name_hash = 0) {
  std::string key;
  append_u64(key, static_cast<std::uint64_t>(ms));
  append_u64(key, name_hash);
  return key;
}

std::string time_key(std::int64_t ms, base::ByteView name) {
  return time_key(ms, base::hash64(name)).append(name);
}

// The key in Part::counts for the span that contains `ms`.
std::string span_key(unsigned bits, std::int64_t ms) {
  std::string key(1, static_cast<char>(bits));
  append_u64(key, static_cast<std::uint64_t>(ms) >> bits);
  return key;
}

std::unexpected<base::Error> corrupt_expiry_index() {
  return base::fail(base::ErrorCode::corruption, "deadlines of a hash");
}

base::Result<std::int64_t> leading_expiry(base::ByteView bytes) {
  const std::uint64_t ms = bytes.size() < kTimeBytes ? 0 : versioned::get_u64_be(bytes.data());
  if (ms == 0 || ms > codec::kFieldExpiryMax) {
    return corrupt_expiry_index();
  }
  return static_cast<std::int64_t>(ms);
}

}  // namespace

base::Result<std::int64_t> FieldExpiryIndex::find(base::ByteView name) {
  OSTRAKA_ASSIGN(const auto value, hash_.find(Part::beside, name));
  return value.has_value() ? leading_expiry(*value) : 0;
}

base::Result<std::int64_t> FieldExpiryIndex::decode(base::ByteView beside) {
  return leading_expiry(beside);
}

// Sums complete spans of each width, starting where the wider spans ended. No scan starts before
// the first expiry, because it would skip the tombstones of all rows ever removed there.
base::Result<std::uint64_t> FieldExpiryIndex::count_until(std::int64_t ms) const {
  constexpr auto kForward = ElementIterator::Direction::forward;
  const std::int64_t end = std::min(ms, summary_.last_ms) + 1;
  std::uint64_t count = 0;
  if (!has_counts_) {
    for (ElementIterator iter(hash_, Part::order, kForward, {}, time_key(end)); iter.valid();
         iter.next()) {
      ++count;
    }
    return count;
  }
  std::int64_t from = summary_.first_ms;
  for (const unsigned bits : kSpanBits) {
    if (from >> bits >= end >> bits) {
      continue;
    }
    ElementIterator iter(hash_, Part::counts, kForward, span_key(bits, from), span_key(bits, end));
    for (; iter.valid(); iter.next()) {
      count += base::Reader(iter.value()).varint();
    }
    OSTRAKA_TRY(iter.status());
    from = end >> bits << bits;
  }
  return count;
}

base::Result<std::int64_t> FieldExpiryIndex::first_after(std::int64_t ms) const {
  return ms < summary_.last_ms
             ? outermost(ElementIterator::Direction::forward, ms + 1, summary_.last_ms)
             : 0;
}

// Prefers the counts, which have one row per expiry time however many fields with that time were
// removed.
base::Result<std::int64_t> FieldExpiryIndex::outermost(ElementIterator::Direction direction,
                                                       std::int64_t from_ms,
                                                       std::int64_t to_ms) const {
  const auto key = [&](std::int64_t ms) { return has_counts_ ? span_key(0, ms) : time_key(ms); };
  const ElementIterator iter(hash_, has_counts_ ? Part::counts : Part::order, direction,
                             key(from_ms), key(to_ms + 1));
  OSTRAKA_TRY(iter.status());
  return iter.valid() ? leading_expiry(iter.key().substr(has_counts_ ? 1 : 0)) : 0;
}

base::Status FieldExpiryIndex::change(base::ByteView name, std::int64_t old_ms,
                                      std::int64_t new_ms) {
  if (old_ms != 0) {
    OSTRAKA_TRY(hash_.remove(Part::order, time_key(old_ms, name)));
    OSTRAKA_TRY(hash_.remove(Part::beside, name));
    note_count(old_ms, -1);
    --summary_.count;
  }
  if (new_ms != 0) {
    const std::string key = time_key(new_ms, name);
    OSTRAKA_TRY(hash_.put(Part::order, key, {}));
    OSTRAKA_TRY(hash_.put(Part::beside, name, base::ByteView(key).substr(0, kTimeBytes)));
    note_count(new_ms, 1);
    if (summary_.count == 0) {
      summary_ = {.first_ms = new_ms, .last_ms = new_ms};
    }
    ++summary_.count;
    summary_.first_ms = std::min(summary_.first_ms, new_ms);
    summary_.last_ms = std::max(summary_.last_ms, new_ms);
  }
  return {};
}

base::Result<std::vector<std::string>> FieldExpiryIndex::take_until(std::int64_t ms,
                                                                    std::uint64_t count) {
  std::vector<std::string> names;
  if (count == 0 || summary_.count == 0 || ms < summary_.first_ms) {
    return names;
  }
  std::vector<std::string> keys;
  ElementIterator iter(hash_, Part::order, ElementIterator::Direction::forward,
                       time_key(summary_.first_ms, summary_.removed_below),
                       time_key(std::min(ms, summary_.last_ms) + 1));
  for (std::size_t bytes = 0; iter.valid() && keys.size() < count && bytes < kTakenBytesMax;
       iter.next()) {
    bytes += keys.emplace_back(iter.key()).size();
  }
  OSTRAKA_TRY(iter.status());
  for (const std::string& key : keys) {
    if (key.size() < kNamePrefixBytes) {
      return corrupt_expiry_index();
    }
    OSTRAKA_ASSIGN(summary_.first_ms, leading_expiry(key));
    summary_.removed_below = versioned::get_u64_be(key.data() + kTimeBytes);
    OSTRAKA_TRY(change(names.emplace_back(key, kNamePrefixBytes), summary_.first_ms, 0));
  }
  return names;
}

void FieldExpiryIndex::note_count(std::int64_t ms, std::int64_t more) {
  if (has_counts_) {
    for (const unsigned bits : kSpanBits) {
      uncounted_[span_key(bits, ms)] += more;
    }
  }
}

base::Status FieldExpiryIndex::write_counts() {
  if (!has_counts_ && hash_.is_row_encoded()) {  // this change made the hash row-encoded
    has_counts_ = true;
    ElementIterator iter(hash_, Part::order);
    for (; iter.valid(); iter.next()) {
      OSTRAKA_ASSIGN(const std::int64_t ms, leading_expiry(iter.key()));
      note_count(ms, 1);
    }
    OSTRAKA_TRY(iter.status());
  }
  for (const auto& [key, more] : std::exchange(uncounted_, {})) {
    if (more == 0) {
      continue;
    }
    OSTRAKA_ASSIGN(const auto old, hash_.find(Part::counts, key));
    const std::uint64_t count =
        (old.has_value() ? base::Reader(*old).varint() : 0) + static_cast<std::uint64_t>(more);
    std::string value;
    base::Writer(value).varint(count);
    OSTRAKA_TRY(count == 0 ? hash_.remove(Part::counts, key) : hash_.put(Part::counts, key, value));
  }
  return {};
}

base::Status FieldExpiryIndex::finish() {
  OSTRAKA_TRY(write_counts());
  if (summary_.count != 0) {
    OSTRAKA_ASSIGN(const std::int64_t first, outermost(ElementIterator::Direction::forward,
                                                       summary_.first_ms, summary_.last_ms));
    if (first == 0) {
      return corrupt_expiry_index();
    }
    if (std::exchange(summary_.first_ms, first) != first) {
      summary_.removed_below = 0;
    }
    // Recompute last_ms only if it determines the key's expiry. After an expiry is removed and set
    // again, the reverse scan passes the tombstones of all the field's earlier expiries.
    if (summary_.count == hash_.size()) {
      OSTRAKA_ASSIGN(summary_.last_ms,
                     outermost(ElementIterator::Direction::reverse, first, summary_.last_ms));
    }
  }
  hash_.set_attributes(encode_summary(summary_));
  return {};
}

}  // namespace ostraka::kv
