// Tests that the checks accept a valid history, and reject each kind of violation in it.
#include "sim/workloads/etcd/etcd_history.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

namespace ostraka::sim::internal {
namespace {

// Revision 2 puts k0, an unanswered write replaces it in 3, and 4 deletes it.
class EtcdHistoryTest : public ::testing::Test {
 protected:
  using Kind = EtcdOperation::Kind;

  EtcdHistoryTest() {
    const etcd::KeyValue a{
        .key = "k0", .create_revision = 2, .mod_revision = 2, .version = 1, .value = "a"};
    const etcd::KeyValue b{
        .key = "k0", .create_revision = 2, .mod_revision = 3, .version = 2, .value = "b"};
    const std::vector<etcd::Event> events{
        {.kv = a},
        {.kv = b, .prev_kv = a},
        {.type = etcd::EventType::remove, .kv = {.key = "k0", .mod_revision = 4}, .prev_kv = b}};
    history_.log = {{.base_revision = 1,
                     .revisions = {{events[0]}, {events[1]}, {events[2]}},
                     .arrivals = {at(1), at(1), at(1)}}};
    history_.operations = {
        {.kind = Kind::put,
         .key = "k0",
         .value = "a",
         .outcome = Outcome::ok,
         .header_revision = 2,
         .has_written = true},
        {.kind = Kind::put, .key = "k0", .value = "b", .floor = 2},
        {.key = "k0", .floor = 2, .outcome = Outcome::ok, .header_revision = 2, .kvs = {a}},
        {.kind = Kind::remove,
         .key = "k0",
         .floor = 3,
         .outcome = Outcome::ok,
         .header_revision = 4,
         .has_written = true,
         .kvs = {b}}};
    history_.watches = {{.request = {.key = "k0", .prev_kv = true},
                         .first = 2,
                         .events = events,
                         .claims = {{.revision = 3, .events = 2}, {.revision = 4, .events = 3}}}};
    history_.leases[1] = {.ttl = base::Duration::seconds(2), .renewed = at(1), .seen_gone = at(3)};
    history_.backups = {{.floor = 2,
                         .sent = at(2),
                         .known_leases = history_.leases,
                         .returned = at(2),
                         .operations_begun = 3,
                         .last_lease = 1,
                         .content = {.leases = {{.id = 1, .granted_ttl = 2, .remaining_ms = 1000}},
                                     .kvs = {b},
                                     .revision = 3}}};
  }

  static base::Instant at(int seconds) {
    return base::Instant() + base::Duration::seconds(seconds);
  }
  // The broken invariant of a changed copy of the history.
  std::string verdict(void (*change)(EtcdHistory&), const EtcdTolerances& tolerances = {}) {
    EtcdHistory changed = history_;
    change(changed);
    return check_etcd_history(changed, tolerances).substr(0, 4);
  }

  std::string verdict_on_backup(void (*change)(EtcdBackupRecord&)) {
    EtcdHistory changed = history_;
    change(changed.backups[0]);
    return check_etcd_history(changed, {}).substr(0, 4);
  }

  EtcdHistory history_;
};

TEST_F(EtcdHistoryTest, AcceptsAValidHistory) { EXPECT_EQ(check_etcd_history(history_, {}), ""); }

TEST_F(EtcdHistoryTest, RejectsStaleReadsLostWritesAndUnexplainedRevisions) {
  EXPECT_EQ(verdict([](EtcdHistory& h) { h.operations[2].floor = 3; }), "I-E1");
  EXPECT_EQ(verdict([](EtcdHistory& h) { h.operations[2].header_revision = 3; }), "I-E1");
  EXPECT_EQ(verdict([](EtcdHistory& h) { h.operations[0].value = "lost"; }), "I-E1");
  EXPECT_EQ(verdict([](EtcdHistory& h) { h.operations[1].outcome = Outcome::failed; }), "I-E1");
  EXPECT_EQ(verdict([](EtcdHistory& h) { h.operations.push_back(h.operations[3]); }), "I-E1");
}

TEST_F(EtcdHistoryTest, RejectsWrongEventsEarlyProgressAndDelays) {
  EXPECT_EQ(verdict([](EtcdHistory& h) { h.watches[0].first = 3; }), "I-E2");
  EXPECT_EQ(
      verdict([](EtcdHistory& h) { h.watches[0].events.push_back(h.log[0].revisions[2][0]); }),
      "I-E2");
  EXPECT_EQ(
      verdict([](EtcdHistory& h) { std::swap(h.watches[0].events[0], h.watches[0].events[1]); }),
      "I-E2");
  EXPECT_EQ(verdict([](EtcdHistory& h) { h.watches[0].events[1].prev_kv.reset(); }), "I-E2");
  EXPECT_EQ(verdict([](EtcdHistory& h) { h.watches[0].claims[0].revision = 4; }), "I-E2");
  EXPECT_EQ(verdict([](EtcdHistory&) {}, {.watch_delay = base::Duration::milliseconds(999)}),
            "I-E2");
}

TEST_F(EtcdHistoryTest, RejectsAnEarlyExpiryBeyondTheSlack) {
  const auto renew = [](EtcdHistory& h) { h.leases[1].renewed = at(2); };
  EXPECT_EQ(verdict(renew), "I-E3");
  EXPECT_EQ(verdict(renew, {.lease_slack = base::Duration::seconds(1)}), "");
}

TEST_F(EtcdHistoryTest, RejectsABackupWithOtherKeysOrOfAnotherTime) {
  EXPECT_EQ(verdict_on_backup([](auto& b) { b.content.kvs.clear(); }), "I-E4");
  EXPECT_EQ(verdict_on_backup([](auto& b) { b.content.kvs[0].value = "a"; }), "I-E4");
  EXPECT_EQ(verdict_on_backup([](auto& b) { b.content.kvs[0].create_revision = 3; }), "I-E4");
  EXPECT_EQ(verdict_on_backup([](auto& b) { b.content.revision = 2; }), "I-E4");
  EXPECT_EQ(verdict_on_backup([](auto& b) { b.content.revision = 5; }), "I-E4");
  EXPECT_EQ(verdict_on_backup([](auto& b) { b.floor = 4; }), "I-E4");
  EXPECT_EQ(verdict_on_backup([](auto& b) { b.operations_begun = 0; }), "I-E4");
}

TEST_F(EtcdHistoryTest, RejectsABackupWithOtherLeases) {
  EXPECT_EQ(verdict_on_backup([](auto& b) { b.content.leases.clear(); }), "I-E4");
  EXPECT_EQ(verdict_on_backup([](auto& b) { b.content.leases[0].granted_ttl = 3; }), "I-E4");
  EXPECT_EQ(verdict_on_backup([](auto& b) { b.content.leases[0].remaining_ms = 999; }), "I-E4");
  EXPECT_EQ(verdict_on_backup([](auto& b) { b.content.leases[0].remaining_ms = 2001; }), "I-E4");
  EXPECT_EQ(verdict_on_backup([](auto& b) { b.last_lease = 0; }), "I-E4");
  EXPECT_EQ(verdict_on_backup([](auto& b) { b.sent = b.returned = at(4); }), "I-E4");
}

}  // namespace
}  // namespace ostraka::sim::internal
