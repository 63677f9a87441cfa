// Tests the parsing and formatting of times and durations.
#include "codec/time_text.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string_view>

namespace ostraka::codec {
namespace {

// Returns -1 if the text is refused.
std::int64_t ms_of_time(std::string_view text) {
  const auto time = parse_time(text, base::WallTime::from_milliseconds(10'000));
  return time.has_value() ? time->as_milliseconds() : -1;
}

// The expected values come from `date -u +%s%3N`.
TEST(TimeText, EachFormIsRead) {
  EXPECT_EQ(ms_of_time("1772375400250"), 1'772'375'400'250);
  EXPECT_EQ(ms_of_time("-2500"), 7500);
  EXPECT_EQ(ms_of_time("-0"), 10'000);
  for (const char* text :
       {"2026-03-01T14:30:00.250Z", "2026-03-01t14:30:00,25z", "2026-03-01 15:30:00.250999+01:00",
        "2026-03-01T11:00:00.250-0330", "2026-03-02T00:30:00.250+10"}) {
    EXPECT_EQ(ms_of_time(text), 1'772'375'400'250) << text;
  }
  EXPECT_EQ(ms_of_time("2000-02-29T00:00Z"), 951'782'400'000);
  EXPECT_EQ(ms_of_time("9999-12-31T23:59:59.999Z"), 253'402'300'799'999);
}

TEST(TimeText, AllElseIsRefused) {
  for (const char* text : {"",
                           "-",
                           "+5",
                           "5 ",
                           "1h",
                           "-10001",
                           "-9223372036854775808",
                           "253402300800000",
                           "99999999999999999999",
                           "2026-03-01",
                           "2026-03-01T14:30:00",
                           "2026-3-01T14:30:00Z",
                           "2026-13-01T14:30:00Z",
                           "2100-02-29T00:00:00Z",
                           "2026-04-31T00:00:00Z",
                           "2026-03-01T24:00:00Z",
                           "2026-03-01T14:30:00.Z",
                           "2026-03-01T14:30:00+1",
                           "2026-03-01T14:30:00+01:",
                           "2026-03-01T14:30:00Zx",
                           "1970-01-01T00:00:00+01:00"}) {
    EXPECT_EQ(ms_of_time(text), -1) << text;
  }
}

TEST(TimeText, WhatIsWrittenIsReadAgain) {
  EXPECT_EQ(time_text(base::WallTime::from_milliseconds(1'772'375'400'050)),
            "2026-03-01T14:30:00.050Z");
  for (std::int64_t ms = 0; ms < 4'200'000'000'000; ms += 863'999'999) {
    ASSERT_EQ(ms_of_time(time_text(base::WallTime::from_milliseconds(ms))), ms);
  }
}

TEST(TimeText, SpansHaveAUnit) {
  EXPECT_EQ(parse_span("90m"), base::Duration::seconds(5400));
  for (const char* text : {"1500ms", "61s", "90m", "36h", "30d"}) {
    EXPECT_EQ(span_text(parse_span(text).value_or(base::Duration())), text);
  }
  for (const char* text : {"", "5", "h", "-1h", "1.5h", "1h30m", "1 h", "99999999999d"}) {
    EXPECT_FALSE(parse_span(text).has_value()) << text;
  }
}

}  // namespace
}  // namespace ostraka::codec
