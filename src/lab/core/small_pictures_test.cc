// The thumbnail and the animation of a run.
#include "lab/core/export.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <string_view>

namespace ostraka::lab {
namespace {

base::Instant after_ms(std::int64_t ms) {
  return base::Instant() + base::Duration::milliseconds(ms);
}

std::size_t times_in(std::string_view text, std::string_view what) {
  std::size_t count = 0;
  for (std::size_t at = text.find(what); at != std::string_view::npos;
       at = text.find(what, at + 1)) {
    ++count;
  }
  return count;
}

// a sends messages to b in sequence; each takes 10 ms.
Record chatter(std::int64_t messages) {
  Record record{.processes = {{"a", ""}, {"b", ""}}, .end = after_ms(10 * messages)};
  for (std::int64_t i = 0; i < messages; ++i) {
    record.messages.push_back({.from = ProcessId{1},
                               .to = ProcessId{2},
                               .sent = after_ms(10 * i),
                               .ends = after_ms(10 * i + 10),
                               .fate = Fate::delivered});
  }
  return record;
}

TEST(SmallPictures, LeaveOutRoutineAndShowLosses) {
  Record record = chatter(5);
  record.messages[1].is_routine = true;
  record.messages[1].kind = "heartbeat";
  record.messages[2].fate = Fate::lost;
  const std::string picture = to_thumbnail(record);
  EXPECT_EQ(times_in(picture, R"(class="message")"), 3U);
  EXPECT_EQ(times_in(picture, R"(class="lost")"), 1U);
  EXPECT_THAT(to_animation(record), testing::HasSubstr(">50 ms, not to scale, without heartbeats"));
}

TEST(SmallPictures, OfALongRunHoldItsBeginningAndSaySo) {
  const Record record = chatter(5000);
  EXPECT_EQ(times_in(to_thumbnail(record), R"(class="message")"), 48U);
  EXPECT_THAT(to_animation(record), testing::HasSubstr("The first 1600 ms"));
}

TEST(SmallPictures, OfARunInWhichNoTimePassesHaveItsLine) {
  const Record record{.processes = {{"a", ""}}};
  EXPECT_EQ(times_in(to_thumbnail(record), R"(class="up")"), 1U);
  EXPECT_EQ(times_in(to_animation(record), R"(class="up")"), 1U);
}

TEST(Animation, ShowsEachStateForItsTimeAndRestsOnTheLast) {
  Record record = chatter(2);
  const LogView stored{.cells = {{"1", "x"}}};
  LogView committed = stored;
  committed.committed = 1;
  record.events = {{.process = ProcessId{1}, .log = stored},
                   {.at = after_ms(10), .process = ProcessId{1}, .log = committed}};
  const std::string film = to_animation(record);
  EXPECT_THAT(film, testing::HasSubstr(R"(<g id="s1"><g class="cell">)"));
  EXPECT_THAT(film, testing::HasSubstr("#s1{opacity:0;"));
  EXPECT_THAT(film, testing::HasSubstr("s1{0%{opacity:0}0.0%{opacity:1}42.5%{opacity:0}}"));
  EXPECT_THAT(film, testing::HasSubstr(R"(<g id="s2"><g class="cell committed">)"));
  EXPECT_THAT(film, testing::HasSubstr("#s2{opacity:1;"));
}

TEST(Animation, KeepsTextsAsText) {
  Record record = chatter(1);
  record.title = "<b>";
  record.events = {{.process = ProcessId{1},
                    .kind = EventKind::output,
                    .text = "<b>",
                    .state = {{"role", "<b>"}},
                    .log = LogView{.cells = {{"<b>", "äöü"}}}}};
  const std::string film = to_animation(record);
  EXPECT_EQ(times_in(film, "<b>"), 0U);
  EXPECT_EQ(times_in(film, "&lt;b&gt;"), 4U);
  EXPECT_THAT(film, testing::HasSubstr(">äö…<"));
}

}  // namespace
}  // namespace ostraka::lab
