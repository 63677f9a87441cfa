// Tests of which member a TLS certificate identifies.
#include "replication/peer/internal/certificate.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace ostraka::peer::internal {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;

model::Member member(std::uint32_t id, const std::string& address) {
  return {.id = model::NodeId(id),
          .incarnation = {},
          .name = "n" + std::to_string(id),
          .peer_address = address};
}

const std::vector<model::Member> kAll{member(1, "10.0.0.1:7379"), member(2, "10.0.0.2:7379"),
                                      member(3, "[fd00::3]:7379")};

std::string about(const std::vector<std::string>& names, std::size_t who) {
  return certificate_error(names, kAll[who - 1], kAll);
}

TEST(Certificate, IsOfTheMemberWhoseNameOrHostItHas) {
  EXPECT_THAT(about({"n1"}, 1), IsEmpty());
  EXPECT_THAT(about({"db.example", "10.0.0.1"}, 1), IsEmpty());
  EXPECT_THAT(about({"FD00::3"}, 3), IsEmpty());
  EXPECT_THAT(about({"n1", "n2", "n3"}, 2), IsEmpty()) << "one for all is allowed";
}

TEST(Certificate, IsOfNobodyElse) {
  EXPECT_THAT(about({}, 1), HasSubstr("neither n1 nor 10.0.0.1"));
  EXPECT_THAT(about({"app"}, 1), HasSubstr("neither"));
  EXPECT_THAT(about({"*", "*.0.0.1", "n*"}, 1), HasSubstr("neither"));
  EXPECT_THAT(about({"10.0.0.2"}, 1), HasSubstr("neither"));
}

TEST(Certificate, WithTheNameOfAMemberIsNotOfItsNeighbourOnTheMachine) {
  EXPECT_THAT(about({"n2", "10.0.0.1"}, 1), HasSubstr("that of n2, not of n1"));
}

}  // namespace
}  // namespace ostraka::peer::internal
