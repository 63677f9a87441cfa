// Tests how the product's engines are displayed: labels without internals, recognisable heartbeats,
// and logs as cells.
#include "lab/protocols/all.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <string>
#include <vector>

namespace ostraka::lab {
namespace {

Record played(std::string_view protocol, std::string_view scenario) {
  return all_protocols()
      .run({.protocol = std::string(protocol), .scenario = std::string(scenario)})
      .value();
}

std::set<std::string> labels_of(std::string_view protocol) {
  std::set<std::string> labels;
  for (const Scenario& scenario : all_protocols().find(protocol)->declaration->scenarios) {
    const Record record = played(protocol, scenario.name);
    for (const RecordEvent& event : record.events) {
      if (event.topic != "invariant") {  // the sentence of the product's checker
        labels.insert(event.text);
      }
    }
    for (const RecordMessage& message : record.messages) {
      labels.insert(message.fields.render());
    }
  }
  return labels;
}

TEST(EngineLabels, HaveNoInternalsAndCallNodesByName) {
  for (const std::string_view protocol :
       {"raft", "multi_paxos", "zab", "primary_backup", "chain", "leaderless"}) {
    const std::set<std::string> labels = labels_of(protocol);
    for (const char* internal : {"context=", "stamp=", "flags=", "hint=", "hint_", "#", "voters 1",
                                 "voters=[1", "for 1", "from 1", "of 1", "leader=1"}) {
      EXPECT_THAT(labels, testing::Each(testing::Not(testing::HasSubstr(internal)))) << protocol;
    }
  }
  EXPECT_THAT(labels_of("raft"), testing::Contains("votes for n1 in term 1"));
}

TEST(EngineLabels, CallHeartbeatsRoutineAndNothingElse) {
  std::set<std::string> kinds;
  for (const std::string_view protocol : {"raft", "multi_paxos", "zab"}) {
    for (const RecordMessage& message : played(protocol, "").messages) {
      if (message.is_routine) {
        kinds.insert(message.kind);
      }
    }
  }
  EXPECT_THAT(kinds, testing::ElementsAre("heartbeat", "heartbeat_ack", "ping", "pong"));
}

std::vector<LogView> logs_in(const Record& record, ProcessId process) {
  std::vector<LogView> logs;
  for (const RecordEvent& event : record.events) {
    if (event.process == process && event.log.has_value()) {
      logs.push_back(*event.log);
    }
  }
  return logs;
}

TEST(EngineLogs, ShowTheSuffixThatADeposedLeaderLoses) {
  const auto logs = logs_in(played("raft", "partition_old_leader"), ProcessId{1});
  const auto cut = std::ranges::find(logs, 3U, &LogView::truncated_from);
  ASSERT_TRUE(cut != logs.end() && cut != logs.begin());
  const LogView& before = *(cut - 1);
  EXPECT_EQ(before.cells, (std::vector<LogView::Cell>{{"1", ""}, {"1", "x"}, {"1", "lonely"}}));
  EXPECT_EQ(before.committed, 2U);
  EXPECT_EQ(cut->cells.at(2).term, "2");
  EXPECT_EQ(logs.back().committed, logs.back().cells.size());
  EXPECT_EQ(logs.back().truncated_from, 0U);
}

TEST(EngineLogs, ShowGapsAndBeginAfterASnapshot) {
  const auto slots = logs_in(played("multi_paxos", "out_of_order"), ProcessId{2});
  EXPECT_TRUE(std::ranges::any_of(slots, [](const LogView& log) {
    return std::ranges::find(log.cells, LogView::Cell{}) != log.cells.end();
  }));
  EXPECT_GT(logs_in(played("raft", "snapshot"), ProcessId{3}).back().first, 3U);
}

}  // namespace
}  // namespace ostraka::lab
