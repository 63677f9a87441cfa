// Unions, intersections and differences of sets and sorted sets that were fetched from several
// shards. The results are those that one shard would give. Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "codec/command/operation.h"
#include "codec/types/collection.h"

#include <functional>
#include <map>
#include <string>
#include <vector>

namespace ostraka::kv {

// Serialized sets and sorted sets, as value_of returns them, by key. Other keys are absent.
using FetchedValues = std::map<std::string, std::string, std::less<>>;

// `items` is the argument of an element_put for a set, or of a sorted_put. It has no duplicates.
[[nodiscard]] std::string serialize_members(codec::DataType type, base::ByteView items);

// Evaluates a set_combine, set_store, sorted_combine or sorted_combine_store, and returns its
// encoded result. A successful store is followed by the result of a value_of for its destination.
// `limits_memory`: the cluster has model::kClusterVersionMemory.
[[nodiscard]] std::vector<std::string> combine_fetched(const codec::Operation& whole,
                                                       const FetchedValues& values,
                                                       bool limits_memory);

}  // namespace ostraka::kv
