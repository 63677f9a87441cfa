// Fixed cases for keys, transactions, ranges, changes and compaction.
#include "base/plant_bug.h"
#include "storage/etcd/internal/staged_rows.h"
#include "storage/etcd/store_world_test.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace ostraka::etcd::testing {
namespace {

class EtcdStore : public ::testing::Test, public StoreWorld {
 protected:
  void fill(int count, const std::string& value = "v") {
    for (int i = 0; i < count; ++i) {
      put("k" + std::to_string(10'000 + i), value);
    }
  }
  RangeResponse range_in_txn(const RangeRequest& request) {
    return std::get<RangeResponse>(txn(txn_of({}, {{request}})).responses.at(0).response);
  }
  // Also checks that the command had no effect.
  Error refusal_of(const TxnRequest& request) {
    const MemoryRows::Map before = rows.all();
    const Error error = error_of(CommandKind::txn, request);
    EXPECT_TRUE(rows.all() == before);
    return error;
  }
};

std::string names_of(const std::vector<KeyValue>& kvs) {
  std::string names;
  for (const KeyValue& kv : kvs) {
    names += kv.key;
  }
  return names;
}

TEST_F(EtcdStore, OnlyAChangeOfKeysAddsARevision) {
  EXPECT_EQ(status().header, (ResponseHeader{.revision = 1, .raft_term = 1}));
  EXPECT_TRUE(rows.all().empty());
  EXPECT_EQ(put("a"), 2);
  EXPECT_EQ(put("a"), 3);
  EXPECT_EQ(remove("b").header.revision, 3);
  EXPECT_EQ(grant(1, 10).header.revision, 3);
  EXPECT_EQ(compact(3), Error::none);
  EXPECT_EQ(txn(txn_of({}, {put_op("b"), put_op("c"), delete_op("a")})).header.revision, 4);
  EXPECT_EQ(revision_in_header_row(rows.all().at(std::string(kHeaderRowKey))), 4);
}

TEST_F(EtcdStore, PutKeepsTheValueOrTheLeaseOnRequest) {
  grant(7, 10);
  put("a", "1", 7);
  const auto response = call<PutResponse>(
      CommandKind::put,
      PutRequest{.key = "a", .value = "2", .prev_kv = true, .ignore_lease = true});
  EXPECT_EQ(response.prev_kv, (KeyValue{"a", 2, 2, 1, "1", 7}));
  EXPECT_EQ(lease(7).keys, std::vector<std::string>{"a"});
  call<PutResponse>(CommandKind::put, PutRequest{.key = "a", .ignore_value = true});
  EXPECT_EQ(range({.key = "a"}).kvs.at(0), (KeyValue{"a", 2, 4, 3, "2", 0}));
  EXPECT_TRUE(lease(7).keys.empty());

  const auto error = [&](const PutRequest& request) { return error_of(CommandKind::put, request); };
  EXPECT_EQ(error({}), Error::key_not_provided);
  EXPECT_EQ(error({.key = "b", .ignore_lease = true}), Error::key_not_found);
  EXPECT_EQ(error({.key = "b", .lease = 8, .ignore_value = true}), Error::lease_not_found);
  EXPECT_EQ(error({.key = "a", .value = "x", .ignore_value = true}), Error::value_provided);
  EXPECT_EQ(error({.key = "a", .lease = 7, .ignore_lease = true}), Error::lease_provided);
  EXPECT_EQ(execute(CommandKind::put, "\xff").error, Error::malformed);
}

TEST_F(EtcdStore, EachResponseOfATxnHasItsOwnRevision) {
  const TxnResponse response = txn(txn_of({}, {get_op("a"), put_op("a"), get_op("a")}));
  const auto& before = std::get<RangeResponse>(response.responses.at(0).response);
  const auto& after = std::get<RangeResponse>(response.responses.at(2).response);
  EXPECT_EQ(before.header.revision, 1);
  EXPECT_EQ(before.count, 0);
  EXPECT_EQ(std::get<PutResponse>(response.responses.at(1).response).header.revision, 2);
  EXPECT_EQ(after.header.revision, 2);
  EXPECT_EQ(after.count, 1);
}

TEST_F(EtcdStore, ComparesSeeTheStateBeforeTheOuterTxn) {
  const Compare is_absent{.key = "a", .version = 0};
  const Compare differs{
      .result = CompareResult::not_equal, .target = CompareTarget::value, .key = "a", .value = "x"};
  EXPECT_FALSE(txn(txn_of({differs}, {})).succeeded);
  const TxnResponse response = txn(txn_of({}, {put_op("a"), {txn_of({is_absent}, {})}}));
  EXPECT_TRUE(std::get<TxnResponse>(response.responses.at(1).response).succeeded);
  EXPECT_TRUE(txn(txn_of({differs}, {})).succeeded);
}

TEST_F(EtcdStore, ARefusedTxnHasNoEffect) {
  put("a");
  const RequestOp puts_b{txn_of({}, {put_op("b")}, {put_op("b")})};
  EXPECT_EQ(refusal_of(txn_of({}, {put_op("b"), put_op("b")})), Error::duplicate_key);
  EXPECT_EQ(refusal_of(txn_of({}, {}, {put_op("b"), delete_op("b")})), Error::duplicate_key);
  EXPECT_EQ(refusal_of(txn_of({}, {delete_op("a", "f"), delete_op("c", "d"), put_op("e")})),
            Error::duplicate_key);
  EXPECT_EQ(refusal_of(txn_of({}, {puts_b, puts_b})), Error::duplicate_key);
  EXPECT_EQ(refusal_of(txn_of({}, {put_op("b"), {txn_of({}, {delete_op("a", "c")})}})),
            Error::duplicate_key);
  EXPECT_EQ(refusal_of(txn_of({}, {delete_op("a"), {PutRequest{.key = "b", .lease = 9}}})),
            Error::lease_not_found);
  EXPECT_EQ(refusal_of(txn_of({}, {put_op("b"), {all_keys_at(3)}})), Error::future_revision);
  std::vector<RequestOp> gets(128, get_op("a"));
  EXPECT_EQ(refusal_of(txn_of({}, {{txn_of({}, gets)}})), Error::too_many_operations);
  EXPECT_EQ(txn(txn_of({}, gets)).responses.size(), 128U);
  gets.push_back(get_op("a"));
  EXPECT_EQ(refusal_of(txn_of({}, gets)), Error::too_many_operations);
  EXPECT_EQ(error_of(CommandKind::read_txn, txn_of({}, {}, {put_op("b")})), Error::malformed);
  EXPECT_EQ(txn(txn_of({}, {puts_b, delete_op("a", "b")})).header.revision, 3);
}

TEST_F(EtcdStore, AKeyMayChangeTwiceInOneRevision) {
  put("a", "old");
  txn(txn_of({}, {put_op("a", "new"), delete_op("a", zero_key())}));
  EXPECT_EQ(events(3).size(), 2U);
  EXPECT_EQ(range(all_keys_at()).count, 0);
  EXPECT_EQ(range(all_keys_at(2)).kvs.at(0).value, "old");
}

TEST_F(EtcdStore, CountIgnoresLimitAndFiltersAndSortingPrecedesTheLimit) {
  for (const char* key : {"c", "a", "d", "b"}) {
    put(key);
  }
  RangeRequest request = all_keys_at();
  request.limit = 2;
  request.sort_order = SortOrder::descend;
  request.sort_target = SortTarget::create;
  request.max_create_revision = 4;
  const RangeResponse response = range_in_txn(request);
  EXPECT_EQ(names_of(response.kvs), "da");
  EXPECT_EQ(response.count, 4);
  EXPECT_TRUE(response.more);
  EXPECT_EQ(range_in_txn({.key = "c", .range_end = "a"}).count, 0);

  const RangeStepResponse counted = step({.range = request});
  EXPECT_EQ(names_of(counted.kvs), "ac");
  EXPECT_EQ(counted.count, 4);
  EXPECT_TRUE(counted.more && counted.next_key.empty());
  const RangeStepResponse stopped = step({.range = request, .stop_at_limit = true});
  EXPECT_EQ(stopped.count, 3);
  EXPECT_EQ(stopped.next_key, "d");
  EXPECT_EQ(names_of(step({.range = {.key = "c", .range_end = "z"}, .resume_key = "a"}).kvs), "cd");
}

TEST_F(EtcdStore, UsualWritesAndRecentChangesStartNoScan) {
  grant(1, 10);
  put("a", "1", 1);
  const Compare unchanged{.target = CompareTarget::mod, .key = "a", .mod_revision = 2};
  EXPECT_TRUE(txn(txn_of({unchanged}, {put_op("a")}, {get_op("a")})).succeeded);
  EXPECT_FALSE(txn(txn_of({unchanged}, {put_op("a")}, {get_op("a")})).succeeded);
  remove("a");
  renew(1);
  EXPECT_EQ(events(1).size(), 3U);
  EXPECT_EQ(rows.scans(), 0U);
}

TEST_F(EtcdStore, APastRangeTakesLinearWorkInBoundedSteps) {
  fill(1500);
  const RangeResponse before = range(all_keys_at());
  remove("k10100", "k11200");
  for (int i = 0; i < 300; ++i) {
    put("k10000");
  }
  limits.step.rows = 1000;
  EXPECT_LE(step({.range = all_keys_at(1501)}).count, 1000);
  const std::uint64_t scanned = rows.rows_scanned();
  EXPECT_TRUE(range(all_keys_at(1501)).kvs == before.kvs);
  EXPECT_LT(rows.rows_scanned() - scanned, 3 * 1500U);
  // Deleted keys cost a read of the present nothing.
  const RangeStepResponse present = step({.range = all_keys_at()});
  EXPECT_EQ(present.count, 400);
  EXPECT_EQ(present.next_key, "");
}

// The large values end each batch after two keys.
TEST_F(EtcdStore, APastRangeDoesNotPassTheSameTombstonesForEachBatch) {
  constexpr std::uint64_t kDeleted = 50;
  for (std::uint64_t i = 0; i < kDeleted; ++i) {
    put("y" + std::to_string(i));
  }
  remove("y", "z");
  fill(20, std::string(std::size_t{128} << 10, 'x'));
  const std::int64_t past = put("z");
  compact(past);
  pass(100);
  remove("z");
  const std::uint64_t passed = rows.tombstones_passed();
  EXPECT_EQ(range(all_keys_at(past)).count, 21);
  // Their values, their deletions, and their deletions once more in the first batch.
  EXPECT_LE(rows.tombstones_passed() - passed, (3 * kDeleted) + 1);
}

TEST_F(EtcdStore, ACommandAboveItsLimitsIsRefused) {
  fill(20, std::string(100, 'x'));
  limits.command.rows = 19;
  EXPECT_EQ(refusal_of(txn_of({}, {delete_op("k", "l")})), Error::limit_exceeded);
  limits = {.result_bytes = 1000};
  EXPECT_EQ(refusal_of(txn_of({}, {put_op("a"), get_op("k", "l")})), Error::limit_exceeded);
  limits.command.rows = 20;
  EXPECT_EQ(remove("k", "l").deleted, 20);
}

TEST_F(EtcdStore, AChangesStepEndsBetweenRevisionsUnlessOneIsTooLarge) {
  put("z");
  txn(txn_of({}, {put_op("c"), put_op("a"), put_op("b")}));
  limits.step.rows = 2;
  ChangesResponse part = changes({.key = "a", .range_end = zero_key(), .revision = 1});
  EXPECT_EQ(part.events.size(), 1U);
  EXPECT_EQ(part.next_revision, 3);
  EXPECT_EQ(part.next_sequence, 0U);
  part = changes({.key = "a", .range_end = "z", .revision = 3});
  ASSERT_EQ(part.events.size(), 2U);
  EXPECT_EQ(part.events[0].kv.key + part.events[1].kv.key, "ca");
  EXPECT_EQ(part.next_revision, 3);
  part = changes({.key = "a", .range_end = "z", .revision = 3, .sequence = part.next_sequence});
  EXPECT_EQ(part.events.at(0).kv.key, "b");
  EXPECT_EQ(part.next_revision, 4);

  part = changes({.key = "other", .revision = 2, .last_revision = 2});
  EXPECT_TRUE(part.events.empty());
  EXPECT_EQ(part.next_revision, 3);
  EXPECT_EQ(changes({.key = "a"}).next_revision, 4);
  EXPECT_EQ(changes({.key = "a", .revision = 9}).next_revision, 9);
  EXPECT_EQ(error_of(CommandKind::read_changes, ChangesRequest{.revision = 3, .sequence = 3}),
            Error::malformed);
}

TEST_F(EtcdStore, TheCompactedRevisionStaysReadableWithItsDeletes) {
  put("a");
  put("b");
  remove("a");
  put("b", "new");
  EXPECT_EQ(compact(6), Error::future_revision);
  EXPECT_EQ(compact(4), Error::none);
  EXPECT_EQ(compact(4), Error::compacted);
  pass(100);
  EXPECT_EQ(range(all_keys_at(4)).kvs, (std::vector<KeyValue>{{"b", 3, 3, 1, "v", 0}}));
  EXPECT_EQ(error_of(CommandKind::range_step, RangeStepRequest{.range = all_keys_at(3)}),
            Error::compacted);
  EXPECT_EQ(events(4).at(0),
            (Event{.type = EventType::remove, .kv = {.key = "a", .mod_revision = 4}}));
  const ChangesResponse late = changes({.key = "a", .revision = 3});
  EXPECT_TRUE(late.is_compacted);
  EXPECT_EQ(late.compact_revision, 4);

  const base::PlantBug bug(base::PlantedBug::etcd_lost_delete);
  EXPECT_EQ(events(4).at(0).kv.key, "b");
}

TEST_F(EtcdStore, ANegativeRevisionInATransactionCountsAsCompacted) {
  put("a");
  EXPECT_EQ(range_in_txn(all_keys_at(-1)).count, 1);
  EXPECT_EQ(refusal_of(txn_of({}, {{all_keys_at(-2)}})), Error::compacted);
  EXPECT_EQ(compact(2), Error::none);
  EXPECT_EQ(refusal_of(txn_of({}, {{all_keys_at(-1)}})), Error::compacted);
  EXPECT_EQ(range(all_keys_at(-1)).count, 1);
}

TEST_F(EtcdStore, TicksDeleteCompactedRowsInLinearTimeAndThenStop) {
  fill(100);
  remove("k", "l");
  compact(put("last"));
  limits.tick.rows = 10 * kRowsPerRemoval;
  const std::uint64_t scanned = rows.rows_scanned();
  int ticks = 0;
  while (tick_if_due()) {
    ++ticks;
  }
  EXPECT_EQ(ticks, 20);
  EXPECT_LE(rows.rows_scanned() - scanned, 220U);
  EXPECT_EQ(rows.all().size(), 3U);  // the header, the last key and its change
  EXPECT_LT(status().history_bytes, 30U);
  EXPECT_EQ(next_tick(), std::nullopt);
}

TEST_F(EtcdStore, HistoryIsCompactedByAge) {
  EXPECT_EQ(status().settings.compact_after_ms, kCompactAfterMsDefault);
  call<StoreStatus>(CommandKind::configure, StoreSettings{.compact_after_ms = 10'000});
  for (int second = 0; second < 30; ++second) {
    put("a");
    pass(1000);
    // The revision that was current ten seconds ago is readable, and little before it.
    const std::int64_t old = second + 2 - 9;
    EXPECT_LE(status().compact_revision, std::max<std::int64_t>(old, 0));
    EXPECT_GE(status().compact_revision, old - 2);
  }
  call<StoreStatus>(CommandKind::configure, StoreSettings{.compact_after_ms = 0});
  EXPECT_EQ(next_tick(), std::nullopt);
  call<StoreStatus>(CommandKind::configure, StoreSettings{.compact_after_ms = 10'000});
  pass(12'000);
  EXPECT_EQ(status().compact_revision, 31);
  EXPECT_EQ(next_tick(), std::nullopt);
}

TEST_F(EtcdStore, RefusesWhatItDoesNotKnow) {
  caller = {};
  for (const CommandKind kind : {CommandKind::tick, CommandKind::configure, CommandKind::load}) {
    EXPECT_EQ(execute(kind, {}).error, Error::permission_denied);
  }
  const auto error = [&](CommandKind kind) {
    return Store(rows).execute({.kind = kind, .caller = {.is_internal = true}}, now()).error().code;
  };
  // NOLINTNEXTLINE(clang-analyzer-optin.core.EnumCastOutOfRange): an unknown value on purpose
  EXPECT_EQ(error(CommandKind{255}), base::ErrorCode::format_unknown);
  rows.put(kHeaderRowKey, "\x02");
  EXPECT_EQ(error(CommandKind::status), base::ErrorCode::format_unknown);
  rows.put(kHeaderRowKey, "\x01");
  EXPECT_EQ(error(CommandKind::status), base::ErrorCode::corruption);
}

TEST(EtcdStagedRows, AnAbsentRowIsLookedUpOnceAndMayStillBeWritten) {
  MemoryRows rows;
  rows.put("b", "0");
  StagedRows staged(rows);
  std::string value;
  EXPECT_EQ(staged.get("a", value), false);
  EXPECT_EQ(staged.get("b", value), true);
  EXPECT_EQ(staged.get("a", value), false);
  EXPECT_EQ(rows.misses(), 1U);
  staged.put("a", "1");
  EXPECT_EQ(staged.get("a", value), true);
  staged.commit();
  EXPECT_EQ(staged.get("a", value), true);
}

TEST(EtcdStagedRows, ScansMergeStagedWritesInBothDirections) {
  MemoryRows rows;
  for (const char* key : {"b", "d", "f"}) {
    rows.put(key, "0");
  }
  StagedRows staged(rows);
  for (const char* key : {"a", "c", "d", "g", "z"}) {
    staged.put(key, "1");
  }
  staged.remove("f");
  const auto scan = [&](Direction direction, std::size_t count) {
    std::string seen;
    EXPECT_TRUE(staged.scan("a", "z", direction, [&](base::ByteView key, base::ByteView value) {
      return seen.append(key).append(value).size() < 2 * count;
    }));
    return seen;
  };
  for (std::size_t count = 1; count <= 6; ++count) {
    EXPECT_EQ(scan(Direction::forward, count), std::string("a1b0c1d1g1").substr(0, 2 * count));
    EXPECT_EQ(scan(Direction::backward, count), std::string("g1d1c1b0a1").substr(0, 2 * count));
  }
  EXPECT_EQ(rows.all().size(), 3U);
}

}  // namespace
}  // namespace ostraka::etcd::testing
