#include "gateway/resp/command/argument_cursor.h"

#include <gtest/gtest.h>

#include <vector>

namespace ostraka::gateway::resp {
namespace {

TEST(ArgumentCursor, TakesAnOptionOnlyWithItsValues) {
  const std::vector<base::ByteView> args{"LiMiT", "7"};
  ArgumentCursor in(args);
  EXPECT_FALSE(in.take("count"));
  EXPECT_FALSE(in.take("limit", 2));
  EXPECT_TRUE(in.take("limit", 1));
  EXPECT_EQ(in.integer(), 7);
  EXPECT_FALSE(in.has_more());
  EXPECT_TRUE(in.ok());
}

TEST(ArgumentCursor, KeepsTheFirstErrorAndDiscardsTheRest) {
  const std::vector<base::ByteView> args{"x", "nx"};
  ArgumentCursor in(args);
  in.require(in.integer() > 0, "ERR too small");
  EXPECT_FALSE(in.take("nx"));
  EXPECT_EQ(in.word(), "");
  EXPECT_EQ(in.error(), text::kNotInteger);
}

TEST(ArgumentCursor, AMissingArgumentIsASyntaxError) {
  const std::vector<base::ByteView> args{"a"};
  ArgumentCursor in(args);
  EXPECT_TRUE(in.words(2).empty());
  EXPECT_EQ(in.error(), text::kSyntax);
}

}  // namespace
}  // namespace ostraka::gateway::resp
