#include "sim/workloads/model/steps.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <iterator>
#include <utility>

namespace ostraka::sim::internal {
namespace {

// Above the 128 items that a packed list may have.
constexpr std::int64_t kRefilledItems = 140;
// Some lists consist mostly of this value, so that removing it rewrites the list.
constexpr const char* kCommonItem = "common";

std::string random_item(base::Prng& prng) { return "item" + std::to_string(prng.below(60)); }

// The indexes of the matches among the first `examined` items, in the order of the search.
std::vector<std::int64_t> indexes_of(const ModelState& list, const std::string& item, bool from_end,
                                     std::int64_t examined) {
  std::vector<std::int64_t> found;
  for (std::int64_t i = 0; i < std::min(std::ssize(list), examined); ++i) {
    const std::int64_t index = from_end ? std::ssize(list) - 1 - i : i;
    if (list[static_cast<std::size_t>(index)] == item) {
      found.push_back(index);
    }
  }
  return found;
}

ModelStep push_step(const std::string& key, bool is_left, const ModelState& items) {
  std::vector<std::string> command{is_left ? "LPUSH" : "RPUSH", key};
  command.insert(command.end(), items.begin(), items.end());
  return {.command = std::move(command), .apply = [is_left, items](ModelState& list) {
            for (const std::string& item : items) {
              list.insert(is_left ? list.begin() : list.end(), item);
            }
            return std::to_string(list.size());
          }};
}

ModelStep refill_step(base::Prng& prng, const std::string& key) {
  const std::uint64_t common_percent = prng.chance(1, 2) ? 10 : 90;
  ModelState items;
  for (std::int64_t left = kRefilledItems * 2; left > 0; --left) {
    items.push_back(prng.chance(common_percent, 100) ? kCommonItem : random_item(prng));
  }
  return push_step(key, false, items);
}

ModelStep pop_step(const std::string& key) {
  return {.command = {"RPOP", key}, .apply = [](ModelState& list) {
            if (list.empty()) {
              return std::string(kModelNil);
            }
            std::string item = std::move(list.back());
            list.pop_back();
            return item;
          }};
}

ModelStep remove_step(const std::string& key, const std::string& item, std::int64_t count) {
  return {.command = {"LREM", key, std::to_string(count), item},
          .apply = [item, count](ModelState& list) {
            std::vector<std::int64_t> found = indexes_of(list, item, count < 0, std::ssize(list));
            if (count != 0 && std::abs(count) < std::ssize(found)) {
              found.resize(static_cast<std::size_t>(std::abs(count)));
            }
            std::ranges::sort(found, std::greater());
            for (const std::int64_t index : found) {
              list.erase(list.begin() + index);
            }
            return std::to_string(found.size());
          }};
}

ModelStep insert_step(base::Prng& prng, const std::string& key) {
  const bool is_before = prng.chance(1, 2);
  const std::string pivot = random_item(prng);
  const std::string item = random_item(prng);
  return {.command = {"LINSERT", key, is_before ? "BEFORE" : "AFTER", pivot, item},
          .apply = [=](ModelState& list) {
            const auto at = std::ranges::find(list, pivot);
            if (at == list.end()) {
              return std::string(list.empty() ? "0" : "-1");
            }
            list.insert(is_before ? at : at + 1, item);
            return std::to_string(list.size());
          }};
}

ModelStep find_step(base::Prng& prng, const std::string& key) {
  const std::string item = prng.chance(1, 4) ? kCommonItem : random_item(prng);
  const bool from_end = prng.chance(1, 2);
  const std::int64_t rank = prng.between(1, 3);
  const std::int64_t count = prng.between(0, 3);
  const std::int64_t examined = prng.between(1, 6 * kRefilledItems);
  return {.command = {"LPOS", key, item, "RANK", std::to_string(from_end ? -rank : rank), "COUNT",
                      std::to_string(count), "MAXLEN", std::to_string(examined)},
          .apply =
              [=](const ModelState& list) {
                std::vector<std::int64_t> found = indexes_of(list, item, from_end, examined);
                found.erase(found.begin(), found.begin() + std::min(rank - 1, std::ssize(found)));
                if (count != 0 && count < std::ssize(found)) {
                  found.resize(static_cast<std::size_t>(count));
                }
                return fmt::to_string(fmt::join(found, ","));
              },
          .writes = false};
}

ModelStep index_step(const std::string& key, std::size_t index) {
  return {.command = {"LINDEX", key, std::to_string(index)},
          .apply =
              [index](const ModelState& list) {
                return index < list.size() ? list[index] : std::string(kModelNil);
              },
          .writes = false};
}

// An index beyond the end gets an error, which the workload does not compare.
ModelStep set_step(const std::string& key, std::size_t index, const std::string& item) {
  return {.command = {"LSET", key, std::to_string(index), item},
          .apply = [index, item](ModelState& list) {
            if (index >= list.size()) {
              return std::string("an error");
            }
            list[index] = item;
            return std::string("OK");
          }};
}

ModelStep range_step(const std::string& key, std::int64_t first) {
  return {.command = {"LRANGE", key, std::to_string(first), "-1"},
          .apply =
              [first](const ModelState& list) {
                return fmt::to_string(
                    fmt::join(list.begin() + std::min(first, std::ssize(list)), list.end(), ","));
              },
          .writes = false};
}

ModelStep trim_step(const std::string& key, std::int64_t first) {
  return {.command = {"LTRIM", key, std::to_string(first), "-1"},
          .apply = [first](ModelState& list) {
            list.erase(list.begin(), list.begin() + std::min(first, std::ssize(list)));
            return std::string("OK");
          }};
}

ModelStep draw_list_step(base::Prng& prng, const std::string& key, const ModelState& likely) {
  if (std::ssize(likely) < kRefilledItems) {
    return refill_step(prng, key);
  }
  const std::size_t index = prng.below(likely.size());
  const std::string item = random_item(prng);
  const std::uint64_t percent = prng.below(100);
  if (percent < 20) {
    return remove_step(key, item, prng.between(-2, 2));
  }
  if (percent < 25) {
    return remove_step(key, kCommonItem, 0);
  }
  if (percent < 43) {
    return insert_step(prng, key);
  }
  if (percent < 63) {
    return find_step(prng, key);
  }
  if (percent < 71) {
    return index_step(key, index);
  }
  if (percent < 79) {
    return set_step(key, index, item);
  }
  if (percent < 89) {
    return range_step(key, static_cast<std::int64_t>(index / 2));
  }
  if (percent < 92) {
    return trim_step(key, static_cast<std::int64_t>(index));
  }
  return percent < 96 ? push_step(key, true, {item}) : pop_step(key);
}

std::vector<ModelStep> read_list(const std::string& key) { return {range_step(key, 0)}; }

}  // namespace

Model long_list_model() { return {.initial = {}, .draw = draw_list_step, .read_all = read_list}; }

}  // namespace ostraka::sim::internal
