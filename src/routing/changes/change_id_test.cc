#include "routing/changes/change_id.h"

#include <gtest/gtest.h>

#include <vector>

namespace ostraka::changes {
namespace {

TEST(ChangeId, TheTextShowsMillisecondMicrosecondsAndRank) {
  EXPECT_EQ(codec::text_of(to_stream_id({.timestamp = 1'700'000'000'123'000, .rank = 2})),
            "1700000000123-2");
  EXPECT_EQ(codec::text_of(to_stream_id(ChangeId::end_of(1'700'000'000'123'045))),
            "1700000000123-45999999999");
}

TEST(ChangeId, TheClientsFormKeepsTheValueAndTheOrder) {
  const std::vector<ChangeId> ascending = {{5'000, 1},  {5'000, 2},         ChangeId::end_of(5'000),
                                           {5'001, 1},  {5'999, kLastRank}, {6'000, 1},
                                           kChangeIdMax};
  codec::StreamId before;
  for (const ChangeId id : ascending) {
    EXPECT_EQ(from_stream_id(to_stream_id(id)), id);
    EXPECT_EQ(from_stream_id(to_stream_id(id, kIdTagMax)), id);
    EXPECT_EQ(tag_of(to_stream_id(id, kIdTagMax)), kIdTagMax);
    EXPECT_LT(before, to_stream_id(id));
    before = to_stream_id(id);
  }
}

TEST(ChangeId, AnyPairOfNumbersIsACursor) {
  EXPECT_EQ(from_stream_id({.ms = 5, .number = codec::kStreamNumberMax}), ChangeId::end_of(5'999));
  EXPECT_EQ(from_stream_id({.ms = 5}).finished_timestamp(), 4'999);
  EXPECT_EQ(from_stream_id(codec::kStreamIdMax), kChangeIdMax);
}

}  // namespace
}  // namespace ostraka::changes
