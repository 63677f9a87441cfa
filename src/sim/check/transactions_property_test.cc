// Tests the isolation checker against a simple model database and a brute-force search.
#include "base/prng.h"
#include "base/testing/seeds_test.h"
#include "sim/check/transactions.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <set>
#include <vector>

namespace ostraka::check {
namespace {

constexpr std::size_t kKeyCount = 3;
constexpr std::array kLevels{Isolation::snapshot, Isolation::serializable,
                             Isolation::strict_serializable};

using Recorded = std::vector<Transaction>;
using Contents = std::array<std::vector<std::uint64_t>, kKeyCount>;

void apply_write(const MicroOperation& operation, Contents& contents) {
  if (operation.access == Access::write) {
    contents[operation.key].clear();
  }
  if (operation.access != Access::read) {
    contents[operation.key].push_back(operation.value);
  }
}

// True if a transaction that began at `snapshot` would overwrite a write that it has not seen.
bool conflicts(const Transaction& transaction, const Contents& snapshot, const Contents& latest) {
  return std::ranges::any_of(transaction.operations, [&](const MicroOperation& operation) {
    return operation.access != Access::read && snapshot[operation.key] != latest[operation.key];
  });
}

Contents after(const Transaction& transaction, Contents contents) {
  for (const MicroOperation& operation : transaction.operations) {
    apply_write(operation, contents);
  }
  return contents;
}

enum class Database : std::uint8_t {
  serial,
  snapshots,  // first committer wins
  careless,   // mixes snapshots, ignores conflicts, reports wrong outcomes and times
};

struct Workload {
  Database database = Database::serial;
  std::size_t count = 0;
  std::uint64_t list_count = 0;  // the other keys are registers
};

void fill_reads(Transaction& transaction, Contents view) {
  for (MicroOperation& operation : transaction.operations) {
    apply_write(operation, view);
    if (operation.access == Access::read) {
      operation.seen = view[operation.key];
    }
  }
}

// `states` receives the empty state and the state after each commit.
Recorded record(const Workload& workload, base::Prng& prng, std::vector<Contents>& states) {
  const bool is_careless = workload.database == Database::careless;
  Recorded history(workload.count);
  std::uint64_t value = 0;
  std::int64_t now = 0;
  states.emplace_back();
  for (Transaction& transaction : history) {
    for (std::uint64_t i = prng.below(4); i < 4; ++i) {
      const std::uint64_t key = prng.below(kKeyCount);
      const Access put = key < workload.list_count ? Access::append : Access::write;
      transaction.operations.push_back(
          {.access = prng.chance(1, 2) ? put : Access::read, .key = key, .value = ++value});
    }
    const auto recent = [&]() -> const Contents& {
      return states[states.size() - 1 - prng.below(std::min<std::size_t>(states.size(), 3))];
    };
    Contents view = workload.database == Database::serial ? states.back() : recent();
    if (const std::uint64_t key = prng.below(kKeyCount); is_careless && prng.chance(1, 2)) {
      view[key] = recent()[key];
    }
    fill_reads(transaction, view);
    const bool commits =
        !prng.chance(1, 10) && (is_careless || !conflicts(transaction, view, states.back()));
    if (commits) {
      states.push_back(after(transaction, states.back()));
    }
    const bool is_reported_ok = commits != (is_careless && prng.chance(1, 20));
    transaction.outcome = prng.chance(1, 8) ? Outcome::unknown
                          : is_reported_ok  ? Outcome::ok
                                            : Outcome::failed;
    now += 2;
    const std::int64_t told = is_careless ? now + prng.between(-4, 4) : now;
    transaction.call_time = told - prng.between(0, 4);
    transaction.return_time = told + prng.between(0, 4);
  }
  return history;
}

// Moves, drops, duplicates or replaces one element of one read.
void garble(Recorded& history, base::Prng& prng) {
  auto& operations = history[prng.below(history.size())].operations;
  std::vector<std::uint64_t>& seen = operations[prng.below(operations.size())].seen;
  if (!seen.empty() && prng.chance(1, 2)) {
    std::swap(seen[prng.below(seen.size())], seen.back());
    seen.resize(seen.size() - prng.below(2));
  } else {
    seen.resize(prng.below(seen.size() + 1));
    seen.push_back(1 + prng.below(3 * history.size()));
  }
}

// The definition, by brute force: a commit order, and a possible snapshot for each transaction.
class EveryOrder {
 public:
  EveryOrder(Isolation level, const Recorded& history)
      : level_(level), history_(history), is_hash_ordered_(history.size()) {}

  bool explains() {
    bool is_complete = true;
    for (std::size_t i = 0; i < history_.size(); ++i) {
      if (is_hash_ordered_[i] || history_[i].outcome == Outcome::failed) {
        continue;
      }
      is_complete = is_complete && history_[i].outcome == Outcome::unknown;
      if (!may_be_next(history_[i])) {
        continue;
      }
      is_hash_ordered_[i] = true;
      states_.push_back(after(history_[i], states_.back()));
      if (explains()) {
        return true;
      }
      states_.pop_back();
      is_hash_ordered_[i] = false;
    }
    return is_complete;
  }

 private:
  [[nodiscard]] bool may_be_next(const Transaction& next) const {
    for (std::size_t i = 0; i < history_.size(); ++i) {
      if (level_ == Isolation::strict_serializable && !is_hash_ordered_[i] &&
          history_[i].outcome == Outcome::ok && history_[i].return_time < next.call_time) {
        return false;
      }
    }
    const auto begins_with = [&](const Contents& snapshot) {
      Contents view = snapshot;
      return !conflicts(next, snapshot, states_.back()) &&
             std::ranges::all_of(next.operations, [&view](const MicroOperation& operation) {
               apply_write(operation, view);
               return operation.access != Access::read || operation.seen == view[operation.key];
             });
    };
    return next.outcome == Outcome::unknown ||
           (level_ == Isolation::snapshot ? std::ranges::any_of(states_, begins_with)
                                          : begins_with(states_.back()));
  }

  Isolation level_;
  const Recorded& history_;
  std::vector<bool> is_hash_ordered_;
  std::vector<Contents> states_{1};
};

void expect_simple_cycle(const IsolationReport& report, Isolation level) {
  std::set<std::size_t> passed;
  for (std::size_t i = 0; i < report.cycle.size(); ++i) {
    EXPECT_EQ(report.cycle[i].to, report.cycle[(i + 1) % report.cycle.size()].from);
    EXPECT_TRUE(passed.insert(report.cycle[i].from).second);
  }
  EXPECT_TRUE(level != Isolation::snapshot || report.anomaly != Anomaly::g2_item);
  EXPECT_TRUE(level == Isolation::strict_serializable || !report.needs_real_time);
}

TEST(TransactionsOfAModel, ThatIsSerialAreValidAtEveryLevel) {
  for (std::uint64_t seed = 0; seed < base::testing::seeds_tried(400, 50); ++seed) {
    base::Prng prng(seed);
    std::vector<Contents> states;
    const Recorded history = record({Database::serial, 60, seed % 4}, prng, states);
    for (const Isolation level : kLevels) {
      const IsolationReport report = check_isolation(level, history);
      ASSERT_EQ(report.verdict, Verdict::valid) << seed << ": " << explain(report, history);
    }
  }
}

TEST(TransactionsOfAModel, WithSnapshotsShowWriteSkewAndNothingElse) {
  std::set<std::string> found;
  for (std::uint64_t seed = 0; seed < base::testing::seeds_tried(400, 50); ++seed) {
    base::Prng prng(seed);
    std::vector<Contents> states;
    const Recorded history = record({Database::snapshots, 60, seed % 4}, prng, states);
    const IsolationReport report = check_isolation(Isolation::snapshot, history);
    ASSERT_EQ(report.verdict, Verdict::valid) << seed << ": " << explain(report, history);
    found.insert(anomaly_name(check_isolation(Isolation::serializable, history)));
  }
  found.erase("");
  EXPECT_EQ(found, std::set<std::string>{"G2-item"});
}

// A history with a valid order is never rejected. For lists, a history without one is never
// accepted; under snapshot isolation that needs a final read of every key.
TEST(TransactionsAtRandom, AreJudgedAsByTryingEveryOrder) {
  std::set<Anomaly> found;
  for (std::uint64_t seed = 0; seed < base::testing::seeds_tried(30'000, 100); ++seed) {
    base::Prng prng(seed);
    const Workload workload{
        .database = prng.chance(1, 3) ? Database::snapshots : Database::careless,
        .count = 2 + prng.below(4),
        .list_count = std::min<std::uint64_t>(prng.below(5), kKeyCount)};
    std::vector<Contents> states;
    Recorded history = record(workload, prng, states);
    const bool is_garbled = prng.chance(1, 4);
    if (is_garbled) {
      garble(history, prng);
    }
    const bool ends_with_read = prng.chance(1, 2);
    if (ends_with_read) {
      history.push_back({.call_time = 100, .return_time = 101});
      for (std::uint64_t key = 0; key < kKeyCount; ++key) {
        history.back().operations.push_back({.key = key, .seen = states.back()[key]});
      }
    }
    for (const Isolation level : kLevels) {
      const IsolationReport report = check_isolation(level, history);
      ASSERT_NE(report.verdict, Verdict::undecided) << seed;
      const bool is_valid = report.verdict == Verdict::valid;
      const bool is_exact =
          workload.list_count == kKeyCount && (level != Isolation::snapshot || ends_with_read);
      if (!is_valid || is_exact) {
        ASSERT_EQ(is_valid, EveryOrder(level, history).explains())
            << seed << ": " << explain(report, history);
      }
      expect_simple_cycle(report, level);
      found.insert(report.anomaly);
    }
  }
  // Every anomaly occurs, and so do valid histories.
  EXPECT_GE(found.size(), base::testing::kIsSanitized ? 8U : 13U);
}

}  // namespace
}  // namespace ostraka::check
