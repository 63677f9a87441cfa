// Tests the encoding of pub/sub messages and subscriber counts.
#include "codec/peer/pubsub.h"

#include <gtest/gtest.h>

namespace ostraka::codec {
namespace {

TEST(Publication, MessagesComeBackInOrder) {
  std::string frame;
  append({.kind = ChannelKind::channel, .channel = "news", .message = "one"}, frame);
  append({.kind = ChannelKind::shard, .channel = "", .message = std::string_view("\0\r\n", 3)},
         frame);
  base::Reader in(frame);
  const auto first = next_message(in);
  ASSERT_TRUE(first.has_value());
  EXPECT_EQ(first->channel, "news");
  EXPECT_EQ(first->message, "one");
  const auto second = next_message(in);
  ASSERT_TRUE(second.has_value());
  EXPECT_EQ(second->kind, ChannelKind::shard);
  EXPECT_EQ(second->message.size(), 3U);
  EXPECT_FALSE(next_message(in).has_value());
  EXPECT_TRUE(in.finished());
}

TEST(Publication, CountsComeBack) {
  std::string frame;
  append({.kind = ChannelKind::pattern, .name = "n*", .count = 300}, frame);
  base::Reader in(frame);
  const auto count = next_count(in);
  ASSERT_TRUE(count.has_value());
  EXPECT_EQ(count->kind, ChannelKind::pattern);
  EXPECT_EQ(count->name, "n*");
  EXPECT_EQ(count->count, 300U);
}

TEST(Publication, TruncatedOrUnknownInputFails) {
  std::string frame;
  append({.kind = ChannelKind::channel, .channel = "news", .message = "one"}, frame);
  for (std::size_t size = 1; size < frame.size(); ++size) {
    base::Reader in(base::ByteView(frame).substr(0, size));
    EXPECT_FALSE(next_message(in).has_value());
    EXPECT_FALSE(in.ok()) << size;
  }
  frame[0] = 3;
  base::Reader in(frame);
  EXPECT_FALSE(next_message(in).has_value());
  EXPECT_FALSE(in.ok());
}

}  // namespace
}  // namespace ostraka::codec
