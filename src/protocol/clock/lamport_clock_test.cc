// Tests of Lamport's clock on a textbook example: process A has the events a, b, e and process B
// has f, c, d; b sends the message that c receives.
#include "protocol/clock/lamport_clock.h"

#include <gtest/gtest.h>

namespace ostraka::protocol::clock {
namespace {

TEST(LamportClock, OrdersTheWorkedExample) {
  LamportClock at_a;
  LamportClock at_b;
  const LamportTimestamp a{at_a.tick(), 1};
  const LamportTimestamp f{at_b.tick(), 2};
  const LamportTimestamp b{at_a.tick(), 1};
  const LamportTimestamp e{at_a.tick(), 1};
  const LamportTimestamp c{at_b.receive(b.time), 2};
  const LamportTimestamp d{at_b.tick(), 2};
  EXPECT_EQ(d.time, 4U);
  EXPECT_LT(a, f);
  EXPECT_LT(f, b);
  EXPECT_LT(b, e);
  EXPECT_LT(e, c);
  EXPECT_LT(c, d);
}

TEST(LamportClock, ReceptionIsAfterBothClocks) {
  LamportClock clock(10);
  EXPECT_EQ(clock.receive(3), 11U);
  EXPECT_EQ(clock.receive(20), 21U);
  EXPECT_EQ(clock.now(), 21U);
}

}  // namespace
}  // namespace ostraka::protocol::clock
