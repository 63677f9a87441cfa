// Tests the parsing of the shards' replies for a committed transaction.
#include "routing/txn/commit/committed_results.h"

#include <gtest/gtest.h>

#include <string>

namespace ostraka::txn {
namespace {

std::string accepted_with(std::optional<std::int64_t> timestamp) {
  std::string results;
  codec::ResultWriter out(results);
  out.ok();
  if (timestamp.has_value()) {
    out.integer(*timestamp);
  }
  return results;
}

TEST(CommittedResults, GivesTheTimestampAndThenEachResult) {
  std::string value;
  codec::ResultWriter(value).bytes("v");
  const std::string answer = accepted_with(77) + value;
  base::ByteView rest = answer;
  EXPECT_EQ(take_commit_timestamp(rest), 77);
  EXPECT_EQ(take_committed_result(rest), value);
  EXPECT_TRUE(rest.empty());
}

TEST(CommittedResultsDeathTest, AMissingTimestampOrResultHasNoDefault) {
  for (const std::string& answer : {accepted_with(std::nullopt), accepted_with(0)}) {
    base::ByteView rest = answer;
    EXPECT_DEATH(static_cast<void>(take_commit_timestamp(rest)), "has a timestamp");
  }
  base::ByteView nothing;
  EXPECT_DEATH(static_cast<void>(take_committed_result(nothing)), "has a result");
}

}  // namespace
}  // namespace ostraka::txn
