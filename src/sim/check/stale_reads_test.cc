#include "sim/check/stale_reads.h"

#include "sim/check/linearizability.h"

#include <gtest/gtest.h>

#include <limits>
#include <vector>

namespace ostraka::check {
namespace {

Operation write_at(std::int64_t time, ValueId value) {
  return {.function = Function::write,
          .key = "k",
          .argument = value,
          .call_time = time,
          .return_time = time + 1};
}

Operation read_at(std::int64_t time, ValueId value) {
  return {.process = 1,
          .function = Function::read,
          .key = "k",
          .observed = value,
          .call_time = time,
          .return_time = time + 1};
}

Verdict with_staleness(std::vector<Operation> history, std::int64_t staleness) {
  allow_staleness(history, staleness);
  return check_linearizable(Model::value, history).verdict;
}

TEST(BoundedStaleness, AcceptsAValueUntilTheBoundHasPassedSinceItWasOverwritten) {
  const std::vector history{write_at(0, 1), write_at(10, 2), read_at(111, 1)};
  EXPECT_EQ(with_staleness(history, 100), Verdict::valid);
  EXPECT_EQ(with_staleness(history, 99), Verdict::invalid);
}

TEST(BoundedStaleness, LetsReadsGoBackWithinTheBound) {
  const std::vector history{write_at(0, 1), write_at(10, 2), read_at(20, 2), read_at(30, 1)};
  EXPECT_EQ(with_staleness(history, 50), Verdict::valid);
  EXPECT_EQ(with_staleness(history, 0), Verdict::invalid);
}

TEST(BoundedStaleness, NoBoundExplainsAValueFromTheFutureOrAStaleCompareAndSet) {
  constexpr std::int64_t kAny = std::numeric_limits<std::int64_t>::max();
  EXPECT_EQ(with_staleness({read_at(-5, 1), write_at(10, 1)}, kAny), Verdict::invalid);
  Operation swap = write_at(20, 3);
  swap.function = Function::compare_and_set;
  swap.expected = 1;
  swap.swapped = true;
  EXPECT_EQ(with_staleness({write_at(0, 1), write_at(10, 2), swap}, kAny), Verdict::invalid);
}

// Appends to key 1, then to key 2, and then a read of both.
Verdict prefix_verdict(std::vector<std::uint64_t> first, std::vector<std::uint64_t> second) {
  std::vector<Transaction> history{
      {.call_time = 0, .return_time = 1, .operations = {{Access::append, 1, 7}}},
      {.call_time = 2, .return_time = 3, .operations = {{Access::append, 2, 8}}},
      {.call_time = 90,
       .return_time = 91,
       .operations = {{Access::read, 1, 0, std::move(first)},
                      {Access::read, 2, 0, std::move(second)}}}};
  allow_any_prefix(history);
  return check_isolation(Isolation::strict_serializable, history).verdict;
}

TEST(ConsistentPrefix, AcceptsEveryPrefixOfTheWritesAndNothingElse) {
  EXPECT_EQ(prefix_verdict({}, {}), Verdict::valid);
  EXPECT_EQ(prefix_verdict({7}, {}), Verdict::valid);
  EXPECT_EQ(prefix_verdict({7}, {8}), Verdict::valid);
  EXPECT_EQ(prefix_verdict({}, {8}), Verdict::invalid);  // the answer before the question
}

}  // namespace
}  // namespace ostraka::check
