// Tests LockRows against a map.
#include "storage/kv/txn/lock_rows.h"

#include "base/prng.h"

#include <gtest/gtest.h>

#include <map>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::kv {
namespace {

using Pairs = std::vector<std::pair<std::string, int>>;

Pairs pairs_of(const LockRows<int>& rows) {
  Pairs pairs;
  for (const auto* const row : rows.sorted()) {
    pairs.emplace_back(row->key, row->value);
  }
  return pairs;
}

TEST(LockRows, HoldWhatAMapHoldsWhileTheyGrowAndShrink) {
  constexpr std::uint64_t kKeys = 3000;
  constexpr int kStepsOfATide = 20'000;
  base::Prng prng(1);
  LockRows<int> rows;
  std::map<std::string, int> model;
  for (int step = 0; step < 4 * kStepsOfATide; ++step) {
    const std::string key = std::to_string(prng.below(kKeys));
    auto* const row = rows.find(key);
    ASSERT_EQ(row != nullptr, model.contains(key)) << step;
    if (prng.chance(step / kStepsOfATide % 2 == 0 ? 90 : 1, 100)) {
      rows.find_or_add(key).value = model[key] = step;
    } else if (row != nullptr) {
      rows.erase(*row);
      model.erase(key);
    }
    if (step % 1000 == 0) {
      ASSERT_EQ(pairs_of(rows), Pairs(model.begin(), model.end())) << step;
    }
  }
  EXPECT_LT(rows.all().capacity(), kKeys / 4);  // the memory was freed with the rows
}

}  // namespace
}  // namespace ostraka::kv
