#include "storage/kv/types/collection/member_order.h"

#include "base/hash.h"
#include "storage/kv/types/string/number.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

namespace ostraka::kv {
namespace {

using OrderList = std::vector<std::uint64_t>;

// The names of removed fields are dropped once they outnumber the fields by this much, so the scan
// that finds them costs a constant per insertion.
constexpr std::uint64_t kRemovedNamesTolerated = 16;

base::Result<std::optional<OrderList>> load_order_list(Collection& hash) {
  OSTRAKA_ASSIGN(const auto stored, hash.find(Part::others, {}));
  if (!stored.has_value()) {
    return std::nullopt;
  }
  OrderList list;
  for (base::Reader in(*stored); in.remaining() >= sizeof(std::uint64_t);) {
    list.push_back(in.u64());
  }
  return list;
}

base::Status drop_removed_names(const Collection& hash, OrderList& list) {
  std::set<std::uint64_t> present;
  ElementIterator iter(hash, Part::members);
  for (; iter.valid(); iter.next()) {
    present.insert(base::hash64(iter.key()));
  }
  std::erase_if(list, [&present](std::uint64_t name) { return !present.contains(name); });
  return iter.status();
}

// In storage order. None above kOrderedBytesMax.
base::Result<OrderedMembers> read_small_collection(const Collection& collection) {
  std::vector<OrderedMember> members;
  std::size_t bytes = 0;
  ElementIterator iter(collection, Part::members);
  for (; iter.valid(); iter.next()) {
    bytes += iter.key().size() + iter.value().size();
    if (bytes > kOrderedBytesMax) {
      return std::nullopt;
    }
    members.push_back({.name = std::string(iter.key()), .value = std::string(iter.value())});
  }
  OSTRAKA_TRY(iter.status());
  return members;
}

}  // namespace

void InsertionOrder::note_inserted(base::ByteView name) {
  if (inserted_.size() < kOrderedMembersMax) {
    inserted_.push_back(base::hash64(name));
  }
}

base::Status InsertionOrder::store(Collection& hash) {
  if (inserted_.empty() || hash.size() == 0 || hash.size() > kOrderedMembersMax) {
    return {};
  }
  OSTRAKA_ASSIGN(std::optional<OrderList> stored, load_order_list(hash));
  if (!stored.has_value() && !is_new_hash_) {
    return {};
  }
  OrderList list = std::move(stored).value_or(OrderList());
  for (const std::uint64_t name : inserted_) {
    std::erase(list, name);  // a field that is inserted again goes to the end
    list.push_back(name);
  }
  if (list.size() > (2 * hash.size()) + kRemovedNamesTolerated) {
    OSTRAKA_TRY(drop_removed_names(hash, list));
  }
  std::string encoded;
  base::Writer writer(encoded);
  for (const std::uint64_t name : list) {
    writer.u64(name);
  }
  OSTRAKA_TRY(hash.put(Part::others, {}, encoded));
  return {};
}

base::Result<OrderedMembers> fields_in_insertion_order(Collection& hash) {
  if (hash.size() > kOrderedMembersMax) {
    return std::nullopt;
  }
  OSTRAKA_ASSIGN(const std::optional<OrderList> list, load_order_list(hash));
  if (!list.has_value()) {
    return std::nullopt;
  }
  OSTRAKA_ASSIGN(OrderedMembers fields, read_small_collection(hash));
  if (!fields.has_value()) {
    return std::nullopt;
  }
  std::map<std::uint64_t, std::size_t> ranks;
  for (const std::uint64_t name : *list) {
    ranks.emplace(name, ranks.size());
  }
  // The list lacks the fields that were inserted while the hash was large. They come last.
  std::multimap<std::size_t, OrderedMember> by_rank;
  for (OrderedMember& field : *fields) {
    const auto rank = ranks.find(base::hash64(field.name));
    by_rank.emplace(rank == ranks.end() ? ranks.size() : rank->second, std::move(field));
  }
  fields->clear();
  for (auto& [rank, field] : by_rank) {
    fields->push_back(std::move(field));
  }
  return fields;
}

base::Result<OrderedMembers> members_in_numeric_order(const Collection& set) {
  if (set.size() > kOrderedMembersMax) {
    return std::nullopt;
  }
  std::vector<std::string> names;
  ElementIterator iter(set, Part::members);
  for (; iter.valid(); iter.next()) {
    if (!parse_integer(iter.key()).has_value()) {
      return std::nullopt;
    }
    names.emplace_back(iter.key());
  }
  OSTRAKA_TRY(iter.status());
  sort_if_small_integer_set(names);
  std::vector<OrderedMember> members;
  members.reserve(names.size());
  for (std::string& name : names) {
    members.push_back({.name = std::move(name), .value = {}});
  }
  return members;
}

void sort_if_small_integer_set(std::vector<std::string>& names) {
  const auto number = [](const std::string& name) { return parse_integer(name); };
  const auto is_integer = [&number](const std::string& name) { return number(name).has_value(); };
  if (names.size() <= kOrderedMembersMax && std::ranges::all_of(names, is_integer)) {
    std::ranges::sort(names, {}, number);
  }
}

}  // namespace ostraka::kv
