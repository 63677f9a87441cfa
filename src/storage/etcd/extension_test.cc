// Tests pending deletions, the restart of leases and the revision clock.
#include "base/prng.h"
#include "storage/etcd/backup_rows.h"
#include "storage/etcd/revision_clock.h"
#include "storage/etcd/store_world_test.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::etcd::testing {
namespace {

constexpr std::int64_t kYear2027Ms = 1'798'761'600'000;

class EtcdExtension : public ::testing::Test, public StoreWorld {
 protected:
  EtcdExtension() {
    limits = kExtendedLimits;
    now_ms = kYear2027Ms;
  }
  void recover() {
    ASSERT_TRUE(Store(rows, limits).note_recovery().has_value());
    ASSERT_TRUE(tick_if_due());
  }
  // A step then removes 10 of the 100 keys.
  void fill(std::int64_t lease_id) {
    limits.tick.rows = 10 * kRowsPerRemoval;
    for (int i = 100; i < 200; ++i) {
      put(std::to_string(i), "v", lease_id);
    }
  }
  [[nodiscard]] std::int64_t stored_keys() const {
    return std::distance(rows.all().lower_bound(kValueRowsBegin),
                         rows.all().lower_bound(kValueRowsEnd));
  }
};

LoadRequest backup_of(const StoreWorld& world) {
  BackupRowDecoder decoder;
  LoadRequest batch;
  for (const auto& [key, value] : world.rows.all()) {
    EXPECT_TRUE(decoder.add(key, value, batch).has_value());
  }
  return batch;
}

TEST_F(EtcdExtension, ARecoveryRestartsEveryLeaseAtItsGrantedTtl) {
  grant(1, 45);
  grant(2, 20);
  put("lock", "v", 1);
  pass(15'000);
  now_ms += 7000;
  recover();
  EXPECT_EQ(lease(2).ttl, 20);
  EXPECT_EQ(backup_of(*this).leases.at(0).remaining_ms, 45'000);
  pass(44'900);
  EXPECT_EQ(lease(2).ttl, -1);
  EXPECT_EQ(status().key_count, 1U);
  pass(100);
  EXPECT_EQ(status().key_count, 0U);
}

TEST_F(EtcdExtension, RecoveriesKeepRevisionsShortAndBelowALaterRestore) {
  const KnownRevision backup{.revision = put("a"), .at_ms = now_ms, .may_be_long = false};
  for (int i = 0; i < 3; ++i) {
    const std::int64_t seen = put("a") + 99'000;
    now_ms += 1000;
    recover();
    EXPECT_GT(status().header.revision, seen);
  }
  EXPECT_LT(put("a"), unseen_revision(backup, now_ms + 1000));
  EXPECT_LT(put("a"), kShortRevisionEnd);
}

TEST_F(EtcdExtension, AHistoryThatAnOlderReleaseMayHaveContinuedGetsLongRevisions) {
  limits = {};
  put("a");
  limits = kExtendedLimits;
  for (int i = 0; i < 2; ++i) {
    now_ms += 1000;
    recover();
    EXPECT_GE(status().header.revision, now_ms * 1000);
  }
}

TEST_F(EtcdExtension, AnIdleStoreGetsTheRowOnlyAfterTheUpgrade) {
  limits = {};
  put("a");
  pass(100);
  EXPECT_FALSE(rows.all().contains(kExtensionRowKey));
  limits = kExtendedLimits;
  pass(100);
  EXPECT_TRUE(rows.all().contains(kExtensionRowKey));
  EXPECT_FALSE(tick_if_due());
}

TEST(RevisionClock, StaysAheadOfAHighRevisionAndOfASlowClock) {
  const KnownRevision high{
      .revision = kShortRevisionEnd / 2, .at_ms = kYear2027Ms, .may_be_long = false};
  EXPECT_GT(unseen_revision(high, kYear2027Ms + 86'400'000), high.revision + 8'640'000'000);
  EXPECT_GT(unseen_revision(high, 0), high.revision + 1'000'000'000);
}

TEST_F(EtcdExtension, ALargeLeaseEndsAtOnceAndIsRemovedInBoundedSteps) {
  grant(1, 60);
  fill(1);
  const std::int64_t revision =
      call<LeaseRevokeResponse>(CommandKind::lease_revoke, LeaseRevokeRequest{.id = 1})
          .header.revision;
  EXPECT_EQ(renew(1), 0);
  EXPECT_EQ(range(all_keys_at()).count, 0);
  for (int left = 90; left > 0; left -= 10) {
    EXPECT_EQ(stored_keys(), left);
    EXPECT_EQ(
        error_of(CommandKind::read_changes, ChangesRequest{.key = "100", .revision = revision}),
        Error::too_many_requests);
    pass(100);
  }
  const std::vector<Event> deletes = events(revision);
  ASSERT_EQ(deletes.size(), 100U);
  EXPECT_EQ(deletes.back().kv, (KeyValue{.key = "199", .mod_revision = revision}));
  EXPECT_FALSE(tick_if_due());
}

TEST_F(EtcdExtension, ADeleteMayCoverMoreThan64MiB) {
  for (int i = 0; i < 70; ++i) {
    put("k" + std::to_string(i), std::string(std::size_t{1} << 20, 'v'));
  }
  EXPECT_EQ(remove("k", "l").deleted, 70);
  EXPECT_EQ(status().live_bytes, 0U);
  EXPECT_EQ(stored_keys(), 62);
}

TEST_F(EtcdExtension, ARefusalNamesItsLimitAndTheWayOut) {
  grant(1, 60);
  fill(1);
  const auto rows_before = rows.all();
  const auto reason = [this](CommandKind kind, const auto& request) {
    const Outcome outcome = execute(kind, encode(request));
    EXPECT_EQ(outcome.error, Error::limit_exceeded);
    return outcome.body;
  };
  limits.result_bytes = 200;
  DeleteRangeRequest all{.key = "1", .range_end = "2", .prev_kv = true};
  EXPECT_EQ(reason(CommandKind::delete_range, all),
            "one delete or transaction returns at most 200 bytes; read the keys with a Range call");
  EXPECT_EQ(reason(CommandKind::lease_time_to_live, LeaseTimeToLiveRequest{.id = 1, .keys = true}),
            "a lease lists at most 200 bytes of keys; read them with a Range call");
  limits.command.rows = 50;
  all.prev_kv = false;
  EXPECT_EQ(reason(CommandKind::delete_range, all),
            "one delete or transaction covers at most 50 keys and 2147483648 bytes; use several "
            "smaller ranges");
  EXPECT_EQ(rows.all(), rows_before);
  EXPECT_EQ(remove("100", "150").deleted, 50);
  EXPECT_EQ(remove("150", "200").deleted, 50);
}

TEST_F(EtcdExtension, PendingDeletionsAreLimited) {
  fill(0);
  limits.tick.rows = 1;
  for (int first = 100; first < 132; first += 2) {
    remove(std::to_string(first), std::to_string(first + 2));
  }
  const DeleteRangeRequest rest{.key = "1", .range_end = "2"};
  EXPECT_EQ(error_of(CommandKind::delete_range, rest), Error::too_many_requests);
  EXPECT_EQ(remove("199").deleted, 1);
  pass(100);
  EXPECT_EQ(error_of(CommandKind::delete_range, rest), Error::none);
}

TEST_F(EtcdExtension, AnOlderReleaseFinishesARevocation) {
  grant(1, 60);
  fill(1);
  call<LeaseRevokeResponse>(CommandKind::lease_revoke, LeaseRevokeRequest{.id = 1});
  pass(200);
  limits = {};
  pass(100);
  EXPECT_EQ(stored_keys(), 0);
  limits = kExtendedLimits;
  EXPECT_EQ(events(102).size(), 100U);
  EXPECT_EQ(grant(1, 60).ttl, 60);
}

std::pair<CommandKind, std::string> draw_write(base::Prng& prng, std::int64_t revision) {
  const auto key = [&prng] { return std::to_string(prng.between(10, 30)); };
  const std::int64_t lease = prng.between(0, 2);
  switch (prng.below(24)) {
    case 0:
      return {CommandKind::delete_range,
              encode(DeleteRangeRequest{.key = key(), .range_end = key(), .prev_kv = true})};
    case 1:
      return {CommandKind::txn,
              encode(txn_of({}, {put_op(key()), delete_op(key(), zero_key()), put_op(key()),
                                 delete_op(key(), zero_key()), get_op("1", "4")}))};
    case 2:
      return {CommandKind::lease_revoke, encode(LeaseRevokeRequest{.id = lease})};
    case 3:
      return {CommandKind::compact,
              encode(CompactionRequest{.revision = revision - prng.between(0, 20)})};
    case 4:
    case 5:
    case 6:
      return {CommandKind::lease_grant, encode(LeaseGrantRequest{.ttl = 1000, .id = lease})};
    case 7:
    case 8:
    case 9:
      return {CommandKind::tick, ""};
    default:
      return {CommandKind::put,
              encode(PutRequest{.key = key(), .value = key(), .lease = lease, .prev_kv = true})};
  }
}

// The events of one revision keep their order only for each key.
auto history_from(StoreWorld& world, std::int64_t revision) {
  std::map<std::pair<std::int64_t, std::string>, std::string> history;
  for (const Event& event : world.events(revision)) {
    history[{event.kv.mod_revision, event.kv.key}] += encode(event);
  }
  return history;
}

std::string view_of(StoreWorld& world, std::int64_t revision) {
  StoreStatus status = world.status();
  status.history_bytes = 0;
  status.accepts_updates = false;  // the two stores differ in their cluster version
  return encode(status) + encode(world.range(all_keys_at(revision))) + encode(world.lease(1)) +
         world.execute(CommandKind::lease_step, {}).body + encode(backup_of(world));
}

TEST_F(EtcdExtension, PendingDeletionsLookLikeImmediateDeletions) {
  StoreWorld immediate;
  immediate.now_ms = now_ms;
  limits.tick.rows = 2 * kRowsPerRemoval;
  base::Prng prng(1);
  int steps_with_pending = 0;
  for (int i = 1; i <= 3000; ++i) {
    const auto [kind, request] = draw_write(prng, status().header.revision);
    if (const Outcome outcome = execute(kind, request); outcome.error != Error::too_many_requests) {
      ASSERT_EQ(encode_reply(outcome.reply()),
                encode_reply(immediate.execute(kind, request).reply()))
          << i;
    }
    const StoreStatus now = status();
    steps_with_pending += std::cmp_greater(stored_keys(), now.key_count) ? 1 : 0;
    const std::int64_t oldest = std::max<std::int64_t>(now.compact_revision, 1);
    const std::int64_t past = prng.between(oldest, now.header.revision);
    ASSERT_EQ(view_of(*this, past), view_of(immediate, past)) << i;
    if (i % 50 == 0) {
      for (int ticks = 0; tick_if_due() || immediate.tick_if_due(); ++ticks) {
        ASSERT_LT(ticks, 1000);
      }
      ASSERT_EQ(history_from(*this, oldest), history_from(immediate, oldest)) << i;
      ASSERT_EQ(rows.all().size(), immediate.rows.all().size() + 1) << i;
    }
  }
  EXPECT_GT(steps_with_pending, 300);
}

}  // namespace
}  // namespace ostraka::etcd::testing
