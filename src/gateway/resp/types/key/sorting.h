// SORT: what its words ask for, the elements of the key, and their order.
//
// Threads: pure functions. Views point into the words.
#pragma once

#include "base/bytes.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "gateway/resp/command_table.h"
#include "model/ids.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {

inline constexpr std::string_view kNoNumber =
    "ERR One or more scores can't be converted into double";

struct SortOptions {
  bool descending = false;
  bool alpha = false;   // as text, else as numbers
  bool caches = false;  // BY a name without '*': in the order of the key
  std::int64_t first = 0;
  std::int64_t count = -1;  // negative: all
  std::optional<base::ByteView> by;
  std::vector<base::ByteView> gets;
  std::optional<base::ByteView> destination;

  // Whether the key alone says all.
  [[nodiscard]] bool is_plain() const { return !by && gets.empty() && !destination; }
};

// An error reply, or nothing. Where keys lie in shards others cannot be looked at.
[[nodiscard]] std::string parse_sort_options(Arguments args, bool may_read_other_keys,
                                             SortOptions& sorting);
// Whether it looks at other keys, or stores.
[[nodiscard]] bool sort_needs_atomic_steps(Arguments args, bool in_transaction);
// Of a plain one, for the operation `note`.
[[nodiscard]] std::string encode_sort_options(const SortOptions& sorting);
[[nodiscard]] bool decode_sort_options(base::ByteView encoded, SortOptions& sorting);

struct SortItem {
  std::string element;
  std::optional<std::string> weight = {};  // with BY: what it is sorted by
};
struct SortSource {
  std::vector<SortItem> items;
  bool is_set = false;  // its members have no order
  std::optional<codec::Failure> failure = {};
};

// The elements of a list, a set or a sorted set: an operation for each, of which two fail.
inline constexpr std::size_t kSortReads = 3;
[[nodiscard]] codec::Operation read_to_sort(std::size_t read, model::KeyspaceId keyspace,
                                            base::ByteView key);
// False: the results do not fit.
[[nodiscard]] bool read_elements(codec::ResultReader& results, SortSource& source);

// The elements in the order of the reply; nothing: one of them, or its weight, is no number.
[[nodiscard]] std::optional<std::vector<std::string>> sort_elements(const SortOptions& sorting,
                                                                    SortSource source);

// Where the value of a pattern is for one element: a key, or a field of a hash. None: nowhere.
struct SortLookup {
  std::string key;
  std::string field;  // empty: the key itself
};
[[nodiscard]] std::optional<SortLookup> find_by_pattern(base::ByteView pattern,
                                                        base::ByteView element);

}  // namespace ostraka::gateway::resp
