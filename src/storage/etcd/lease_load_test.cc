// Fixed cases for leases, loads and unsafe recovery.
#include "base/plant_bug.h"
#include "storage/etcd/backup_rows.h"
#include "storage/etcd/store_world_test.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace ostraka::etcd::testing {
namespace {

class EtcdLeases : public ::testing::Test, public StoreWorld {
 protected:
  bool survives_with_renewals() {
    grant(1, 2);
    for (int i = 0; i < 5; ++i) {
      pass(1000);
      renew(1);
    }
    return lease(1).ttl >= 0;
  }
};

TEST_F(EtcdLeases, AnswersAsEtcdDoes) {
  EXPECT_EQ(grant(5, 1).ttl, 2);
  EXPECT_EQ(error_of(CommandKind::lease_grant, LeaseGrantRequest{.ttl = 9, .id = 5}),
            Error::lease_exists);
  EXPECT_EQ(error_of(CommandKind::lease_grant, LeaseGrantRequest{.ttl = kLeaseTtlMax + 1, .id = 6}),
            Error::lease_ttl_too_large);
  EXPECT_EQ(renew(6), 0);
  EXPECT_EQ(lease(6).ttl, -1);
  EXPECT_EQ(error_of(CommandKind::lease_revoke, LeaseRevokeRequest{.id = 6}),
            Error::lease_not_found);
}

TEST_F(EtcdLeases, ExpiryDeletesTheKeysInOneRevisionInKeyOrder) {
  grant(-1, 2);
  put("b", "v", -1);
  put("a", "v", -1);
  pass(1900);
  EXPECT_EQ(status().key_count, 2U);
  pass(100);
  const std::vector<Event> deletes = events(4);
  ASSERT_EQ(deletes.size(), 2U);
  EXPECT_EQ(deletes[0].kv, (KeyValue{.key = "a", .mod_revision = 4}));
  EXPECT_EQ(deletes[1].kv, (KeyValue{.key = "b", .mod_revision = 4}));
  EXPECT_EQ(lease(-1).ttl, -1);
  EXPECT_GT(next_tick(), base::WallTime::from_milliseconds(now_ms + 3'000'000));
}

TEST_F(EtcdLeases, TimeWithoutALeaderDoesNotCount) {
  grant(1, 60);
  pass(20'000);
  EXPECT_EQ(lease(1).ttl, 40);
  now_ms += 3'600'000;
  EXPECT_TRUE(tick_if_due());
  EXPECT_EQ(lease(1).ttl, 39);
  pass(39'400);
  EXPECT_EQ(lease(1).ttl, 0);
  pass(400);
  EXPECT_EQ(lease(1).ttl, -1);
}

TEST_F(EtcdLeases, ExpiresOnTimeUnderContinuousWrites) {
  grant(1, 2);
  for (int i = 0; i < 20; ++i) {
    now_ms += 100;
    put("busy");
    tick_if_due();
  }
  EXPECT_EQ(lease(1).ttl, -1);
}

TEST_F(EtcdLeases, RenewalReplacesTheDeadline) { EXPECT_TRUE(survives_with_renewals()); }

TEST_F(EtcdLeases, ThePlantedStaleExpiryEndsARenewedLease) {
  const base::PlantBug bug(base::PlantedBug::etcd_stale_expiry);
  EXPECT_FALSE(survives_with_renewals());
}

TEST_F(EtcdLeases, HoldsNoMoreThanOneRevisionMayDelete) {
  limits.lease_keys = 2;
  limits.lease_bytes = 10;
  grant(1, 10);
  put("a", "1234", 1);
  EXPECT_EQ(error_of(CommandKind::put, PutRequest{.key = "b", .value = "12345", .lease = 1}),
            Error::limit_exceeded);
  put("b", "1234", 1);
  put("b", "", 1);
  EXPECT_EQ(error_of(CommandKind::put, PutRequest{.key = "c", .lease = 1}), Error::limit_exceeded);
  remove("a");
  put("c", "", 1);
}

TEST_F(EtcdLeases, ManyLeasesAreListedAndExpiredInBoundedSteps) {
  for (std::int64_t id = 1; id <= 30; ++id) {
    grant(id % 2 == 0 ? id : -id, 2);
  }
  limits.step.rows = 20;
  const auto first = call<LeaseStepResponse>(CommandKind::lease_step, LeaseStepRequest());
  const auto rest =
      call<LeaseStepResponse>(CommandKind::lease_step, LeaseStepRequest{.first_id = first.next_id});
  EXPECT_EQ(first.leases.size(), 20U);
  EXPECT_EQ(rest.leases.size(), 10U);
  EXPECT_EQ(rest.next_id, 0);

  limits.tick.rows = 10 * kRowsPerScan;
  pass(1900);
  for (const std::uint64_t left : {20U, 10U, 0U}) {
    pass(100);
    EXPECT_EQ(status().lease_count, left);
  }
  EXPECT_EQ(rows.all().size(), 1U);
  EXPECT_EQ(next_tick(), std::nullopt);
}

class EtcdLoad : public ::testing::Test, public StoreWorld {
 protected:
  StoreStatus load(const LoadRequest& request) {
    return call<StoreStatus>(CommandKind::load, request);
  }
};

TEST_F(EtcdLoad, RestoresTheRowsOfABackup) {
  StoreWorld source;
  source.grant(3, 60);
  source.put("a", "1", 3);
  source.put("b");
  source.put("b", "2");
  source.pass(10'000);
  source.put("gone");
  source.remove("gone");
  BackupRowDecoder decoder;
  for (const auto& [key, value] : source.rows.all()) {
    LoadRequest batch;
    ASSERT_TRUE(decoder.add(key, value, batch).has_value());
    load(batch);
    load(batch);
  }
  pass(100'000);
  EXPECT_EQ(error_of(CommandKind::put, PutRequest{.key = "a"}), Error::loading);
  EXPECT_EQ(error_of(CommandKind::range_step, RangeStepRequest{.range = all_keys_at()}),
            Error::loading);
  const StoreStatus done = load({.finish = true, .skip_revisions = true});
  EXPECT_EQ(done.header, (ResponseHeader{.revision = now_ms * 1000, .raft_term = 2}));
  EXPECT_EQ(done.compact_revision, done.header.revision);
  EXPECT_EQ(done.live_bytes, source.status().live_bytes);
  EXPECT_EQ(range(all_keys_at()).kvs, source.range(all_keys_at()).kvs);
  EXPECT_EQ(lease(3).ttl, 50);
  pass(50'000);
  EXPECT_EQ(events(done.compact_revision).at(0).prev_kv, (KeyValue{"a", 2, 2, 1, "1", 3}));

  LoadRequest batch;
  EXPECT_FALSE(BackupRowDecoder().add("Va", source.rows.all().at("Va"), batch).has_value());
}

TEST_F(EtcdLoad, NeedsAnEmptyStoreAndNeverLowersTheRevision) {
  put("a");
  EXPECT_EQ(error_of(CommandKind::load, LoadRequest()), Error::not_empty);
  remove("a");
  EXPECT_EQ(load({.revision = 2, .finish = true}).header.revision, 4);
  EXPECT_EQ(load({.revision = 50, .generation = 7, .finish = true}).header,
            (ResponseHeader{.revision = 50, .raft_term = 8}));
  EXPECT_EQ(error_of(CommandKind::load, LoadRequest{.kvs = {{"a", 1, 1, 1, "", 9}}}),
            Error::lease_not_found);
  EXPECT_EQ(error_of(CommandKind::load, LoadRequest{.kvs = {{"a", 2, 1, 1, "", 0}}}),
            Error::malformed);
  EXPECT_EQ(error_of(CommandKind::load, LoadRequest{.auth_rows = {{"H", ""}}}), Error::malformed);
  load({.kvs = {{"a", 60, 70, 2, "", 0}}});
  EXPECT_EQ(load({.revision = 65, .finish = true}).header.revision, 70);
}

// Every later command would read such a row, and would stop all replicas.
TEST_F(EtcdLoad, RefusesRowsOfUsersAndRolesThatItCannotRead) {
  const std::vector<AuthRow> rejected{
      {"as", ""},       {"as", "\2\1\1\1\1\1"}, {"as", std::string("\1\1\0\0\1\1", 6)},
      {"auroot", "\1"}, {"arroot", "\1\1\5k"},  {"ax", "\1"}};
  for (const AuthRow& row : rejected) {
    EXPECT_EQ(error_of(CommandKind::load, LoadRequest{.auth_rows = {row}}), Error::malformed)
        << row.key;
  }
  load({.auth_rows = {{"as", "\1\1\1\1\1\1"}, {"auroot", std::string("\1\1\0", 3)}}});
}

TEST_F(EtcdLoad, DiscardRemovesOnlyWhatWasLoaded) {
  limits.tick.rows = 1;
  load({.leases = {{1, 5, 5000}, {2, 5, 5000}},
        .kvs = {{"a", 1, 1, 1, "", 1}, {"b", 1, 1, 1, "", 0}},
        .auth_rows = {{"arloaded", "\1"}}});
  for (int i = 0; i < 4; ++i) {
    EXPECT_GT(rows.all().size(), 1U);
    load({.discard = true});
  }
  EXPECT_EQ(rows.all().size(), 1U);
  rows.put("an own row", "");
  EXPECT_EQ(error_of(CommandKind::load, LoadRequest{.auth_rows = {{"arloaded", "\1"}}}),
            Error::not_empty);
  EXPECT_TRUE(load({.discard = true}).is_loading);
  EXPECT_TRUE(rows.all().contains("an own row"));
}

TEST_F(EtcdLoad, OnlyTheLoadThatBeganLastContinues) {
  const auto refuses = [this](const LoadRequest& request) {
    return error_of(CommandKind::load, request) == Error::not_empty;
  };
  const std::vector<KeyValue> kvs{{"a", 1, 1, 1, "", 0}};
  EXPECT_TRUE(refuses({.kvs = kvs, .load_id = 1}));
  load({.kvs = kvs, .load_id = 1, .begin = true});
  EXPECT_TRUE(refuses({.load_id = 2, .begin = true}));
  EXPECT_EQ(load({.discard = true, .load_id = 2}).key_count, 0U);
  EXPECT_TRUE(refuses({.finish = true, .load_id = 1}));
  load({.kvs = kvs, .load_id = 2, .begin = true});
  EXPECT_TRUE(refuses({.kvs = kvs, .load_id = 1}));

  // Late copies of its own requests change nothing.
  EXPECT_EQ(load({.discard = true, .load_id = 2}).key_count, 1U);
  const std::int64_t revision = load({.finish = true, .load_id = 2}).header.revision;
  EXPECT_EQ(load({.finish = true, .load_id = 2}).header.revision, revision);
  EXPECT_TRUE(refuses({.kvs = kvs, .load_id = 2}));
}

TEST_F(EtcdLoad, ADelayedUpdateDoesNotUndoALaterOne) {
  limits = kExtendedLimits;
  const auto key = [](const char* name, std::int64_t revision) {
    return KeyValue{.key = name, .create_revision = 2, .mod_revision = revision, .version = 1};
  };
  const LoadRequest copy{.kvs = {key("a", 2), key("b", 2)}, .revision = 5, .is_update = true};
  const LoadRequest update{
      .kvs = {key("a", 6)}, .revision = 7, .is_update = true, .deleted_keys = {"b", "absent"}};
  for (const LoadRequest& batch : {copy, update, copy, update, copy}) {
    EXPECT_TRUE(call<StoreStatus>(CommandKind::load, batch).accepts_updates);
  }
  call<StoreStatus>(CommandKind::load, LoadRequest{.revision = 8, .finish = true});
  EXPECT_EQ(range(all_keys_at()).kvs, std::vector{key("a", 6)});
  EXPECT_EQ(status().live_bytes, 1U);
}

TEST_F(EtcdLoad, IgnoresUpdatesAsOlderReleasesDoBeforeClusterVersion6) {
  const KeyValue kv{.key = "a", .create_revision = 2, .mod_revision = 2, .version = 1};
  call<StoreStatus>(CommandKind::load, LoadRequest{.kvs = {kv}});
  const auto loaded = call<StoreStatus>(
      CommandKind::load, LoadRequest{.revision = 3, .is_update = true, .deleted_keys = {"a"}});
  EXPECT_EQ(loaded.key_count, 1U);
  EXPECT_FALSE(loaded.accepts_updates);
}

TEST_F(EtcdLoad, RecoverySkipsRevisionsAndCompactsTheRest) {
  put("a", "1");
  put("a", "2");
  ASSERT_TRUE(Store(rows).note_recovery().has_value());
  EXPECT_EQ(error_of(CommandKind::status, Empty()), Error::no_leader);
  ASSERT_TRUE(tick_if_due());
  constexpr std::int64_t kSkipped = 1'000'000'003;
  EXPECT_EQ(status().header, (ResponseHeader{.revision = kSkipped, .raft_term = 2}));
  EXPECT_TRUE(changes({.key = "a", .revision = 4}).is_compacted);
  pass(100);
  EXPECT_EQ(status().history_bytes, 0U);
  EXPECT_EQ(put("a", "3"), kSkipped + 1);
  EXPECT_EQ(range(all_keys_at(kSkipped)).kvs.at(0).value, "2");
  EXPECT_EQ(events(kSkipped).size(), 1U);
}

}  // namespace
}  // namespace ostraka::etcd::testing
