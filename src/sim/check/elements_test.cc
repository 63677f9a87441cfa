// Tests of the list and set element checker.
#include "sim/check/elements.h"

#include <gtest/gtest.h>

#include <utility>

namespace ostraka::check {
namespace {

class Elements : public ::testing::Test {
 protected:
  using enum ElementFunction;

  static ElementOperation unanswered(ElementFunction function, std::vector<std::uint64_t> which) {
    return {.function = function, .elements = std::move(which), .unknown = true};
  }

  // Each operation returns before the next is called.
  static std::string in_turn(std::vector<ElementOperation> history,
                             Container container = Container::set) {
    std::int64_t now = 0;
    for (ElementOperation& operation : history) {
      operation.call_time = ++now;
      operation.return_time = ++now;
    }
    return check_elements(history, container);
  }
};

TEST_F(Elements, ThatWereAcknowledgedOrSeenStayUntilTheyAreTaken) {
  EXPECT_EQ(in_turn({{add, {1, 2}}, {take, {1}}, {miss, {1}}, {read, {2}}}), "");
  EXPECT_EQ(in_turn({{add, {1, 2}}, {read, {2}}}), "lost 1");
  EXPECT_EQ(in_turn({{add, {1}}, {miss, {1}}}), "lost 1");
  EXPECT_EQ(in_turn({{add, {1}}, {read, {}}, {take, {1}}}), "lost 1");
  EXPECT_EQ(in_turn({unanswered(add, {1}), {read, {}}, {read, {1}}}), "");
  EXPECT_EQ(in_turn({unanswered(add, {1}), {read, {1}}, {read, {}}}), "lost 1");
}

TEST_F(Elements, AreThereOnce) {
  EXPECT_EQ(in_turn({{add, {1}}, {read, {1, 1}}}), "has twice 1");
  EXPECT_EQ(in_turn({{add, {1}}, {take, {1}}, {take, {1}}}), "gave out twice 1");
  EXPECT_EQ(in_turn({{add, {1}}, {take, {1}}, {read, {1}}}), "has again what was taken: 1");
  EXPECT_EQ(in_turn({{read, {1}}, {add, {1}}}), "has what nobody added: 1");
  EXPECT_EQ(in_turn({{take, {1}}}), "has what nobody added: 1");
}

TEST_F(Elements, ATakingWithoutAnAnswerExplainsOne) {
  const ElementOperation any = unanswered(take, {});
  EXPECT_EQ(in_turn({{add, {1, 2}}, any, {read, {1, 2}}, {read, {2}}}), "");
  EXPECT_EQ(in_turn({{add, {1, 2}}, any, {read, {}}}), "lost 2");
  EXPECT_EQ(in_turn({{add, {1}}, {read, {}}, any}), "lost 1");
  EXPECT_EQ(in_turn({{add, {1}}, any, {read, {}}, {take, {1}}}), "lost 1");
  EXPECT_EQ(in_turn({{add, {1, 2}}, unanswered(take, {1}), {read, {2}}}), "");
  EXPECT_EQ(in_turn({{add, {1, 2}}, unanswered(take, {1}), {read, {1}}}), "lost 2");
}

TEST_F(Elements, OfAListKeepTheirOrder) {
  const std::vector<ElementOperation> history{{add, {1}}, {add, {2}}, {read, {2, 1}}};
  EXPECT_EQ(in_turn(history, Container::set), "");
  EXPECT_EQ(in_turn(history, Container::list), "has a newer one in front of 1");
  EXPECT_EQ(in_turn({unanswered(add, {1}), {add, {2}}, {read, {2, 1}}}, Container::list), "");
}

TEST_F(Elements, WhatOverlapsMayHappenEitherWay) {
  const std::vector<ElementOperation> history{
      {add, {1}, 1, 9},    {add, {2}, 2, 9},       {read, {}, 3, 4},   {read, {2, 1}, 5, 6},
      {take, {1}, 10, 20}, {read, {2, 1}, 11, 12}, {read, {2}, 13, 14}};
  EXPECT_EQ(check_elements(history, Container::list), "");
}

}  // namespace
}  // namespace ostraka::check
