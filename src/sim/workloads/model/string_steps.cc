#include "base/hash.h"
#include "sim/workloads/model/steps.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdint>

namespace ostraka::sim::internal {
namespace {

// Longer than any run, so that the model needs no time.
constexpr const char* kModelTtlSeconds = "36000";

// The two keys usually belong to different shards, with ranges and with hash slots.
std::string string_key(const std::string& prefix, std::size_t which) {
  return (which == 0 ? "a." : "z.") + prefix;
}

std::string digest_text(const std::string& value) {
  return fmt::format("{:016x}", base::hash64(value));
}

std::string value_or_nil(const std::string& value) { return value.empty() ? kModelNil : value; }

struct StringCondition {
  bool wants_equal = true;
  bool by_digest = false;
  std::string value;

  [[nodiscard]] std::string option() const {
    return fmt::format("IF{}{}", by_digest ? "D" : "", wants_equal ? "EQ" : "NE");
  }
  [[nodiscard]] std::string argument() const { return by_digest ? digest_text(value) : value; }
  // An absent key differs from every value.
  [[nodiscard]] bool holds(const std::string& stored) const {
    return (stored == value) == wants_equal;
  }
};

ModelStep set_if_step(const std::string& key, std::size_t which, const StringCondition& condition,
                      const std::string& value) {
  return {.command = {"SET", key, value, condition.option(), condition.argument()},
          .apply = [=](ModelState& values) {
            if (!condition.holds(values[which])) {
              return std::string(kModelNil);
            }
            values[which] = value;
            return std::string("OK");
          }};
}

ModelStep remove_if_step(const std::string& key, std::size_t which,
                         const StringCondition& condition) {
  return {.command = {"DELEX", key, condition.option(), condition.argument()},
          .apply = [=](ModelState& values) {
            if (values[which].empty() || !condition.holds(values[which])) {
              return std::string("0");
            }
            values[which].clear();
            return std::string("1");
          }};
}

// `condition` is NX, XX or empty.
ModelStep set_both_step(const std::string& prefix, const std::string& condition,
                        const std::string& value) {
  ModelStep step{.command = {"MSETEX", "2", string_key(prefix, 0), value, string_key(prefix, 1),
                             value, "EX", kModelTtlSeconds},
                 .apply = [=](ModelState& values) {
                   const auto absent = std::ranges::count(values, std::string());
                   if ((condition == "NX" && absent != 2) || (condition == "XX" && absent != 0)) {
                     return std::string("0");
                   }
                   values.assign(2, value);
                   return std::string("1");
                 }};
  if (!condition.empty()) {
    step.command.push_back(condition);
  }
  return step;
}

// Replies with the value and the increment, which is 0 if the sum would exceed the bound.
ModelStep increment_step(const std::string& key, std::size_t which, std::int64_t bound) {
  return {.command = {"INCREX", key, "BYINT", "1", "UBOUND", std::to_string(bound)},
          .apply = [=](ModelState& values) {
            std::string& value = values[which];
            std::int64_t number = 0;
            std::from_chars(value.data(), value.data() + value.size(), number);
            if (number >= bound) {
              return fmt::format("{},0", number);
            }
            value = std::to_string(number + 1);
            return value + ",1";
          }};
}

ModelStep digest_step(const std::string& key, std::size_t which) {
  return {.command = {"DIGEST", key},
          .apply =
              [which](const ModelState& values) {
                return values[which].empty() ? kModelNil : digest_text(values[which]);
              },
          .writes = false};
}

ModelStep get_step(const std::string& prefix, std::size_t which) {
  return {.command = {"GET", string_key(prefix, which)},
          .apply = [which](const ModelState& values) { return value_or_nil(values[which]); },
          .writes = false};
}

ModelStep draw_string_step(base::Prng& prng, const std::string& prefix, const ModelState& likely) {
  constexpr std::int64_t kValueMax = 1'000'000;
  const std::size_t which = prng.below(2);
  const std::string key = string_key(prefix, which);
  const std::string value = std::to_string(prng.between(1, kValueMax));
  const bool is_current = !likely[which].empty() && prng.chance(2, 3);
  const StringCondition condition{.wants_equal = prng.chance(2, 3),
                                  .by_digest = prng.chance(1, 3),
                                  .value = is_current ? likely[which] : "0"};
  const std::uint64_t percent = prng.below(100);
  if (percent < 25) {
    return set_if_step(key, which, condition, value);
  }
  if (percent < 45) {
    return remove_if_step(key, which, condition);
  }
  if (percent < 55) {
    ModelStep step = remove_if_step(key, which, {.value = condition.value});
    step.command = {"DELIFEQ", key, condition.value};
    return step;
  }
  if (percent < 65) {
    return set_both_step(prefix, prng.chance(1, 2) ? "NX" : "XX", value);
  }
  if (percent < 72) {
    return set_both_step(prefix, "", value);
  }
  if (percent < 82) {
    return increment_step(key, which, prng.between(1, 2 * kValueMax));
  }
  return percent < 90 ? digest_step(key, which) : get_step(prefix, which);
}

std::vector<ModelStep> read_strings(const std::string& prefix) {
  return {get_step(prefix, 0), get_step(prefix, 1)};
}

}  // namespace

Model conditional_string_model() {
  return {.initial = ModelState(2), .draw = draw_string_step, .read_all = read_strings};
}

}  // namespace ostraka::sim::internal
