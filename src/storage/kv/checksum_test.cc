// Tests that the replica checksum detects lost rows and ignores garbage collection and restarts.
#include "storage/kv/checksum.h"

#include "codec/types/collection.h"
#include "storage/kv/mvcc/mvcc_world_test.h"
#include "storage/kv/test_world.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::kv::testing {
namespace {

// A replica on an engine of its own.
class Checked final : public ChecksumListener {
 public:
  Checked()
      : replica(world, model::kMetaShard, {}, {.write_behind_bytes = 1U << 20, .checksums = this}) {
  }

  void on_check_entry(model::ShardId, model::LogIndex, std::uint64_t,
                      base::Result<std::unique_ptr<ChecksumScan>> given) override {
    scan = std::move(given).value();
  }

  void begin_check() {
    replica.apply({.type = codec::EntryType::consistency_check}, {std::string(1, '\x07')});
  }
  Checksum finish_check() {
    for (steps = 0; !scan->done(); ++steps) {
      EXPECT_TRUE(scan->step().has_value());
    }
    const Checksum sum = scan->result();
    scan.reset();
    return sum;
  }
  Checksum check() {
    begin_check();
    return finish_check();
  }

  std::vector<std::string> rows(port::Family family) {
    EXPECT_TRUE(replica.machine().write_out().has_value());
    std::vector<std::string> keys;
    const auto it = world.engine().iterate({.family = family, .lower = {}, .upper = {}});
    for (it->seek_first(); it->valid(); it->next()) {
      keys.emplace_back(it->key());
    }
    return keys;
  }
  void lose_last_row(port::Family family) {
    const auto batch = world.engine().new_batch();
    batch->remove(family, rows(family).back());
    ASSERT_TRUE(world.engine().write(*batch).has_value());
  }

  void fill_set(const std::string& key, int members) {
    for (int i = 0; i < members; ++i) {
      std::string list;
      codec::append_item(list, "m" + std::to_string(i));
      Operation add = op(OpCode::element_put, key, list);
      add.flags = codec::flags_for(codec::DataType::set);
      ASSERT_EQ(replica.run(add), "1");
    }
  }

  World world;
  Replica replica;
  std::unique_ptr<ChecksumScan> scan;
  int steps = 0;
};

// Leaves old generations, orphaned elements, expired keys, old versions and forgotten replies.
void make_garbage(Checked& node) {
  Replica& replica = node.replica;
  mvcc::set_retention(replica, 10'000);
  replica.run(op(OpCode::set, "flushed", "x"));
  replica.advance_time(10);
  replica.run(op(OpCode::flush_keyspace));
  node.fill_set("deleted", 200);
  node.fill_set("kept", 200);
  replica.run(op(OpCode::remove, "deleted"));
  Operation expiring = op(OpCode::set, "expiring", "x");
  expiring.expiry_ms = replica.now_ms + 500;
  replica.run(expiring);
  replica.register_session(5);
  for (std::uint64_t serial = 1; serial <= 100; ++serial) {
    replica.advance_time(300);
    replica.run_in(5, serial, {command({op(OpCode::set, "k", std::to_string(serial))})},
                   serial - 1);
  }
}

TEST(Checksum, CoversTheChangeLog) {
  Checked healthy;
  Checked damaged;
  for (Checked* const each : {&healthy, &damaged}) {
    each->replica.run({.code = OpCode::retain_changes, .keyspace = kSpace, .number = 60'000});
    each->replica.run(op(OpCode::set, "k", "v"));
  }
  EXPECT_EQ(healthy.check(), damaged.check());
  damaged.lose_last_row(port::Family::history);
  EXPECT_NE(healthy.check().history, damaged.check().history);
  EXPECT_NE(healthy.replica.hash(), damaged.replica.hash());
}

TEST(Checksum, DoesNotDependOnGarbageCollectionOrRestarts) {
  Checked untidy;
  Checked tidy;
  make_garbage(untidy);
  make_garbage(tidy);
  tidy.replica.stop();
  tidy.world.crash();
  tidy.replica.restart(7);
  mvcc::collect_all(tidy.replica);
  ASSERT_LT(tidy.rows(port::Family::data).size(), untidy.rows(port::Family::data).size());
  ASSERT_LT(tidy.rows(port::Family::history).size(), untidy.rows(port::Family::history).size());

  const Checksum sum = tidy.check();
  EXPECT_EQ(sum, untidy.check());
  EXPECT_EQ(sum.key_count, 2U);
  EXPECT_NE(sum.history, 0U);
}

TEST(Checksum, NamesTheKindOfStateThatLostARow) {
  const auto after_losing = [](std::optional<port::Family> family, bool keeps_history) {
    Checked node;
    node.fill_set("large", 200);
    mvcc::set_retention(node.replica, keeps_history ? mvcc::kHourMs : 0);
    node.replica.advance_time(10);
    node.replica.register_session(5);
    node.replica.run_in(5, 1, {command({op(OpCode::set, "z", "v")})});
    if (family.has_value()) {
      node.lose_last_row(*family);
    }
    return node.check();
  };
  const Checksum whole = after_losing(std::nullopt, false);
  EXPECT_NE(after_losing(port::Family::data, false).keys, whole.keys);
  EXPECT_NE(after_losing(port::Family::history, false).keys, whole.keys);  // an element
  EXPECT_NE(after_losing(port::Family::session, false).sessions, whole.sessions);
  EXPECT_EQ(after_losing(port::Family::session, false).keys, whole.keys);
  EXPECT_NE(after_losing(port::Family::history, true).history,
            after_losing(std::nullopt, true).history);
}

TEST(Checksum, CoversCommitRecordsOfTransactions) {
  const auto with_record = [](bool loses_it) {
    Checked node;
    const std::string name =
        codec::encode_txn_meta({.id = std::string(codec::kTransactionIdBytes, 't'),
                                .primary_key = {kSpace, {}},
                                .expiry_ms = node.replica.now_ms + 10'000});
    node.replica.run({.code = OpCode::check_status, .keyspace = kSpace, .key2 = name});
    if (loses_it) {
      node.lose_last_row(port::Family::meta);
    }
    return node.check();
  };
  EXPECT_NE(with_record(true).metadata, with_record(false).metadata);
}

TEST(Checksum, ReadsItsSnapshotInStepsWhileTheShardChanges) {
  Checked quiet;
  Checked busy;
  for (Checked* node : {&quiet, &busy}) {
    node->fill_set("large", 1500);
    for (int i = 0; i < 1500; ++i) {
      node->replica.run(op(OpCode::set, "k" + std::to_string(i), "v"));
    }
    node->begin_check();
  }
  ASSERT_TRUE(busy.scan->step().has_value());
  busy.replica.run(op(OpCode::flush_keyspace));
  mvcc::collect_all(busy.replica);
  ASSERT_TRUE(busy.rows(port::Family::data).empty());

  const Checksum sum = quiet.finish_check();
  EXPECT_GE(quiet.steps, 3);
  EXPECT_EQ(sum.key_count, 1501U);
  EXPECT_EQ(busy.finish_check(), sum);
}

}  // namespace
}  // namespace ostraka::kv::testing
