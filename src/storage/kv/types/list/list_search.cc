// Operations that look for an item by its value: LREM, LINSERT, LPOS.
#include "codec/types/collection.h"
#include "storage/kv/apply/operation_flags.h"
#include "storage/kv/apply/operations.h"
#include "storage/kv/apply/row_limit.h"
#include "storage/kv/types/list/list_arguments.h"
#include "storage/kv/types/list/list_operations.h"
#include "storage/kv/types/list/list_scan.h"
#include "storage/kv/types/string/number.h"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::kv {

using codec::Failure;
using Direction = List::Direction;

namespace {

// LREM rewrites a list only if it removes more than this fraction of ListLimits::items_max.
constexpr std::uint64_t kRewriteDivisor = 16;

// Removes the matches, or writes the other items as a new list if that is much less work. Returns
// false and changes nothing if both exceed the limits.
base::Result<bool> remove_matches(List& list, ListScan& scan, ListScan::Query query,
                                  ListScan::Matches matches, bool may_rewrite) {
  if (may_rewrite) {
    query.wanted = matches.count;
    OSTRAKA_ASSIGN(const auto values, scan.values_without(query));
    if (values.has_value()) {
      scan.prepare_removal(matches.count);
      OSTRAKA_TRY(list.assign(*values));
      return true;
    }
  }
  if (matches.items.size() < matches.count) {
    return false;
  }
  if (query.direction == Direction::forward) {
    for (std::size_t i = 0; i < matches.items.size(); ++i) {
      matches.items[i].index -= i;
    }
  }
  scan.prepare_removal(matches.count);
  OSTRAKA_TRY(list.remove(matches.items));
  return true;
}

}  // namespace

base::Status ListOperations::remove(const Operation& operation, Writer& out) {
  List list(keys_);
  OSTRAKA_ASSIGN(const Found found, list.edit(operation.keyspace, operation.key));
  if (!is_there(found, out, [&out] { out.integer(0); })) {
    return {};
  }
  ListScan scan(keys_.state(), list, operation);
  const ListScan::Query query{
      .value = operation.value,
      .direction = direction_of(operation.number),
      .wanted = operation.number == 0 ? list.size() : magnitude(operation.number),
      .examined = scan.examined_max()};
  const bool is_cut_off = list.size() > query.examined;
  ListScan::Matches matches;
  if (!is_cut_off || query.wanted <= query.examined) {
    OSTRAKA_ASSIGN(matches, scan.search(query));
  }
  const std::uint64_t count = matches.count;
  if (scan.has_prefetched()) {
    return {};
  }
  if (is_cut_off && count < query.wanted) {
    out.failure(Failure::too_many_elements);
    return {};
  }
  const std::uint64_t items_max = limits().items_max;
  const bool may_rewrite = has_flag(operation, codec::kListLong) &&
                           count > items_max / kRewriteDivisor &&
                           list.size() - count <= std::min(count / 2, items_max);
  const bool must_rewrite = count > items_max && list.size() - count <= items_max;
  if ((may_rewrite || must_rewrite) && !rewrite_fits_key(operation, list.size() - count)) {
    refuse_rows(out);
    return {};
  }
  OSTRAKA_ASSIGN(const bool is_done, remove_matches(list, scan, query, std::move(matches),
                                                    may_rewrite || must_rewrite));
  if (!is_done) {
    out.failure(Failure::refused, "ERR LREM would remove more than " + std::to_string(items_max) +
                                      " elements and keep too many: remove them in parts, with a "
                                      "count");
    return {};
  }
  OSTRAKA_TRY(list.commit(index_));
  out.integer(static_cast<std::int64_t>(count));
  return {};
}

base::Result<bool> ListOperations::insert_renumbering(List& list, base::ByteView behind,
                                                      base::ByteView value) {
  if (list.size() >= kElementsMax) {
    return false;
  }
  std::vector<std::string> values;
  std::size_t bytes = 0;
  ElementIterator iter = list.iter(Direction::forward);
  for (; iter.valid(); iter.next()) {
    if (iter.key() == behind) {
      values.emplace_back(value);
    }
    bytes += values.emplace_back(iter.value()).size();
    if (bytes > kResultBytesMax) {
      return false;
    }
  }
  OSTRAKA_TRY(iter.status());
  OSTRAKA_TRY(list.assign(values));
  return true;
}

base::Status ListOperations::insert(const Operation& operation, Writer& out) {
  List list(keys_);
  OSTRAKA_ASSIGN(const Found found, list.edit(operation.keyspace, operation.key));
  if (!is_there(found, out, [&out] { out.integer(0); })) {
    return {};
  }
  ListScan scan(keys_.state(), list, operation);
  OSTRAKA_ASSIGN(const ListScan::Matches pivots,
                 scan.search({.value = operation.key2, .examined = scan.examined_max() + 1}));
  if (scan.has_prefetched()) {
    return {};
  }
  if (pivots.count == 0) {
    list.size() > scan.examined_max() ? out.failure(Failure::too_many_elements) : out.integer(-1);
    return {};
  }
  const auto& [pivot, looks] = pivots.items.front();
  const bool in_front = has_flag(operation, codec::kListLeft);
  std::string neighbour;  // empty if there is none
  if (in_front ? looks > 0 : looks + 1 < list.size()) {
    const Direction direction = in_front ? Direction::reverse : Direction::forward;
    OSTRAKA_ASSIGN(neighbour, List::position_after(list.iter(pivot, direction), 1));
  }
  const std::string& before = in_front ? neighbour : pivot;
  const std::string& behind = in_front ? pivot : neighbour;
  if (before.empty() || behind.empty()) {
    OSTRAKA_TRY(list.push(before.empty() ? Side::left : Side::right, operation.value));
  } else {
    OSTRAKA_ASSIGN(bool done,
                   list.insert(before, behind, in_front ? looks : looks + 1, operation.value));
    if (!done && rewrite_fits_key(operation, list.size() + 1)) {
      OSTRAKA_ASSIGN(done, insert_renumbering(list, behind, operation.value));
    }
    if (!done) {
      out.failure(Failure::too_many_elements);
      return {};
    }
  }
  out.integer(static_cast<std::int64_t>(list.size()));
  return list.commit(index_);
}

base::Status ListOperations::find(const Operation& operation, Writer& out) {
  const bool alone = has_flag(operation, codec::kElementSingle);
  List list(keys_);
  OSTRAKA_ASSIGN(const Found found, list.open(operation.keyspace, operation.key));
  if (!is_there(found, out, [&] { alone ? out.nil() : out.array(0); })) {
    return {};
  }
  const std::uint64_t examined_max = operation.key2.empty()
                                         ? std::numeric_limits<std::uint64_t>::max()
                                         : magnitude(parse_integer(operation.key2).value_or(0));
  ListScan scan(keys_.state(), list, operation);
  const ListScan::Query query{
      .value = operation.value,
      .direction = direction_of(operation.number),
      .skipped = std::max<std::uint64_t>(magnitude(operation.number), 1) - 1,
      .wanted = alone                    ? 1
                : operation.number2 == 0 ? list.size()
                                         : magnitude(operation.number2),
      .examined = std::min(examined_max, scan.examined_max())};
  const bool is_cut_off = std::min(examined_max, list.size()) > query.examined;
  ListScan::Matches matches;
  if (!is_cut_off || query.wanted <= query.examined) {
    OSTRAKA_ASSIGN(matches, scan.search(query));
  }
  if ((is_cut_off && matches.count < query.wanted) || matches.count > limits().items_max) {
    out.failure(Failure::too_many_elements);
    return {};
  }
  if (!alone) {
    out.array(static_cast<std::uint32_t>(matches.count));
  } else if (matches.count == 0) {
    out.nil();
  }
  for (const List::Item& item : matches.items) {
    out.integer(static_cast<std::int64_t>(item.index));
  }
  return {};
}

}  // namespace ostraka::kv
