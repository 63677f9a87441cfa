#include "gateway/resp/types/key/sorting.h"

#include "codec/types/collection.h"
#include "gateway/resp/command/argument_cursor.h"
#include "gateway/resp/command/encoders.h"
#include "gateway/resp/command/errors.h"

#include <algorithm>
#include <cerrno>
#include <cmath>
#include <cstdlib>
#include <utility>

namespace ostraka::gateway::resp {
namespace {

using codec::OpCode;
using codec::ResultValue;
using codec::ValueKind;

constexpr std::uint8_t kDescending = 1;
constexpr std::uint8_t kAlpha = 2;
constexpr std::uint8_t kKeeps = 4;
constexpr std::string_view kNoOtherKeys = " option of SORT denied in cluster mode.";

// Redis parses up to the first zero byte, and treats an empty text as 0.
std::optional<double> parse_weight(const std::string& text) {
  char* end = nullptr;
  errno = 0;
  const double weight = std::strtod(text.c_str(), &end);
  return *end != '\0' || errno == ERANGE || std::isnan(weight) ? std::nullopt
                                                               : std::optional(weight);
}

struct WeightedItem {
  SortItem item;
  std::size_t rank = 0;  // position in the source key
  double score = 0;
};

// Three-way comparison.
int compare_texts(const SortOptions& sorting, const SortItem& a, const SortItem& b) {
  if (!sorting.by) {
    return a.element.compare(b.element);
  }
  if (!a.weight || !b.weight) {  // an item without a weight sorts first
    return (a.weight ? 1 : 0) - (b.weight ? 1 : 0);
  }
  return a.weight->compare(*b.weight);
}

int compare(const SortOptions& sorting, const WeightedItem& a, const WeightedItem& b) {
  if (sorting.alpha) {
    return compare_texts(sorting, a.item, b.item);
  }
  if (a.score != b.score) {
    return a.score > b.score ? 1 : -1;
  }
  return a.item.element.compare(b.item.element);
}

// Returns false if a weight is not a number.
bool weigh(const SortOptions& sorting, std::vector<WeightedItem>& items) {
  for (WeightedItem& weighed : items) {
    const SortItem& item = weighed.item;
    if (sorting.by && !item.weight) {
      continue;
    }
    const auto score = parse_weight(sorting.by ? *item.weight : item.element);
    if (!score) {
      return false;
    }
    weighed.score = *score;
  }
  return true;
}

std::vector<std::string> apply_limit(const SortOptions& sorting, std::vector<WeightedItem> items) {
  const auto size = static_cast<std::int64_t>(items.size());
  const std::int64_t first = std::clamp<std::int64_t>(sorting.first, 0, size);
  const std::int64_t count =
      sorting.count < 0 ? size - first : std::min(sorting.count, size - first);
  std::vector<std::string> elements;
  for (std::int64_t i = first; i < first + count; ++i) {
    elements.push_back(std::move(items[static_cast<std::size_t>(i)].item.element));
  }
  return elements;
}

}  // namespace

std::string parse_sort_options(Arguments args, bool may_read_other_keys, SortOptions& sorting) {
  const bool may_store = !equals_ignoring_case(args[0], "sort_ro");
  ArgumentCursor in(args.subspan(2));
  while (in.has_more()) {
    if (in.take("asc")) {
      sorting.descending = false;
    } else if (in.take("desc")) {
      sorting.descending = true;
    } else if (in.take("alpha")) {
      sorting.alpha = true;
    } else if (in.take("limit", 2)) {
      sorting.first = in.integer();
      sorting.count = in.integer();
    } else if (may_store && in.take("store", 1)) {
      sorting.destination = in.word();
    } else if (in.take("by", 1)) {
      const base::ByteView pattern = in.word();
      const bool has_place = pattern.find('*') != base::ByteView::npos;
      if (has_place && !may_read_other_keys) {
        return "ERR BY" + std::string(kNoOtherKeys);
      }
      sorting.by = has_place ? std::optional(pattern) : std::nullopt;
      sorting.keeps_stored_order = sorting.keeps_stored_order || !has_place;
    } else if (in.take("get", 1)) {
      if (!may_read_other_keys) {
        return "ERR GET" + std::string(kNoOtherKeys);
      }
      sorting.gets.push_back(in.word());
    } else {
      in.fail();
    }
  }
  return in.error();
}

bool sort_needs_atomic_steps(Arguments args, bool /*in_transaction*/) {
  SortOptions sorting;
  return parse_sort_options(args, true, sorting).empty() && !sorting.is_plain();
}

std::string encode_sort_options(const SortOptions& sorting) {
  std::string encoded;
  base::Writer out(encoded);
  out.u8(static_cast<std::uint8_t>((sorting.descending ? kDescending : 0) |
                                   (sorting.alpha ? kAlpha : 0) |
                                   (sorting.keeps_stored_order ? kKeeps : 0)));
  out.i64(sorting.first);
  out.i64(sorting.count);
  return encoded;
}

bool decode_sort_options(base::ByteView encoded, SortOptions& sorting) {
  base::Reader in(encoded);
  const std::uint8_t flags = in.u8();
  sorting.descending = (flags & kDescending) != 0;
  sorting.alpha = (flags & kAlpha) != 0;
  sorting.keeps_stored_order = (flags & kKeeps) != 0;
  sorting.first = in.i64();
  sorting.count = in.i64();
  return in.finished();
}

codec::Operation read_to_sort(std::size_t read, model::KeyspaceId keyspace, base::ByteView key) {
  codec::Operation operation{
      .code = OpCode::list_range, .keyspace = keyspace, .number2 = -1, .key = key};
  if (read == 1) {
    operation.code = OpCode::sorted_range;
    operation.flags = codec::kElementNames;
  } else if (read == 2) {
    operation.code = OpCode::element_all;
    operation.flags = codec::flags_for(codec::DataType::set, codec::kElementNames);
    operation.number2 = 0;
  }
  return operation;
}

bool read_elements(codec::ResultReader& results, SortSource& source) {
  ResultValue value;
  ResultValue element;
  std::size_t of_other_type = 0;
  for (std::size_t read = 0; read < kSortReads; ++read) {
    const auto more = results.next(value);
    if (!more.has_value() || !*more) {
      return false;
    }
    if (value.kind == ValueKind::failure) {
      const auto failure = static_cast<codec::Failure>(value.integer);
      of_other_type += failure == codec::Failure::wrong_type ? 1 : 0;
      if (failure != codec::Failure::wrong_type || of_other_type == kSortReads) {
        source.failure = failure;
      }
      continue;
    }
    if (value.kind != ValueKind::array) {
      return false;
    }
    source.is_set = read + 1 == kSortReads;
    if (static_cast<std::uint64_t>(value.integer) > kComputedElementsMax) {
      source.failure = codec::Failure::too_many_elements;
    }
    for (std::int64_t i = 0; i < value.integer; ++i) {
      const auto next = results.next(element);
      if (!next.has_value() || !*next || element.kind != ValueKind::bytes) {
        return false;
      }
      source.items.push_back({.element = std::string(element.bytes)});
    }
  }
  return true;
}

std::optional<std::vector<std::string>> sort_elements(const SortOptions& sorting,
                                                      SortSource source) {
  SortOptions order = sorting;
  if (sorting.keeps_stored_order && source.is_set) {
    order.keeps_stored_order = false;
    order.alpha = true;
    order.by.reset();
  }
  std::vector<WeightedItem> items;
  items.reserve(source.items.size());
  for (SortItem& item : source.items) {
    items.push_back({.item = std::move(item), .rank = items.size()});
  }
  if (order.keeps_stored_order) {
    if (order.descending) {
      std::ranges::reverse(items);
    }
    return apply_limit(order, std::move(items));
  }
  if (!order.alpha && !weigh(order, items)) {
    return std::nullopt;
  }
  std::ranges::sort(items, [&order](const WeightedItem& a, const WeightedItem& b) {
    const int difference = order.descending ? compare(order, b, a) : compare(order, a, b);
    return difference != 0 ? difference < 0 : a.rank < b.rank;
  });
  return apply_limit(order, std::move(items));
}

std::optional<SortLookup> find_by_pattern(base::ByteView pattern, base::ByteView element) {
  constexpr base::ByteView kArrow = "->";
  const std::size_t place = pattern.find('*');
  if (place == base::ByteView::npos) {
    return std::nullopt;
  }
  SortLookup lookup;
  const std::size_t arrow = pattern.find(kArrow, place + 1);
  if (arrow != base::ByteView::npos && arrow + kArrow.size() < pattern.size()) {
    lookup.field = pattern.substr(arrow + kArrow.size());
    pattern = pattern.substr(0, arrow);
  }
  lookup.key.append(pattern.substr(0, place)).append(element).append(pattern.substr(place + 1));
  return lookup;
}

}  // namespace ostraka::gateway::resp
