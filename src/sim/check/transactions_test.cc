// Tests the isolation checker on histories with known anomalies.
#include "sim/check/transactions.h"

#include "base/testing/seeds_test.h"

#include <gtest/gtest.h>

#include <utility>

namespace ostraka::check {
namespace {

class Transactions : public ::testing::Test {
 protected:
  using All = std::vector<Transaction>;
  using Operations = std::vector<MicroOperation>;
  static constexpr std::uint64_t kX = 0;
  static constexpr std::uint64_t kY = 1;
  static constexpr std::uint64_t kZ = 2;

  static MicroOperation a(std::uint64_t key, std::uint64_t value) {
    return {.access = Access::append, .key = key, .value = value};
  }
  static MicroOperation w(std::uint64_t key, std::uint64_t value) {
    return {.access = Access::write, .key = key, .value = value};
  }
  static MicroOperation r(std::uint64_t key, std::vector<std::uint64_t> seen) {
    return {.key = key, .seen = std::move(seen)};
  }
  // Transactions without times are all concurrent.
  static Transaction ok(Operations operations, std::int64_t call = 0, std::int64_t done = 100) {
    return {.call_time = call, .return_time = done, .operations = std::move(operations)};
  }
  static Transaction failed(Operations operations) {
    return {.outcome = Outcome::failed, .operations = std::move(operations)};
  }
  static Transaction unknown(Operations operations, std::int64_t call = 0) {
    return {.outcome = Outcome::unknown, .call_time = call, .operations = std::move(operations)};
  }

  // The weakest violated level, followed by its anomaly. The stronger levels must agree.
  static std::string judged(const All& history) {
    std::string found;
    std::string first;
    for (const auto& [level, name] : {std::pair(Isolation::snapshot, ""),
                                      {Isolation::serializable, "serializable: "},
                                      {Isolation::strict_serializable, "strict: "}}) {
      const IsolationReport report = check_isolation(level, history);
      if (report.verdict == Verdict::undecided) {
        return "undecided: " + report.reason;
      }
      if (found.empty() && report.verdict == Verdict::invalid) {
        first = anomaly_name(report);
        found = name + first;
      }
      EXPECT_EQ(anomaly_name(report), first) << name;
    }
    return found.empty() ? "valid" : found;
  }

  static std::string explained(const All& history) {
    const Spelling spelling{.keys = {"x", "y"}};
    return explain(check_isolation(Isolation::strict_serializable, history, spelling), history,
                   spelling);
  }
};

TEST_F(Transactions, InTurnAreValid) {
  EXPECT_EQ(judged({}), "valid");
  EXPECT_EQ(judged({ok({}), ok({r(kX, {})})}), "valid");
  EXPECT_EQ(judged({ok({a(kX, 1), r(kX, {1}), a(kX, 2), w(kY, 1)}, 1, 2),
                    ok({r(kY, {1}), w(kY, 2), w(kY, 3), r(kY, {3}), a(kX, 3)}, 3, 4),
                    ok({r(kX, {1, 2, 3}), r(kY, {3})}, 5, 6)}),
            "valid");
}

TEST_F(Transactions, AgreeWithThemselves) {
  EXPECT_EQ(judged({ok({a(kX, 1), r(kX, {})})}), "internal");
  EXPECT_EQ(judged({ok({a(kX, 1)}), ok({r(kX, {}), r(kX, {1})})}), "internal");
  EXPECT_EQ(judged({ok({a(kX, 1)}), ok({a(kX, 2), r(kX, {2, 1})})}), "internal");
  EXPECT_EQ(judged({ok({r(kX, {1}), a(kX, 1)})}), "internal");
  EXPECT_EQ(judged({ok({w(kX, 1)}), ok({w(kX, 2), r(kX, {1})})}), "internal");
  EXPECT_EQ(judged({ok({r(kX, {1}), w(kX, 1)})}), "internal");
}

TEST_F(Transactions, ReadWhatWasWrittenOnce) {
  EXPECT_EQ(judged({ok({a(kY, 1)}), ok({r(kX, {1})})}), "garbage-read");
  EXPECT_EQ(judged({ok({w(kX, 1)}), ok({r(kX, {2})})}), "garbage-read");
  EXPECT_EQ(judged({ok({w(kX, 1)}), ok({w(kX, 2)}), ok({r(kX, {1, 2})})}), "garbage-read");
  EXPECT_EQ(judged({ok({a(kX, 1), a(kX, 2)}), ok({r(kX, {1, 2})}), ok({r(kX, {9})})}),
            "garbage-read");
  EXPECT_EQ(judged({ok({a(kX, 1)}), ok({r(kX, {1, 1})})}), "duplicate-element");
  EXPECT_EQ(judged({ok({a(kX, 1), r(kX, {1, 1})})}), "duplicate-element");
}

TEST_F(Transactions, ReadNothingAbortedOrIntermediate) {
  EXPECT_EQ(judged({failed({a(kX, 1)}), ok({r(kX, {1})})}), "G1a");
  EXPECT_EQ(judged({failed({a(kX, 1)}), ok({a(kX, 2)}), ok({r(kX, {1, 2})})}), "G1a");
  EXPECT_EQ(judged({failed({w(kX, 1)}), ok({r(kX, {1})})}), "G1a");
  EXPECT_EQ(judged({ok({a(kX, 1), a(kX, 2)}), ok({r(kX, {1})})}), "G1b");
  EXPECT_EQ(judged({ok({a(kX, 1), a(kX, 2)}), ok({a(kX, 3), r(kX, {1, 3})})}), "G1b");
  EXPECT_EQ(judged({ok({w(kX, 1), w(kX, 2)}), ok({r(kX, {1})})}), "G1b");
}

TEST_F(Transactions, SeeOneOrderOfAList) {
  EXPECT_EQ(judged({ok({a(kX, 1)}), ok({a(kX, 2)}), ok({r(kX, {1, 2})}), ok({r(kX, {2})})}),
            "incompatible-order");
  EXPECT_EQ(judged({ok({a(kX, 1), a(kX, 2)}), ok({r(kX, {2, 1})})}), "incompatible-order");
  EXPECT_EQ(judged({ok({a(kX, 1), a(kX, 2)}), ok({r(kX, {2})})}), "incompatible-order");
}

TEST_F(Transactions, LoseNoUpdate) {
  EXPECT_EQ(judged({ok({r(kX, {}), a(kX, 1)}), ok({r(kX, {}), a(kX, 2)})}), "lost-update");
  EXPECT_EQ(judged({ok({w(kX, 1)}), ok({r(kX, {1}), w(kX, 2)}), ok({r(kX, {1}), w(kX, 3)})}),
            "lost-update");
  EXPECT_EQ(judged({ok({r(kX, {}), a(kX, 1)}), failed({r(kX, {}), a(kX, 2)})}), "valid");
}

TEST_F(Transactions, WriteInOneOrder) {
  EXPECT_EQ(judged({ok({a(kX, 1), a(kY, 1)}), ok({a(kX, 2), a(kY, 2)}),
                    ok({r(kX, {1, 2}), r(kY, {2, 1})})}),
            "G0");
  EXPECT_EQ(judged({ok({a(kX, 1), a(kX, 3)}), ok({a(kX, 2)}), ok({r(kX, {1, 2})})}), "G0");
}

TEST_F(Transactions, DoNotReadFromEachOther) {
  EXPECT_EQ(judged({ok({a(kX, 1), r(kY, {1})}), ok({a(kY, 1), r(kX, {1})})}), "G1c");
  EXPECT_EQ(judged({ok({w(kX, 1), r(kY, {1})}), ok({w(kY, 1), r(kX, {1})})}), "G1c");
  EXPECT_EQ(judged({ok({r(kX, {2}), w(kX, 1)}), ok({r(kX, {1}), w(kX, 2)})}), "G1c");
}

TEST_F(Transactions, SeeAllOfAnotherOrNothing) {
  EXPECT_EQ(judged({ok({a(kX, 1), a(kY, 1)}), ok({r(kX, {}), r(kY, {1})})}), "G-single");
  EXPECT_EQ(judged({ok({a(kX, 1), a(kY, 1)}), ok({r(kX, {}), a(kX, 2), r(kY, {1})})}), "G-single");
  EXPECT_EQ(judged({ok({w(kX, 1), w(kY, 1)}), ok({r(kX, {}), r(kY, {1})})}), "G-single");
  EXPECT_EQ(
      judged({ok({w(kX, 1), w(kY, 1)}), ok({w(kX, 2), w(kY, 2)}), ok({r(kX, {1}), r(kY, {2})})}),
      "G-single");
}

TEST_F(Transactions, SeeNoLongFork) {
  for (const auto put : {a, w}) {
    EXPECT_EQ(judged({ok({put(kX, 1)}), ok({put(kY, 1)}), ok({r(kX, {1}), r(kY, {})}),
                      ok({r(kX, {}), r(kY, {1})})}),
              "G-nonadjacent");
  }
}

TEST_F(Transactions, SkewTheirWritesOnlyUnderSnapshots) {
  for (const auto put : {a, w}) {
    EXPECT_EQ(judged({ok({r(kX, {}), put(kY, 1)}), ok({r(kY, {}), put(kX, 1)})}),
              "serializable: G2-item");
    EXPECT_EQ(judged({ok({put(kX, 1), put(kY, 1)}), ok({r(kX, {1}), put(kY, 2)}),
                      ok({r(kY, {1}), put(kX, 2)})}),
              "serializable: G2-item");
    // The anomaly needs the read-only transaction.
    EXPECT_EQ(judged({ok({r(kX, {}), r(kY, {}), put(kX, 1)}), ok({put(kY, 1)}),
                      ok({r(kX, {}), r(kY, {1})})}),
              "serializable: G2-item");
  }
}

TEST_F(Transactions, KeepRealTimeOnlyWhenStrict) {
  EXPECT_EQ(judged({ok({a(kX, 1)}, 1, 2), ok({a(kX, 2)}, 3, 4), ok({r(kX, {2, 1})})}),
            "strict: G0-realtime");
  for (const auto put : {a, w}) {
    EXPECT_EQ(judged({ok({r(kX, {1})}, 1, 2), ok({put(kX, 1)}, 3, 4)}), "strict: G1c-realtime");
    EXPECT_EQ(judged({ok({put(kX, 1)}, 1, 2), ok({r(kX, {})}, 3, 4)}), "strict: G-single-realtime");
    EXPECT_EQ(judged({ok({put(kX, 1)}, 1, 2), ok({r(kX, {})}, 2, 4)}), "valid");
    EXPECT_EQ(judged({ok({put(kX, 1)}, 1, 2), ok({r(kY, {})}, 3, 9), ok({put(kY, 1)}),
                      ok({r(kY, {1}), r(kX, {})})}),
              "strict: G-nonadjacent-realtime");
    EXPECT_EQ(judged({ok({put(kX, 1)}, 1, 2), ok({r(kY, {})}, 3, 4), ok({r(kX, {}), put(kY, 1)})}),
              "strict: G2-item-realtime");
  }
}

TEST_F(Transactions, ReadNoStaleRegisterWhenStrict) {
  EXPECT_EQ(judged({ok({w(kX, 1)}, 1, 2), ok({w(kX, 2)}, 3, 4), ok({r(kX, {1})}, 5, 6)}),
            "strict: G-single-realtime");
  EXPECT_EQ(judged({ok({w(kX, 1)}, 1, 3), ok({w(kX, 2)}, 2, 4), ok({r(kX, {1})}, 5, 6)}), "valid");
  EXPECT_EQ(judged({ok({w(kX, 1)}), ok({w(kX, 2)}), ok({r(kX, {1})}, 1, 2), ok({r(kX, {2})}, 3, 4),
                    ok({r(kX, {1})}, 5, 6)}),
            "strict: G-single-realtime");
}

TEST_F(Transactions, OfUnknownOutcomeCountOnceTheyAreSeen) {
  EXPECT_EQ(judged({unknown({a(kX, 1), r(kY, {9})}), ok({r(kX, {})}, 5, 6)}), "valid");
  EXPECT_EQ(judged({unknown({a(kX, 1)}), ok({r(kX, {})}, 5, 6), ok({r(kX, {1})}, 7, 8)}), "valid");
  EXPECT_EQ(judged({unknown({a(kX, 1)}), ok({r(kX, {1})}, 5, 6), ok({r(kX, {})}, 7, 8)}),
            "strict: G-single-realtime");
  EXPECT_EQ(judged({unknown({a(kX, 1)}, 7), ok({r(kX, {1})}, 5, 6)}), "strict: G1c-realtime");
  EXPECT_EQ(judged({unknown({a(kX, 1), a(kY, 1)}), ok({r(kX, {1}), r(kY, {})})}), "G-single");
}

TEST_F(Transactions, ThatBreakTheRulesOfAHistoryAreUndecided) {
  EXPECT_EQ(judged({ok({a(kX, 1)}), failed({a(kX, 1)})}), "undecided: 1 is written twice to key 0");
  EXPECT_EQ(judged({ok({a(kX, 1), w(kX, 2)})}), "undecided: key 0 is both appended to and written");
  EXPECT_EQ(judged({ok({}, 2, 1)}), "undecided: T0 returns before its call");
}

TEST_F(Transactions, BeyondTheBudgetAreUndecided) {
  const All history{ok({a(kX, 1)}), ok({r(kX, {1})}), ok({r(kX, {1})})};
  for (const IsolationBudget budget : {IsolationBudget{.steps_max = 5}, {.dependencies_max = 1}}) {
    EXPECT_EQ(check_isolation(Isolation::snapshot, history, {}, budget).verdict,
              Verdict::undecided);
  }
}

// The limits that README.md states.
TEST_F(Transactions, PassWhereOnlyASearchOverWriteOrdersWouldFindTheAnomaly) {
  EXPECT_EQ(judged({ok({r(kX, {}), a(kY, 1), a(kZ, 1)}), ok({r(kY, {}), a(kX, 1), a(kZ, 2)})}),
            "serializable: G2-item");
  EXPECT_EQ(judged({ok({w(kX, 1), w(kY, 1)}), ok({r(kY, {1}), w(kZ, 1)}),
                    ok({r(kZ, {1}), w(kX, 2), w(kZ, 2)}), ok({r(kZ, {2}), w(kZ, 3)}),
                    ok({r(kZ, {3}), r(kX, {1})})}),
            "valid");
}

TEST_F(Transactions, AreExplainedEdgeByEdge) {
  EXPECT_EQ(explained({ok({a(kX, 1), a(kY, 2)}), ok({r(kX, {}), r(kY, {2})}), ok({a(kX, 3)})}),
            "G-single: a transaction missed a write of one that comes before it\n"
            "  T0: process 0, ok [0 .. 100]: append x 1, append y 2\n"
            "  T1: process 0, ok [0 .. 100]: r x [], r y [2]\n"
            "  T0 before T1 (wr): T0 appended 2 to key y, and T1 read key y as [2]\n"
            "  T1 before T0 (rw): T1 read key x as [], before T0 appended 1 to key x\n");
  EXPECT_EQ(explained({ok({w(kX, 1)}, 1, 2), ok({w(kX, 2)}, 3, 4), ok({r(kX, {1})}, 5, 6)}),
            "G-single-realtime: a transaction missed a write of one that comes before it\n"
            "  T0: process 0, ok [1 .. 2]: w x 1\n"
            "  T1: process 0, ok [3 .. 4]: w x 2\n"
            "  T2: process 0, ok [5 .. 6]: r x 1\n"
            "  T1 before T2 (realtime): T1 ended before T2 began\n"
            "  T2 before T1 (rw): T2 read key x as 1, before T1 wrote 2 to key x (there T0 wrote 1 "
            "and T1 wrote 2, and T0 ended before T1 began)\n");
}

TEST_F(Transactions, InALongChainGiveAShortCycle) {
  const std::uint64_t count = base::testing::seeds_tried(100'000, 100);
  All history{ok({w(kX, 0), w(kY, 0)}, 0, 1)};
  for (std::uint64_t i = 1; i < count; ++i) {
    const auto now = static_cast<std::int64_t>(2 * i);
    history.push_back(ok({r(kX, {i - 1}), w(kX, i)}, now, now + 1));
  }
  EXPECT_EQ(check_isolation(Isolation::strict_serializable, history).verdict, Verdict::valid);
  history.push_back(
      ok({r(kY, {})}, history.back().return_time + 1, history.back().return_time + 2));
  EXPECT_EQ(check_isolation(Isolation::strict_serializable, history).cycle.size(), 2U);
}

// Each transaction of the first half precedes each of the second, by real time and by rw edges.
TEST_F(Transactions, AllAtOnceNeedFewDependencies) {
  const std::uint64_t half = base::testing::seeds_tried(20'000, 100);
  All history;
  for (std::uint64_t i = 0; i < half; ++i) {
    history.push_back(ok({r(kX, {}), w(kY, i)}, 1, 2));
    history.push_back(ok({a(kX, i), w(kY, half + i)}, 3, 4));
  }
  EXPECT_EQ(
      check_isolation(Isolation::strict_serializable, history, {}, {.dependencies_max = 20 * half})
          .verdict,
      Verdict::valid);
}

}  // namespace
}  // namespace ostraka::check
