// SORT: argument parsing, reading the elements, and ordering them.
//
// Threads: pure functions. Views point into the arguments.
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
  bool alpha = false;               // sort as text instead of as numbers
  bool keeps_stored_order = false;  // BY a pattern without '*': keep the stored order
  std::int64_t first = 0;
  std::int64_t count = -1;  // negative: all
  std::optional<base::ByteView> by;
  std::vector<base::ByteView> gets;
  std::optional<base::ByteView> destination;

  // Whether the command uses only its source key.
  [[nodiscard]] bool is_plain() const { return !by && gets.empty() && !destination; }
};

// Returns an error reply, or an empty string. `may_read_other_keys` is false where other keys may
// be in another shard.
[[nodiscard]] std::string parse_sort_options(Arguments args, bool may_read_other_keys,
                                             SortOptions& sorting);
// Whether the command reads other keys or stores its result.
[[nodiscard]] bool sort_needs_atomic_steps(Arguments args, bool in_transaction);
// The rendering parameters of a plain SORT, for the `note` operation.
[[nodiscard]] std::string encode_sort_options(const SortOptions& sorting);
[[nodiscard]] bool decode_sort_options(base::ByteView encoded, SortOptions& sorting);

struct SortItem {
  std::string element;
  std::optional<std::string> weight = {};  // with BY: the value to sort by
};
struct SortSource {
  std::vector<SortItem> items;
  bool is_set = false;  // its members have no order
  std::optional<codec::Failure> failure = {};
};

// The source is read as a list, a set and a sorted set; two of these operations fail.
inline constexpr std::size_t kSortReads = 3;
[[nodiscard]] codec::Operation read_to_sort(std::size_t read, model::KeyspaceId keyspace,
                                            base::ByteView key);
// Returns false if the results are malformed.
[[nodiscard]] bool read_elements(codec::ResultReader& results, SortSource& source);

// The elements in reply order, or nullopt if an element or its weight is not a number.
[[nodiscard]] std::optional<std::vector<std::string>> sort_elements(const SortOptions& sorting,
                                                                    SortSource source);

// The key or hash field that a pattern names for one element. A pattern may also name nothing.
struct SortLookup {
  std::string key;
  std::string field;  // empty: the key itself
};
[[nodiscard]] std::optional<SortLookup> find_by_pattern(base::ByteView pattern,
                                                        base::ByteView element);

}  // namespace ostraka::gateway::resp
