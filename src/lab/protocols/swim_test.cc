// The scenarios of SWIM show what their titles say, beyond their verdicts.
#include "lab/protocols/all.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <string>

namespace ostraka::lab {
namespace {

std::size_t beliefs_in(const std::string& scenario, std::string_view state,
                       const std::string& helpers = "2") {
  const Record record =
      all_protocols()
          .run({.protocol = "swim", .scenario = scenario, .set = {{"helpers", helpers}}})
          .value();
  return outputs_of(record, state).size();
}

TEST(SwimLesson, OnlyHelpersKeepABadLinkFromMakingSuspects) {
  EXPECT_EQ(beliefs_in("bad_link", "suspect"), 0U);
  EXPECT_GT(beliefs_in("bad_link", "suspect", "0"), 0U);
}

TEST(SwimLesson, TheSuspicionIsRefutedBeforeAnyVerdict) {
  EXPECT_GT(beliefs_in("refuted", "suspect"), 0U);
  EXPECT_EQ(beliefs_in("refuted", "dead"), 0U);
}

TEST(SwimLesson, EachHalfHoldsAllOfTheOtherDead) { EXPECT_EQ(beliefs_in("split", "dead"), 8U); }

}  // namespace
}  // namespace ostraka::lab
