// What clients see of a keyspace whose object store is slow, or has lost a table.
#include "node/tests/fixtures/redis_world_test.h"
#include "node/tests/fixtures/status_client_test.h"
#include "platform/sim_ports/sim_object_store.h"
#include "storage/kv/shared_storage.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

namespace ostraka::node::testing {
namespace {

using ::testing::Each;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class ColdStoreTest : public RedisWorldTest {
 protected:
  void SetUp() override {}

  // Database 20 has one shard. Client N is connected to node N.
  void start_archive(std::size_t nodes, const std::string& settings = "") {
    nodes_ = nodes;
    start_nodes();
    ASSERT_TRUE(run_until([this] {
      return post(0, "store/add", R"({"name":"cold","url":"s3://cold"})").contains(" 200 ");
    }));
    ASSERT_THAT(post(0, "keyspace/create",
                     R"({"name":"archive","database":20,"partition":"range","storage":"shared",)"
                     R"("store":"cold","split_ops":0,"split_bytes":0)" +
                         settings + "}"),
                HasSubstr(" 200 "));
    connect_all();
  }
  void start_nodes() {
    for (std::size_t i = 0; i < nodes_; ++i) {
      Options options = member();
      options.cluster.resize(nodes_);
      options.tables = tables_;
      options.state.cache_bytes = 0;
      options.state.write_behind_bytes = write_behind_bytes_;
      options.store.checkpoint_age = checkpoint_age_;
      machines_[i]->open_store = [store = store_](const std::string&) { return store; };
      machines_[i]->job_latency = [this](unsigned lane) {
        return lane - tables::kFirstStoreLane < tables::kStoreLanes ? read_latency_
               : lane - tables::kFirstJobLane < tables::kJobLanes   ? upload_latency_
                                                                    : Duration::microseconds(100);
      };
      start(i, std::move(options));
    }
    ASSERT_TRUE(run_until([this] { return leader().has_value(); }));
  }
  std::size_t archive_client(std::size_t machine) {
    const std::size_t client = connect(machine);
    EXPECT_TRUE(run_until([&] { return say(client, "SELECT 20") == "OK"; }));
    return client;
  }
  void connect_all() {
    for (std::size_t i = 0; i < nodes_; ++i) {
      const std::size_t client = archive_client(i);
      ASSERT_TRUE(run_until([&] { return say(client, "EXISTS ~") == "0"; }, Duration::seconds(90)));
    }
  }
  void kill_all() {
    clients_.clear();
    for (std::size_t i = 0; i < nodes_; ++i) {
      machines_[i]->crash();
    }
  }
  void pass(Duration span) { scheduler_.run_until(scheduler_.now() + span); }
  void wait_for_tables() { pass(Duration::seconds(3)); }
  // Afterwards all data is only in the store.
  void empty_caches() {
    wait_for_tables();
    kill_all();
    for (std::size_t i = 0; i < nodes_; ++i) {
      ASSERT_TRUE(machines_[i]->disk->open_process()->remove_tree(tables::kDiskCacheFolder));
    }
    checkpoint_age_ = Duration::seconds(600);
    start_nodes();
    connect_all();
    pass(Duration::seconds(1));
  }
  replica::Replica& archive(std::size_t machine) {
    return *machines_[machine]->node->store()->find(pieces(machine).at(0));
  }
  std::string incompressible(std::size_t bytes) {
    std::string value;
    while (value.size() < bytes) {
      value += fmt::format("{:016x}", prng_.next());
    }
    return value;
  }
  // Each key gets a block of its own.
  void set_keys(int count) {
    Lines lines;
    for (int i = 0; i < count; ++i) {
      lines.push_back(fmt::format("SET k{:03} {}", i, incompressible(256)));
    }
    ASSERT_THAT(pipeline(0, lines), Each("OK"));
  }
  // Puts the keys `a` and `z` into two tables, and returns the object that has `a`.
  std::string write_two_tables() {
    EXPECT_EQ(say(0, "SET a 1"), "OK");
    wait_for_tables();
    std::string first = std::ranges::find_if(store_->objects(), [](const auto& object) {
                          return object.first.ends_with(".table");
                        })->first;
    EXPECT_EQ(say(0, "SET z 1"), "OK");
    empty_caches();
    return first;
  }
  void expect_only_its_client_waits(std::size_t machine, const std::string& cold_write,
                                    const std::string& reply) {
    const std::size_t other = archive_client(machine);
    send(machine, {cold_write, "SET ~order second"});
    pass(Duration::milliseconds(20));
    const base::Instant began = scheduler_.now();
    EXPECT_EQ(pipeline(other, {"SET ~order first", "APPEND ~order !"}), (Lines{"OK", "6"}));
    EXPECT_LT((scheduler_.now() - began).as_milliseconds(), 100) << cold_write;
    EXPECT_EQ(answers(machine, 2), (Lines{reply, "OK"}));
    EXPECT_EQ(say(other, "GET ~order"), "second");
  }

  tables::Options tables_{.block_bytes = 256,
                          .table_bytes = 64 << 10,
                          .read_ahead_bytes = 1 << 10,
                          .flush_after = Duration::milliseconds(500),
                          .disk_cache_bytes = 4 << 20};
  Duration checkpoint_age_ = Duration::milliseconds(500);
  std::size_t write_behind_bytes_ = Options().state.write_behind_bytes;
  Duration read_latency_ = Duration::milliseconds(1);
  Duration upload_latency_ = Duration::milliseconds(1);
  std::size_t nodes_ = 0;
  const std::shared_ptr<sim_ports::SimObjectStore> store_ =
      std::make_shared<sim_ports::SimObjectStore>();
};

TEST_F(ColdStoreTest, AColdWriteDelaysOnlyItsOwnClient) {
  start_archive(3);
  set_keys(30);
  tables_.flush_after = Duration::seconds(600);
  empty_caches();
  read_latency_ = Duration::milliseconds(400);
  for (std::size_t machine = 0; machine < 3; ++machine) {
    expect_only_its_client_waits(machine, fmt::format("APPEND k00{} x", machine), "257");
    expect_only_its_client_waits(
        machine,
        fmt::format(R"lua(EVAL "return redis.call('APPEND', KEYS[1], 'x')" 1 k01{})lua", machine),
        "257");
  }
}

TEST_F(ColdStoreTest, ASetThatRecordsItsOldValueDelaysOnlyItsOwnClient) {
  start_archive(1, R"(,"changes_ms":3600000,"pipeline_order":"per-key")");
  set_keys(30);
  empty_caches();
  read_latency_ = Duration::milliseconds(400);
  expect_only_its_client_waits(0, "SET k007 x", "OK");
}

TEST_F(ColdStoreTest, APlainSetAndACachedReadNeedNoRequest) {
  start_archive(1);
  set_keys(30);
  empty_caches();
  ASSERT_EQ(say(0, "STRLEN k001"), "256");
  const std::uint64_t requests = store_->requests();
  EXPECT_EQ(pipeline(0, {"SET k020 x", "STRLEN k001"}), (Lines{"OK", "256"}));
  EXPECT_EQ(store_->requests(), requests);
}

TEST_F(ColdStoreTest, AWriteWhoseDataComesTooLateHasNoEffect) {
  start_archive(1);
  write_two_tables();
  read_latency_ = Duration::seconds(3);
  EXPECT_THAT(say(0, "INCR a"), StartsWith("-BUSY"));
  EXPECT_EQ(say(0, "GET a"), "1");
}

// The abort must not overtake the prepare step that waits for its key.
TEST_F(ColdStoreTest, AnAbortedTransactionLeavesNoLockOnAColdKey) {
  start_archive(1, R"(,"split_at":["m"])");
  store_->objects().erase(write_two_tables());
  read_latency_ = Duration::milliseconds(100);
  EXPECT_THAT(say(0, "DEL a z"), HasSubstr(".table"));
  const base::Instant began = scheduler_.now();
  EXPECT_EQ(say(0, "INCR z"), "2");
  EXPECT_LT((scheduler_.now() - began).as_milliseconds(), 250);
}

TEST_F(ColdStoreTest, EveryNodeNamesALostTableAndServesTheOthers) {
  start_archive(3);
  const std::string lost = write_two_tables();
  store_->objects().erase(lost);
  for (std::size_t client = 0; client < 3; ++client) {
    EXPECT_THAT(say(client, "GET a"), HasSubstr(lost));
    EXPECT_THAT(say(client, "INCR a"), HasSubstr(lost));
    EXPECT_EQ(say(client, "INCR z"), std::to_string(client + 2));
  }
}

TEST_F(ColdStoreTest, AWriteToACachedKeyOfALostTableSurvivesCrashes) {
  start_archive(1);
  const std::string lost = write_two_tables();
  ASSERT_EQ(say(0, "GET a"), "1");
  store_->objects().erase(lost);
  ASSERT_EQ(say(0, "INCR a"), "2");
  for (int crash = 0; crash < 2; ++crash) {
    kill_all();
    start_nodes();
    ASSERT_NO_FATAL_FAILURE(connect_all());
    EXPECT_EQ(say(0, "MGET a z"), "2 1");
  }
}

TEST_F(ColdStoreTest, TheOnlyNodeThatCachedALostTableRepairsTheOtherReplicas) {
  start_archive(3);
  const std::string lost = write_two_tables();
  ASSERT_EQ(say(0, "GET a"), "1");
  store_->objects().erase(lost);
  ASSERT_EQ(say(0, "INCR a"), "2");
  const std::size_t cached = archive(0).leader().value() - 1;
  kill_all();
  for (const std::size_t step : {1U, 2U}) {
    fabric_.partition(machines_[cached]->name, machines_[(cached + step) % 3]->name);
  }
  start_nodes();
  ASSERT_TRUE(run_until([&] { return led((cached + 1) % 3) + led((cached + 2) % 3) > 0; }));
  fabric_.heal_all();
  ASSERT_NO_FATAL_FAILURE(connect_all());
  EXPECT_EQ(say(0, "MGET a z"), "2 1");
  const model::LogIndex applied = archive(cached).applied();
  for (std::size_t i = 0; i < 3; ++i) {
    EXPECT_TRUE(run_until([&] { return archive(i).applied() >= applied; }));
  }
}

TEST_F(ColdStoreTest, AnObjectThatFailsAffectsNoOtherObject) {
  start_archive(1);
  const std::string failing = write_two_tables();
  store_->faults().before_request = [this, failing](const std::string& key) {
    store_->faults().errors_per_thousand = key == failing ? 1000 : 0;
  };
  for (const char* command : {"GET a", "INCR a"}) {
    const Lines replies = pipeline(0, {command, "INCRBY z 0"});
    EXPECT_THAT(replies[0], StartsWith("-STOREDOWN"));
    EXPECT_EQ(replies[1], "1");
  }
  const auto is_reported = [this] {
    return status_of(*machines_[0], scheduler_).contains("cannot read 1 table");
  };
  EXPECT_TRUE(run_until(is_reported));
  store_->faults() = {};
  EXPECT_EQ(say(0, "GET a"), "1");
  EXPECT_TRUE(run_until([&] { return !is_reported(); }));
}

TEST_F(ColdStoreTest, AFullScanMayTakeLongerThanOneDeadline) {
  tables_.table_bytes = 1 << 20;
  tables_.read_ahead_bytes = 1 << 20;
  // Shards take their first steps in parallel, so one shard must need many steps of 1 MiB.
  start_archive(1);
  for (int i = 0; i < 240; ++i) {
    ASSERT_EQ(say(0, fmt::format("SET k{:03} {}", i, incompressible(60 << 10))), "OK");
  }
  for (const char* command : {"DBSIZE", "KEYS *009"}) {
    read_latency_ = Duration::milliseconds(1);
    empty_caches();
    read_latency_ = Duration::milliseconds(500);
    const base::Instant began = scheduler_.now();
    EXPECT_THAT(say(0, command), ::testing::AnyOf("240", "k009"));
    EXPECT_GT((scheduler_.now() - began).as_milliseconds(), 5000);
  }
}

TEST_F(ColdStoreTest, CommandsOnLargeColdCollectionsComplete) {
  constexpr int kMembers = 3000;
  start_archive(1);
  std::string update = "ZADD z CH";
  for (int first = 0; first < kMembers; first += 500) {
    std::string line = "ZADD z";
    for (int i = first; i < first + 500; ++i) {
      const std::string member = incompressible(32);
      line += fmt::format(" {} {}", i, member);
      update += i % 10 == 0 ? fmt::format(" {}.5 {}", prng_.below(kMembers), member) : "";
    }
    ASSERT_EQ(say(0, line), "500");
  }
  const Lines reads{"ZRANGE z 0 -1", "ZREVRANGE z 0 -1", "ZINTERCARD 2 z z"};
  const Lines expected = pipeline(0, reads);
  read_latency_ = Duration::milliseconds(60);
  for (std::size_t i = 0; i < reads.size(); ++i) {
    empty_caches();
    const std::string reply = say(0, reads[i]);
    EXPECT_TRUE(reply == expected[i]) << reads[i] << ": " << reply.substr(0, 100);
  }
  empty_caches();
  EXPECT_EQ(say(0, update), "300");
}

TEST_F(ColdStoreTest, OverloadSlowsWritesDownWithoutStallingThem) {
  tables_.table_bytes = 16 << 10;
  tables_.flush_bytes = 16 << 10;
  tables_.compaction_step_bytes = 32 << 10;
  tables_.backlog_bytes = 256 << 10;
  tables_.runs_max = 2;
  upload_latency_ = Duration::seconds(1);
  start_archive(1);
  const base::Instant end = scheduler_.now() + Duration::seconds(90);
  std::uint64_t written = 0;
  for (; scheduler_.now() < end; written += 512) {
    const base::Instant began = scheduler_.now();
    ASSERT_EQ(say(0, fmt::format("SET {} {}", prng_.next(), incompressible(512))), "OK");
    ASSERT_LT((scheduler_.now() - began).as_milliseconds(), 1100) << written;
    ASSERT_LE(archive(0).state_machine().shared_storage()->manifest().runs.size(), 12U);
  }
  EXPECT_GT(written, 3 * tables_.backlog_bytes);

  upload_latency_ = Duration::milliseconds(1);
  pass(Duration::seconds(60));
  const base::Instant began = scheduler_.now();
  ASSERT_EQ(say(0, "SET a 1"), "OK");
  set_keys(200);
  set_keys(200);
  EXPECT_LT((scheduler_.now() - began).as_milliseconds(), 100);
}

TEST_F(ColdStoreTest, AWriteThatFindsTheBacklogFullIsBusyAndHasNoEffect) {
  tables_.backlog_bytes = 4 << 10;
  upload_latency_ = Duration::seconds(30);
  start_archive(1);
  set_keys(30);
  pass(Duration::seconds(1));
  EXPECT_THAT(say(0, "SET a 1"), StartsWith("-BUSY"));
  EXPECT_EQ(say(0, "EXISTS a"), "0");
}

TEST_F(ColdStoreTest, ADeletePassesAFullBacklogDuringAnOutage) {
  tables_.backlog_bytes = 4 << 10;
  start_archive(1);
  store_->faults().outage_from = store_->requests();
  set_keys(30);
  pass(Duration::seconds(1));
  EXPECT_THAT(say(0, "SET a 1"), StartsWith("-STOREDOWN"));
  EXPECT_EQ(say(0, "DEL k000 a"), "1");
}

TEST_F(ColdStoreTest, WhatSharedStorageCannotDoIsRefused) {
  start_archive(1);
  EXPECT_THAT(say(0, "CONFIG SET maxmemory 1mb"), HasSubstr("cannot have a size limit"));
  ASSERT_EQ(say(0, "SET a 1"), "OK");
  wait_for_tables();
  ASSERT_THAT(post(0, "keyspace/drop", R"({"name":"archive"})"), HasSubstr(" 200 "));
  EXPECT_THAT(post(0, "store/remove", R"({"name":"cold"})"), HasSubstr("--force"));
  EXPECT_THAT(post(0, "store/remove", R"({"name":"cold","force":true})"), HasSubstr(" 200 "));
  wait_for_tables();
  EXPECT_THAT(store_->objects(), ::testing::Contains(::testing::Key(HasSubstr(".table"))));
}

TEST_F(ColdStoreTest, LongCommandsSucceedBesideOthersInOneBatch) {
  write_behind_bytes_ = 1024;  // a few hundred rows make a command long
  start_archive(1);
  std::string add = "SADD set";
  for (int i = 0; i < 1500; ++i) {
    add += fmt::format(" the-member-of-a-set-{}", i);
  }
  ASSERT_EQ(say(0, add), "1500");
  EXPECT_THAT(pipeline(0, {"INCR a", "COPY set one", "COPY set two", "INCR b"}), Each("1"));
}

}  // namespace
}  // namespace ostraka::node::testing
