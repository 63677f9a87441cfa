// Tests consistency checks on whole nodes. Deleting a row from its engine makes a replica diverge.
#include "node/tests/fixtures/keyspaces_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include <string>
#include <vector>

namespace ostraka::node::testing {
namespace {

using ::testing::HasSubstr;

constexpr model::ShardId kChecked{2};
constexpr int kCheckedKeys = 10;

class ProbeRead final : public replica::Read {
 public:
  void complete(const base::Result<base::ByteView>& results) override {
    served = results.has_value();
  }
  std::optional<bool> served;
};

class ConsistencyTest : public KeyspacesTest {
 protected:
  Options options() const {
    Options options = member();
    options.consistency = checks_;
    options.version_known = version_;
    return options;
  }

  void begin(const std::string& more_fields = {}) {
    for (std::size_t i = 0; i < 3; ++i) {
      start(i, options());
    }
    ASSERT_TRUE(run_until(
        [this] { return leader().has_value() && replica(0)->cluster_version() == version_; }));
    create(R"("name":"o","database":17,"partition":"range")" + more_fields);
    fill(17, kCheckedKeys);
    wait(Duration::seconds(1));
  }
  void wait(Duration span) { scheduler_.run_until(scheduler_.now() + span); }

  store::Store& store(std::size_t node) { return *machines_[node]->node->store(); }
  std::size_t replica_node(model::ShardId shard, bool leads) {
    for (std::size_t i = 0; i < 3; ++i) {
      if (store(i).find(shard) != nullptr && store(i).find(shard)->leads() == leads) {
        return i;
      }
    }
    ADD_FAILURE() << "no such replica";
    return 0;
  }

  nlohmann::json verify(model::ShardId shard, std::size_t through = 0) {
    nlohmann::json report{{"shard", shard.value()}};
    EXPECT_TRUE(run_until([&] {
      if (report.contains("error") || report.value("result", "running") != "running") {
        return true;
      }
      const std::string answer = post(through, "shard/verify", report.dump());
      report = nlohmann::json::parse(answer.substr(answer.find('{')));
      return false;
    }));
    return report;
  }
  std::string result_of(model::ShardId shard, std::size_t through = 0) {
    const nlohmann::json report = verify(shard, through);
    return report.value("result", report.dump());
  }

  std::string page(std::size_t node, const std::string& path) {
    Post call;
    Machine& machine = *machines_[node];
    machine.network->connect(
        machine.name + ":8", machine.executor->now() + Duration::seconds(1),
        [&](base::Result<std::unique_ptr<port::Stream>> stream) {
          call.stream = std::move(stream).value();
          call.stream->start(call);
          call.stream->write("GET " + path + " HTTP/1.1\r\nHost: n\r\nConnection: close\r\n\r\n");
        });
    EXPECT_TRUE(run_until([&call] { return call.closed; }));
    return call.answer;
  }

  // Empty if the node's engine has no such key.
  std::string row_of(std::size_t node, const std::string& key) {
    for (const model::ShardId shard : store(node).shards()) {
      store(node).find(shard)->write_out();
    }
    const auto it =
        machines_[node]->engine->iterate({.family = port::Family::data, .lower = {}, .upper = {}});
    for (it->seek_first(); it->valid() && !it->key().ends_with(key);) {
      it->next();
    }
    return it->valid() ? std::string(it->key()) : std::string();
  }
  void lose(std::size_t node, const std::string& key) {
    const std::string row = row_of(node, key);
    ASSERT_FALSE(row.empty());
    const auto batch = machines_[node]->engine->new_batch();
    batch->remove(port::Family::data, row);
    ASSERT_TRUE(machines_[node]->engine->write(*batch).has_value());
  }

  bool serves(std::size_t node, model::ShardId shard, replica::ReadKind kind) {
    ProbeRead read;
    codec::CommandBuilder command;
    command.add({.code = codec::OpCode::log_time});
    read.command = base::Buffer::take(command.take());
    read.kind = kind;
    store(node).find(shard)->read(read);
    EXPECT_TRUE(run_until([&read] { return read.served.has_value(); }));
    return read.served.value_or(true);
  }

  // Whether any file in the node's quarantine folder holds `text`.
  bool quarantine_holds(std::size_t node, const std::string& text) {
    port::FileSystem& files = *machines_[node]->files;
    for (const std::string& saved : files.list("quarantine").value_or(std::vector<std::string>())) {
      const std::string tables = "quarantine/" + saved + "/tables/";
      for (const std::string& name : files.list("quarantine/" + saved + "/tables").value()) {
        if (port::read_whole_file(files, tables + name, 1U << 20).value().contains(text)) {
          return true;
        }
      }
    }
    return false;
  }

  void expect_rebuilt(std::size_t node, model::ShardId shard, const std::string& key) {
    ASSERT_TRUE(run_until([&] { return store(node).quarantine_status().rebuilt == 1; }));
    EXPECT_FALSE(row_of(node, key).empty());
    wait(Duration::seconds(1));
    EXPECT_TRUE(serves(node, shard, replica::ReadKind::stale));
    EXPECT_EQ(result_of(shard), "consistent");
  }

  std::size_t logged(const std::string& text) {
    return machines_[0]->log.count(text) + machines_[1]->log.count(text) +
           machines_[2]->log.count(text);
  }

  cluster::ConsistencyOptions checks_{.interval = {}};
  model::ClusterVersion version_ = model::kClusterVersionNewest;
};

TEST_F(ConsistencyTest, HealthyReplicasAgreeWhicheverNodeIsAsked) {
  begin();
  for (std::size_t node = 0; node < 3; ++node) {
    EXPECT_EQ(result_of(model::kMetaShard, node), "consistent");
    const nlohmann::json report = verify(kChecked, node);
    EXPECT_EQ(report["result"], "consistent");
    ASSERT_EQ(report["replicas"].size(), 3U);
    EXPECT_EQ(report["replicas"][node]["keys"], kCheckedKeys);
  }
  EXPECT_EQ(verify(model::ShardId(99))["error"], "no_leader");
  EXPECT_THAT(post(0, "shard/verify", "[2]"), HasSubstr("invalid_argument"));
}

TEST_F(ConsistencyTest, ADivergedFollowerIsSavedAndRebuilt) {
  begin();
  const std::size_t bad = replica_node(kChecked, /*leads=*/false);
  lose(bad, "key3");
  const nlohmann::json report = verify(kChecked);
  EXPECT_EQ(report["result"], "mismatch");
  EXPECT_EQ(report["replicas"][bad]["verdict"], "diverged");
  EXPECT_THAT(report.value("detail", ""), HasSubstr("(9 keys) differs from"));

  expect_rebuilt(bad, kChecked, "key3");
  EXPECT_TRUE(quarantine_holds(bad, "key4"));
  EXPECT_FALSE(quarantine_holds(bad, "key3"));
  EXPECT_THAT(page(bad, "/status"), HasSubstr(R"("consistency":"ok","quarantined":1)"));
  EXPECT_THAT(page(bad, "/metrics"), HasSubstr("\nostraka_replicas_rebuilt_total 1"));

  machines_[bad]->crash();
  start(bad, options());
  EXPECT_FALSE(store(bad).is_diverged(kChecked));
  EXPECT_TRUE(quarantine_holds(bad, "key4"));
}

TEST_F(ConsistencyTest, ADivergedMetaShardLeaderHandsOverAndIsRebuilt) {
  begin();
  NodeTest::add("counter", 7);
  const std::size_t bad = *leader();
  lose(bad, "counter");
  EXPECT_EQ(result_of(model::kMetaShard), "mismatch");
  expect_rebuilt(bad, model::kMetaShard, "counter");
  EXPECT_EQ(value_of(bad, "counter"), 7);
  expect_filled(bad, 17, kCheckedKeys);
}

TEST_F(ConsistencyTest, TheDivergedTailOfAChainIsRebuilt) {
  begin(R"(,"replication":"chain","replicas":3)");
  const model::ShardId shard = pieces(0).at(0);
  std::size_t tail = 0;
  while (tail < 2 && (store(tail).find(shard)->leads() ||
                      !serves(tail, shard, replica::ReadKind::linearizable))) {
    ++tail;
  }
  lose(tail, "key3");
  EXPECT_EQ(result_of(shard), "mismatch");
  expect_rebuilt(tail, shard, "key3");
  expect_filled(tail, 17, kCheckedKeys);
}

TEST_F(ConsistencyTest, ADivergedReplicaServesNothingUntilRebuiltAlsoAfterARestart) {
  begin();
  const std::size_t bad = replica_node(kChecked, /*leads=*/false);
  lose(bad, "key3");
  // The disk fills up between the check and its verdict.
  const model::LogIndex checked_at = store(bad).find(kChecked)->applied();
  machines_[bad]->disk->set_capacity(machines_[bad]->disk->used_bytes());
  ASSERT_TRUE(store(bad).quarantine(kChecked, checked_at, "it differs").has_value());
  expect_filled(bad, 17, kCheckedKeys);  // from the other replicas
  wait(Duration::seconds(5));
  EXPECT_FALSE(serves(bad, kChecked, replica::ReadKind::stale));
  EXPECT_TRUE(row_of(bad, "key3").empty());
  EXPECT_THAT(page(bad, "/status"), HasSubstr("not rebuilt until its data can be saved"));
  EXPECT_THAT(page(bad, "/metrics"), HasSubstr("\nostraka_replicas_diverged 1"));

  for (const char* other : {"n1", "n2", "n3"}) {
    fabric_.partition(machines_[bad]->name, other);
  }
  machines_[bad]->disk->set_capacity(sim_ports::SimDisk::kUnlimited);
  ASSERT_TRUE(run_until(
      [&] { return store(bad).quarantine_status().diverged.at(0).progress.contains("is saved"); }));
  machines_[bad]->crash();
  start(bad, options());
  EXPECT_FALSE(serves(bad, kChecked, replica::ReadKind::stale));
  fabric_.heal_all();
  expect_rebuilt(bad, kChecked, "key3");

  // A delayed duplicate of the verdict refers to the old data.
  EXPECT_FALSE(store(bad).quarantine(kChecked, checked_at, "it differs").has_value());
  EXPECT_FALSE(store(bad).is_diverged(kChecked));
}

TEST_F(ConsistencyTest, TheOnlyMemberOfAShardServesAgainAndKeepsItsExport) {
  begin(R"(,"replicas":1)");
  const std::size_t only = replica_node(kChecked, /*leads=*/true);
  const model::LogIndex checked_at = store(only).find(kChecked)->applied();
  ASSERT_TRUE(store(only).quarantine(kChecked, checked_at, "it differs").has_value());
  EXPECT_FALSE(serves(only, kChecked, replica::ReadKind::linearizable));
  ASSERT_TRUE(run_until([&] { return !store(only).is_diverged(kChecked); }));
  expect_filled(only, 17, kCheckedKeys);
  EXPECT_TRUE(quarantine_holds(only, "key4"));
}

TEST_F(ConsistencyTest, WithoutAMajorityNothingIsReplaced) {
  begin();
  lose(0, "key3");
  lose(1, "key4");
  EXPECT_EQ(result_of(kChecked), "mismatch");
  wait(Duration::seconds(5));
  for (std::size_t node = 0; node < 3; ++node) {
    EXPECT_TRUE(serves(node, kChecked, replica::ReadKind::stale));
    EXPECT_EQ(store(node).quarantine_status().folders, 0U);
  }
  EXPECT_TRUE(row_of(0, "key3").empty());
  EXPECT_THAT(page(2, "/status"), HasSubstr("the replicas of shard 2 differ"));
  EXPECT_THAT(page(2, "/metrics"), HasSubstr("\nostraka_replicas_disputed 1"));
}

TEST_F(ConsistencyTest, ACheckWithoutOneReplicaIsIncomplete) {
  begin();
  const std::size_t asked = replica_node(kChecked, /*leads=*/true);
  machines_[replica_node(kChecked, /*leads=*/false)]->crash();
  const nlohmann::json report = verify(kChecked, asked);
  EXPECT_EQ(report["result"], "incomplete");
  EXPECT_THAT(report.value("detail", ""), HasSubstr("was not compared"));
}

TEST_F(ConsistencyTest, NothingIsProposedBelowClusterVersionFour) {
  version_ = model::ClusterVersion(3);
  checks_.interval = Duration::seconds(1);
  begin();
  EXPECT_EQ(verify(kChecked)["error"], "unsupported");
  wait(Duration::seconds(5));
  EXPECT_EQ(logged("consistency check"), 0U);
}

TEST_F(ConsistencyTest, BackgroundChecksLetAnIdleShardQuiesceAndStillFindItsDivergence) {
  checks_.interval = Duration::seconds(2);
  checks_.idle_interval = Duration::seconds(40);
  begin();
  const std::size_t bad = replica_node(kChecked, /*leads=*/false);
  ASSERT_TRUE(run_until([&] { return store(bad).find(kChecked)->quiesced(); }));
  EXPECT_GT(logged("shard 2: consistency check"), 0U);
  lose(bad, "key3");
  ASSERT_TRUE(run_until([&] { return logged(": mismatch") > 0; }, Duration::seconds(45)));
  expect_rebuilt(bad, kChecked, "key3");
}

TEST_F(ConsistencyTest, SplitsAndMergesUnderWritesRaiseNoAlarm) {
  checks_.interval = Duration::milliseconds(100);
  begin(R"(,"history_ms":2000)");
  const auto write_until = [this](const std::function<bool()>& done) {
    for (int i = 0; i < 500 && !done(); ++i) {
      static_cast<void>(add(0, 17, "key" + std::to_string(i % kCheckedKeys), 1));
      wait(Duration::milliseconds(50));
    }
    ASSERT_TRUE(done());
  };
  ASSERT_THAT(post(0, "shard/split", R"({"shard":2,"at":"key5"})"), HasSubstr(" 200 "));
  write_until([this] { return logged("shard 3: consistency check") >= 10; });
  ASSERT_THAT(post(0, "shard/merge", R"({"shard":2})"), HasSubstr(" 200 "));
  write_until([this] { return store(0).find(kChecked)->state_machine().bounds()->upper.empty(); });
  const std::size_t before = logged(": consistent");
  write_until([&] { return logged(": consistent") >= before + 10; });
  EXPECT_EQ(logged(": mismatch"), 0U);
}

}  // namespace
}  // namespace ostraka::node::testing
