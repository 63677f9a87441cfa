#include "storage/kv/types/collection/ranks.h"

#include "base/assert.h"
#include "base/hash.h"

#include <algorithm>
#include <bit>
#include <functional>
#include <utility>
#include <vector>

namespace ostraka::kv {
namespace {

constexpr unsigned kBitsPerLevel = 5;
constexpr unsigned kLevelsMax = 12;
// Independent of the hash that orders the members.
constexpr std::uint64_t kSeed = 0x7a6e'6b73;

bool is_separator(unsigned level, base::ByteView key) {
  return static_cast<unsigned>(std::countr_zero(base::hash64(key, kSeed))) >= level * kBitsPerLevel;
}

std::string row(unsigned level, base::ByteView key) {
  std::string out(1, static_cast<char>(level));
  out.append(key);
  return out;
}

// The smallest key greater than `key`.
std::string behind(std::string key) {
  key.push_back('\0');
  return key;
}

std::uint64_t count_in(base::ByteView value) { return base::Reader(value).varint(); }

base::Status missing_first_separator() {
  return base::fail(base::ErrorCode::corruption, "ranks of a collection");
}

}  // namespace

base::Result<unsigned> Ranks::top() const {
  for (unsigned level = 1; level <= kLevelsMax; ++level) {
    OSTRAKA_ASSIGN(const auto begin, collection_.find(Part::counts, row(level, {})));
    if (!begin.has_value()) {
      return level - 1;
    }
  }
  return kLevelsMax;
}

base::Result<std::optional<Ranks::Separator>> Ranks::before(unsigned level, base::ByteView key,
                                                            bool strictly) const {
  const std::string end = strictly ? row(level, key) : behind(row(level, key));
  const ElementIterator iter(collection_, Part::counts, ElementIterator::Direction::reverse,
                             row(level, {}), end);
  OSTRAKA_TRY(iter.status());
  if (!iter.valid()) {
    return std::optional<Separator>();
  }
  return Separator{.key = std::string(iter.key().substr(1)), .count = count_in(iter.value())};
}

base::Result<std::uint64_t> Ranks::count(unsigned level, base::ByteView from,
                                         base::ByteView to) const {
  std::uint64_t sum = 0;
  if (level == 0) {
    ElementIterator iter(collection_, part_, ElementIterator::Direction::forward, from, to);
    for (; iter.valid(); iter.next()) {
      ++sum;
    }
    OSTRAKA_TRY(iter.status());
    return sum;
  }
  ElementIterator iter(collection_, Part::counts, ElementIterator::Direction::forward,
                       row(level, from), row(level, to));
  for (; iter.valid(); iter.next()) {
    sum += count_in(iter.value());
  }
  OSTRAKA_TRY(iter.status());
  return sum;
}

base::Status Ranks::set(unsigned level, const Separator& separator) {
  std::string value;
  base::Writer(value).varint(separator.count);
  OSTRAKA_TRY(collection_.put(Part::counts, row(level, separator.key), value));
  return {};
}

base::Status Ranks::build(unsigned level) {
  std::vector<Separator> separators(1);
  const bool of_elements = level == 1;
  ElementIterator iter(collection_, of_elements ? part_ : Part::counts,
                       ElementIterator::Direction::forward,
                       of_elements ? std::string() : row(level - 1, {}),
                       of_elements ? std::string() : row(level, {}));
  for (; iter.valid(); iter.next()) {
    const base::ByteView key = of_elements ? iter.key() : iter.key().substr(1);
    if (!key.empty() && is_separator(level, key)) {
      separators.push_back({.key = std::string(key)});
    }
    separators.back().count += of_elements ? 1 : count_in(iter.value());
  }
  OSTRAKA_TRY(iter.status());
  for (const Separator& separator : separators) {
    OSTRAKA_TRY(set(level, separator));
  }
  return {};
}

base::Status Ranks::build_from(unsigned level) {
  for (; level <= kLevelsMax && collection_.size() >> (level * kBitsPerLevel) > 0; ++level) {
    OSTRAKA_TRY(build(level));
  }
  return {};
}

void Ranks::note(std::string key, int elements) {
  OSTRAKA_ASSERT(!key.empty(), "the empty key stands for the beginning");
  if (collection_.is_row_encoded()) {
    changes_.push_back({.key = std::move(key), .elements = elements});
  }
}

void Ranks::order_changes() {
  std::ranges::sort(changes_, std::greater(), &Change::key);
  for (std::size_t i = 1; i < changes_.size(); ++i) {
    if (changes_[i].key == changes_[i - 1].key) {
      changes_[i].elements += std::exchange(changes_[i - 1].elements, 0);
    }
  }
  std::erase_if(changes_, [](const Change& change) { return change.elements == 0; });
}

base::Result<bool> Ranks::add_to_counts(unsigned level) {
  for (auto change = changes_.begin(); change != changes_.end();) {
    OSTRAKA_ASSIGN(auto around, before(level, change->key, false));
    if (!around.has_value()) {
      return false;
    }
    std::int64_t more = 0;
    for (; change != changes_.end() && change->key >= around->key; ++change) {
      more += change->elements;
    }
    if (more != 0) {
      around->count += static_cast<std::uint64_t>(more);
      OSTRAKA_TRY(set(level, *around));
    }
  }
  return true;
}

base::Status Ranks::split_at_level(unsigned level, base::ByteView key) {
  OSTRAKA_ASSIGN(auto around, before(level, key, true));
  if (!around.has_value()) {
    return missing_first_separator();
  }
  OSTRAKA_ASSIGN(const std::uint64_t in_front, count(level - 1, around->key, key));
  OSTRAKA_TRY(set(level, {.key = std::string(key), .count = around->count - in_front}));
  around->count = in_front;
  return set(level, *around);
}

base::Status Ranks::merge_at_level(unsigned level, base::ByteView key) {
  OSTRAKA_ASSIGN(const auto gone, before(level, key, false));
  OSTRAKA_ASSIGN(auto left, before(level, key, true));
  if (!gone.has_value() || !left.has_value()) {
    return missing_first_separator();
  }
  left->count += gone->count;
  OSTRAKA_TRY(collection_.remove(Part::counts, row(level, key)));
  return set(level, *left);
}

// Splitting a range consults the level below, which must still have this level's separators.
// Removed separators are therefore processed last.
base::Status Ranks::count_changes() {
  const bool has_additions =
      std::ranges::any_of(changes_, [](const Change& change) { return change.elements > 0; });
  order_changes();
  unsigned levels = 0;
  for (; !changes_.empty() && levels < kLevelsMax; ++levels) {
    OSTRAKA_ASSIGN(const bool exists, add_to_counts(levels + 1));
    if (!exists) {
      break;
    }
  }
  const bool knows_levels = !changes_.empty();
  std::erase_if(changes_, [](const Change& change) { return !is_separator(1, change.key); });
  for (const int elements : {1, -1}) {
    for (unsigned level = 1; level <= levels; ++level) {
      for (const Change& change : changes_) {
        if (change.elements == elements && is_separator(level, change.key)) {
          OSTRAKA_TRY(elements > 0 ? split_at_level(level, change.key)
                                   : merge_at_level(level, change.key));
        }
      }
    }
  }
  changes_.clear();
  return has_additions && knows_levels ? build_from(levels + 1) : base::Status();
}

base::Result<std::uint64_t> Ranks::rank_of(base::ByteView key) const {
  std::uint64_t rank = 0;
  std::string from;
  OSTRAKA_ASSIGN(unsigned level, top());
  for (; level > 0; --level) {
    ElementIterator iter(collection_, Part::counts, ElementIterator::Direction::forward,
                         row(level, from), behind(row(level, key)));
    std::uint64_t passed = 0;  // added only if another separator at or before the key follows
    for (; iter.valid(); iter.next()) {
      rank += passed;
      passed = count_in(iter.value());
      from = iter.key().substr(1);
    }
    OSTRAKA_TRY(iter.status());
  }
  if (key.empty()) {
    return rank;
  }
  OSTRAKA_ASSIGN(const std::uint64_t rest, count(0, from, key));
  return rank + rest;
}

base::Result<std::optional<std::string>> Ranks::key_at(std::uint64_t rank) const {
  std::string from;
  OSTRAKA_ASSIGN(unsigned level, top());
  for (; level > 0; --level) {
    ElementIterator iter(collection_, Part::counts, ElementIterator::Direction::forward,
                         row(level, from), row(level + 1, {}));
    for (; iter.valid(); iter.next()) {
      from = iter.key().substr(1);
      const std::uint64_t here = count_in(iter.value());
      if (rank < here) {
        break;
      }
      rank -= here;
    }
    OSTRAKA_TRY(iter.status());
    if (!iter.valid()) {
      return std::optional<std::string>();
    }
  }
  ElementIterator iter(collection_, part_, ElementIterator::Direction::forward, from);
  for (; iter.valid() && rank > 0; --rank) {
    iter.next();
  }
  OSTRAKA_TRY(iter.status());
  return iter.valid() ? std::optional<std::string>(iter.key()) : std::nullopt;
}

}  // namespace ostraka::kv
