// Random commands, each with its effect on a model of the data. Threads: pure functions.
#pragma once

#include "base/prng.h"

#include <functional>
#include <string>
#include <vector>

namespace ostraka::sim::internal {

// The items of one list, or the values of several strings, where an absent key is empty.
using ModelState = std::vector<std::string>;

// The expected reply for nil. The elements of an array are joined by commas, with nil as empty.
inline constexpr const char* kModelNil = "nil";

struct ModelStep {
  std::vector<std::string> command;
  // Changes the state, and returns the expected reply.
  std::function<std::string(ModelState&)> apply;
  bool writes = true;
};

struct Model {
  ModelState initial;
  // `key` names the list, or is the prefix of the strings. `likely` only guides the choice.
  ModelStep (*draw)(base::Prng& prng, const std::string& key, const ModelState& likely);
  // Reads that show the whole state.
  std::vector<ModelStep> (*read_all)(const std::string& key);
};

// Searches and edits in the middle of a row-encoded list.
[[nodiscard]] Model long_list_model();
// The conditional string commands of Redis 8 and Valkey 9.
[[nodiscard]] Model conditional_string_model();

}  // namespace ostraka::sim::internal
