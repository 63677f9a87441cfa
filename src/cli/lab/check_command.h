// `ostraka check`: checks a recorded history against a consistency level.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::cli {

struct CheckArguments {
  std::string model = "register";
  std::string level = "linearizable";
  std::optional<std::uint32_t> max_staleness_ms = {};
  std::string file;
  bool json = false;
};

// Exit code: 0 valid, 1 invalid (or not decided within the budget), 2 bad input.
int run_check(const CheckArguments& arguments);

// Rejects an empty history, so that a broken recorder does not look like a correct system. Returns
// the exit code.
[[nodiscard]] int refuse_empty_history(const CheckArguments& arguments);

}  // namespace ostraka::cli
