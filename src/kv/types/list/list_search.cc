// Operations that look for an item by its value: LREM, LINSERT, LPOS.
#include "codec/types/collection.h"
#include "kv/apply/operation_flags.h"
#include "kv/apply/operations.h"
#include "kv/types/list/list_arguments.h"
#include "kv/types/list/list_operations.h"
#include "kv/types/string/number.h"

#include <limits>
#include <string>
#include <vector>

namespace ostraka::kv {

using codec::Failure;
using Direction = List::Direction;

base::Status ListOperations::remove(const Operation& operation, Writer& out) {
  List list(keys_);
  OSTRAKA_ASSIGN(const Found found, list.edit(operation.keyspace, operation.key));
  if (!is_there(found, out, [&out] { out.integer(0); })) {
    return {};
  }
  const std::uint64_t wanted = operation.number == 0 ? std::numeric_limits<std::uint64_t>::max()
                                                     : magnitude(operation.number);
  std::vector<List::Item> places;
  std::uint64_t looks = 0;
  ElementIterator iter = list.iter(direction_of(operation.number));
  for (; iter.valid() && places.size() < wanted; iter.next()) {
    if (++looks > kElementsMax) {
      out.failure(Failure::too_many_elements);
      return {};
    }
    if (iter.value() == operation.value) {
      const std::uint64_t index =
          operation.number < 0 ? list.size() - looks : looks - 1 - places.size();
      places.push_back({std::string(iter.key()), index});
    }
  }
  OSTRAKA_TRY(iter.status());
  OSTRAKA_TRY(list.remove(places));
  OSTRAKA_TRY(list.commit(index_));
  out.integer(static_cast<std::int64_t>(places.size()));
  return {};
}

base::Result<bool> ListOperations::insert_renumbering(List& list, base::ByteView behind,
                                                      base::ByteView value) {
  std::vector<std::string> values;
  std::size_t bytes = 0;
  ElementIterator iter = list.iter(Direction::forward);
  for (; iter.valid(); iter.next()) {
    if (iter.key() == behind) {
      values.emplace_back(value);
    }
    bytes += values.emplace_back(iter.value()).size();
    if (bytes > kResultBytesMax || values.size() > kElementsMax) {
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
  const bool in_front = has_flag(operation, codec::kListLeft);
  std::string before;  // the new item's neighbours; empty if there is none
  std::string behind;
  std::uint64_t looks = 0;
  ElementIterator iter = list.iter(Direction::forward);
  for (; iter.valid() && iter.value() != operation.key2; iter.next()) {
    if (++looks > kElementsMax) {
      out.failure(Failure::too_many_elements);
      return {};
    }
    before = iter.key();
  }
  OSTRAKA_TRY(iter.status());
  if (!iter.valid()) {
    out.integer(-1);
    return {};
  }
  if (in_front) {
    behind = iter.key();
  } else {
    before = iter.key();
    iter.next();
    OSTRAKA_TRY(iter.status());
    behind = iter.valid() ? std::string(iter.key()) : std::string();
  }
  if (before.empty() || behind.empty()) {
    OSTRAKA_TRY(list.push(before.empty() ? Side::left : Side::right, operation.value));
  } else {
    OSTRAKA_ASSIGN(bool done,
                   list.insert(before, behind, in_front ? looks : looks + 1, operation.value));
    if (!done) {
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
  const std::uint64_t rank = magnitude(operation.number);
  const std::uint64_t wanted = alone                    ? 1
                               : operation.number2 == 0 ? list.size()
                                                        : magnitude(operation.number2);
  items_.clear();
  Writer items(items_);
  std::uint64_t matches = 0;
  std::uint64_t looks = 0;
  std::uint32_t count = 0;
  ElementIterator iter = list.iter(direction_of(operation.number));
  for (; iter.valid() && count < wanted && looks < examined_max; iter.next(), ++looks) {
    if (looks == kElementsMax) {
      out.failure(Failure::too_many_elements);
      return {};
    }
    if (iter.value() == operation.value && ++matches >= rank) {
      const std::uint64_t index = operation.number < 0 ? list.size() - 1 - looks : looks;
      items.integer(static_cast<std::int64_t>(index));
      ++count;
    }
  }
  OSTRAKA_TRY(iter.status());
  if (!alone) {
    out.array(count);
  } else if (count == 0) {
    out.nil();
  }
  out.raw(items_);
  return {};
}

}  // namespace ostraka::kv
