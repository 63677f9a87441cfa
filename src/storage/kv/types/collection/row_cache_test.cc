// Tests buffered rows, the row cache and the engine against one map.
#include "base/prng.h"
#include "storage/kv/test_world.h"
#include "storage/kv/types/collection/elements.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::kv::testing {
namespace {

class KeptRows {
 public:
  using Rows = std::vector<std::pair<std::string, std::string>>;

  explicit KeptRows(std::size_t budget_bytes) : budget(budget_bytes) {}

  static std::string row(std::uint64_t number) {
    return std::to_string(10'000 + number) + std::string(number % 97 == 0 ? 5000 : 100, '.');
  }
  std::unique_ptr<RowIterator> iter(std::uint64_t lower, std::uint64_t upper, bool forward) const {
    return elements.iter({.lower = row(lower), .upper = row(upper), .forward = forward});
  }
  static Rows take(std::unique_ptr<RowIterator> iter, std::size_t most) {
    Rows rows;
    for (; iter->valid() && rows.size() < most; iter->step()) {
      rows.emplace_back(iter->key(), iter->value());
    }
    EXPECT_TRUE(iter->status().has_value());
    return rows;
  }
  void write_batch() {
    ASSERT_TRUE(world.engine().write(*batch).has_value());
    batch->clear();
  }
  void store() {
    elements.emit(*batch);
    write_batch();
    elements.clear_pending();
  }

  World world;
  base::Budget budget;
  std::unique_ptr<port::WriteBatch> no_batch;
  OldVersionWriter old_versions{no_batch};
  Elements elements{world.engine(), old_versions, std::size_t{1} << 20, &budget};
  std::unique_ptr<port::WriteBatch> batch = world.engine().new_batch();
};

TEST(RowCache, ChangesNoResultWhateverItsSize) {
  constexpr std::uint64_t kRows = 400;
  for (const std::size_t bytes : {0U, 12'000U, 40'000U, 1'000'000U}) {
    KeptRows kept(bytes);
    std::map<std::string, std::string> model;
    base::Prng prng(bytes);
    const auto change_and_compare = [&] {
      for (std::uint64_t changes = prng.below(30); changes > 0; --changes) {
        const std::string row = KeptRows::row(prng.below(kRows));
        if (prng.below(2) == 0) {
          kept.elements.put(
              row, model[row] = std::string(prng.chance(1, 20) ? 5000 : prng.below(9), 'v'));
        } else {
          kept.elements.remove(row);
          model.erase(row);
        }
      }
      const std::string asked = KeptRows::row(prng.below(kRows));
      std::string value;
      ASSERT_EQ(kept.elements.get(asked, value).value(), model.contains(asked));
      ASSERT_TRUE(!model.contains(asked) || value == model[asked]);
      const std::uint64_t lower = prng.below(kRows);
      const std::uint64_t upper = lower + prng.below(kRows);
      const bool forward = prng.below(2) == 0;
      const std::size_t most = std::size_t{1} << prng.below(9);
      KeptRows::Rows wanted(model.lower_bound(KeptRows::row(lower)),
                            model.lower_bound(KeptRows::row(upper)));
      if (!forward) {
        std::ranges::reverse(wanted);
      }
      wanted.resize(std::min(wanted.size(), most));
      auto begun = kept.iter(lower, upper, forward);
      // May evict the first iterator's page.
      KeptRows::take(kept.iter(prng.below(kRows), kRows, true), 20);
      ASSERT_TRUE(KeptRows::take(std::move(begun), most) == wanted) << bytes;
    };
    for (int round = 0; round < 150 && !HasFailure(); ++round) {
      change_and_compare();
      kept.elements.emit(*kept.batch);  // and the engine refuses it for now
      change_and_compare();
      kept.elements.emit(*kept.batch);
      kept.elements.leave();
      change_and_compare();
      kept.write_batch();
      change_and_compare();
      const auto applied = model;
      Elements::DryRunWrites tried;
      kept.elements.begin_dry_run(tried);
      change_and_compare();
      kept.elements.end_dry_run(tried);
      model = applied;
      kept.elements.finish_write();
      if (prng.below(2) == 0) {
        kept.store();
      }
      EXPECT_LE(kept.budget.used(), bytes);
    }
    EXPECT_EQ(kept.budget.used() > 0, bytes > 0);
  }
}

TEST(RowCache, TheEngineIsAskedOnceUntilAllIsForgotten) {
  KeptRows kept(100'000);
  EXPECT_FALSE(kept.iter(1, 9, true)->valid());
  kept.batch->put(kElementFamily, KeptRows::row(5), "behind its back");
  kept.write_batch();
  EXPECT_FALSE(kept.iter(2, 8, false)->valid());
  kept.elements.cache().clear();
  EXPECT_TRUE(kept.iter(2, 8, false)->valid());
}

TEST(RowCache, ARowThatComesAndGoesLeavesNothingToStepOver) {
  KeptRows kept(100'000);
  EXPECT_FALSE(kept.iter(1, 9, true)->valid());
  kept.elements.put(KeptRows::row(5), "v");
  kept.elements.remove(KeptRows::row(5));
  EXPECT_TRUE(kept.elements.is_idle());
  EXPECT_EQ(kept.elements.bytes(), 0U);
}

TEST(RowCache, AScanOutlivesTheRemovalOfTheRowThatItStandsOn) {
  for (const std::size_t bytes : {0U, 100'000U}) {
    KeptRows kept(bytes);
    for (std::uint64_t i = 1; i <= 3; ++i) {
      kept.elements.put(KeptRows::row(i), "v", true);
    }
    std::uint64_t seen = 0;
    for (const auto iter = kept.iter(1, 9, true); iter->valid(); iter->step()) {
      EXPECT_EQ(iter->key(), KeptRows::row(++seen));
      kept.elements.remove(iter->key());
    }
    EXPECT_EQ(seen, 3U);
  }
}

}  // namespace
}  // namespace ostraka::kv::testing
