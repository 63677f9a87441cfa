// Tests of recovering a shard from the data of a single member.
#include "replication/replica_store/recovery/salvage.h"

#include "codec/changes/change_log.h"
#include "codec/cluster/directory.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "codec/log/configuration.h"
#include "codec/log/entry.h"
#include "model/shard_id_ranges.h"
#include "platform/engine_memory/engine_memory.h"
#include "platform/sim_ports/sim_disk.h"
#include "platform/sim_ports/sim_executor.h"
#include "platform/sim_ports/sim_scheduler.h"
#include "protocol/engines/engines.h"
#include "replication/replica/testing/memory_log_test.h"
#include "replication/replica_store/recovery/keyspace_shard_salvage.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::store {
namespace {

constexpr model::ShardId kShard{1};
constexpr model::KeyspaceId kSpace{1};

model::Member member(std::uint32_t id, std::uint64_t incarnation) {
  const std::string name = "n" + std::to_string(id);
  return {.id = model::NodeId(id),
          .incarnation = model::Incarnation(incarnation),
          .name = name,
          .peer_address = name + ":7"};
}

class SalvageTest : public ::testing::Test {
 protected:
  explicit SalvageTest(model::ShardId shard = kShard, model::KeyspaceId keyspace = kSpace)
      : shard_(shard), keyspace_(keyspace) {
    model::Configuration three;
    three.voters = {member(1, 11), member(2, 12), member(3, 13)};
    std::string encoded;
    codec::encode_configuration(three, encoded);
    add(1, protocol::EntryKind::configuration, std::move(encoded));
  }

  void add(std::uint64_t index, protocol::EntryKind kind, std::string payload) {
    port::LogEntry entry;
    entry.meta = {.index = model::LogIndex(index),
                  .term = model::Term(2),
                  .kind = kind,
                  .payload_bytes = static_cast<std::uint32_t>(payload.size())};
    entry.payload = base::Buffer::take(std::move(payload));
    disk_log_[shard_].entries[entry.meta.index] = std::move(entry);
  }

  void add_registration(std::uint64_t index) {
    std::string payload;
    codec::EntryBuilder entry(payload);
    entry.begin({.type = codec::EntryType::register_session, .session = model::SessionId(9)});
    entry.finish();
    add(index, protocol::EntryKind::data, std::move(payload));
  }

  void add_increment(std::uint64_t index, std::uint64_t serial) {
    codec::CommandBuilder command;
    command.add(
        {.code = codec::OpCode::increment, .keyspace = keyspace_, .number = 1, .key = "counter"});
    std::string payload;
    codec::EntryBuilder entry(payload);
    entry.begin({.session = model::SessionId(9),
                 .first_serial = model::Serial(serial),
                 .log_time = base::WallTime::from_milliseconds(1'000 + static_cast<int>(index))});
    entry.add_command(command.take());
    entry.finish();
    add(index, protocol::EntryKind::data, std::move(payload));
  }

  std::unique_ptr<port::Engine> engine() { return *engine_memory::open(*files_, executor_, {}); }

  std::int64_t counter(port::Engine& engine) {
    kv::StateMachineOptions options;
    options.learns_bounds = shard_ != kShard;
    kv::StateMachine state(shard_, engine, {}, options);
    EXPECT_TRUE(state.load().has_value());
    codec::CommandBuilder command;
    command.add({.code = codec::OpCode::get, .keyspace = keyspace_, .key = "counter"});
    std::string results;
    EXPECT_TRUE(state.read(command.take(), results).has_value());
    codec::ResultReader reader(results);
    codec::ResultValue value;
    EXPECT_TRUE(reader.next(value).value_or(false));
    return value.kind == codec::ValueKind::nil ? 0 : std::stoll(std::string(value.bytes));
  }

  SalvageReport salvage(port::Engine& engine, bool keeps_slots) {
    replica::testing::TestLog log(executor_, disk_log_);
    Salvage salvage(engine, kShard);
    const auto report = salvage.examine(log, keeps_slots);
    EXPECT_TRUE(report.has_value()) << report.error().to_string();
    std::optional<base::Status> done;
    salvage.carry_out(member(1, 99), [&done](base::Status status) { done = std::move(status); });
    scheduler_.run_until(scheduler_.now() + base::Duration::seconds(1));
    EXPECT_TRUE(done.has_value() && done->has_value());
    return *report;
  }

  model::ShardId shard_;
  model::KeyspaceId keyspace_;
  sim_ports::SimScheduler scheduler_;
  sim_ports::SimClock clock_;
  sim_ports::SimExecutor executor_{scheduler_, clock_, 1};
  sim_ports::SimDisk disk_;
  std::unique_ptr<port::FileSystem> files_ = disk_.open_process();
  replica::testing::TestLog::Disk disk_log_;
};

TEST_F(SalvageTest, TheCursorsOfAChangeStreamBecomeTooOld) {
  const auto payload_of = [](codec::EntryType type, std::int64_t ms, const std::string& body) {
    std::string payload;
    codec::EntryBuilder entry(payload);
    entry.begin({.type = type, .log_time = base::WallTime::from_milliseconds(ms)});
    entry.add_command(body);
    entry.finish();
    return payload;
  };
  const auto command_of = [](const codec::Operation& operation) {
    codec::CommandBuilder command;
    command.add(operation);
    return command.take();
  };
  const codec::RetainChangesStep retain{.keyspace = kSpace, .retention_ms = 60'000};
  add(2, protocol::EntryKind::data, payload_of(codec::EntryType::raise_cluster_version, 1, "\5"));
  add(3, protocol::EntryKind::data,
      payload_of(codec::EntryType::commands, 1'000, command_of(retain.encode())));
  add(4, protocol::EntryKind::data,
      payload_of(codec::EntryType::commands, 2'000, command_of({.keyspace = kSpace})));
  const auto opened = engine();
  salvage(*opened, false);
  kv::StateMachine state(kShard, *opened, {});
  ASSERT_TRUE(state.load().has_value());
  std::string results;
  const codec::ChangeLogStatusStep status{.keyspace = kSpace};
  ASSERT_TRUE(state.read(command_of(status.encode()), results).has_value());
  EXPECT_EQ(codec::read_change_log_status(results).value().complete_after, 2'000'000);
  EXPECT_NE(state.expired_command(state.log_time(), 1), "") << "the next entry raises it further";
}

TEST_F(SalvageTest, TheWholeLogIsAppliedAndOneMemberIsLeft) {
  add_registration(2);
  add_increment(3, 1);
  add_increment(4, 2);
  add_increment(5, 2);  // sent again
  const auto opened = engine();
  const SalvageReport report = salvage(*opened, false);
  EXPECT_EQ(report.members.size(), 3U);
  EXPECT_EQ(report.committed, model::LogIndex(0));
  EXPECT_EQ(report.last, model::LogIndex(5));
  EXPECT_EQ(report.missing, 0U);
  EXPECT_EQ(report.written.as_milliseconds(), 1'005);
  EXPECT_EQ(counter(*opened), 2);
  kv::StateMachine state(kShard, *opened, {});
  const auto applied = state.load();
  EXPECT_EQ(applied->index, model::LogIndex(6));
  EXPECT_EQ(applied->configuration->voters, (std::vector{member(1, 99)}));
  EXPECT_EQ(applied->configuration->next_id, model::NodeId(4)) << "nobody gets an old identifier";
  Salvage again(*opened, kShard);
  EXPECT_TRUE(again.done_for(model::Incarnation(99))->has_value());
  EXPECT_FALSE(again.done_for(model::Incarnation(11))->has_value());
}

TEST_F(SalvageTest, EntriesAfterAMissingSlotAreKept) {
  // This member never received the session's registration or its first commands.
  add_increment(5, 3);
  add_increment(7, 5);
  add_increment(8, 5);  // sent again
  const auto opened = engine();
  EXPECT_EQ(salvage(*opened, true).missing, 4U);
  EXPECT_EQ(counter(*opened), 2);
}

TEST_F(SalvageTest, AnEmptyDirectoryHasNothingToSalvage) {
  disk_log_.clear();
  const auto opened = engine();
  replica::testing::TestLog log(executor_, disk_log_);
  Salvage salvage(*opened, kShard);
  const auto report = salvage.examine(log, false);
  ASSERT_FALSE(report.has_value());
  EXPECT_EQ(report.error().code, base::ErrorCode::not_found);
}

// A Raft shard in a cluster whose own engine keeps slots.
class ShardSalvageTest : public SalvageTest {
 protected:
  ShardSalvageTest()
      : SalvageTest(model::with_engine(model::ShardId(2), protocol::find_engine("raft")->number),
                    model::kPartitionedFirst) {
    disk_log_[shard_].hard_state.term = model::Term(2);
    std::string bounds;
    codec::encode_bounds({.keyspace = keyspace_, .lower = {}, .upper = {}}, bounds);
    std::string payload;
    codec::EntryBuilder entry(payload);
    entry.begin({.type = codec::EntryType::define_shard});
    entry.add_command(bounds);
    entry.finish();
    add(2, protocol::EntryKind::data, std::move(payload));
  }

  std::int64_t salvaged_counter() {
    replica::testing::TestLog log(executor_, disk_log_);
    KeyspaceShardSalvage salvage(*engine_, /*keeps_slots=*/true);
    EXPECT_TRUE(salvage.examine(log, model::ShardId()).has_value());
    bool is_done = false;
    salvage.carry_out([&is_done](const base::Status& status) { is_done = status.has_value(); });
    scheduler_.run_until(scheduler_.now() + base::Duration::seconds(1));
    EXPECT_TRUE(is_done);
    return counter(*engine_);
  }

  std::unique_ptr<port::Engine> engine_ = engine();
};

TEST_F(ShardSalvageTest, ACommandOfAnExpiredSessionStaysRefused) {
  add_increment(3, 7);
  EXPECT_EQ(salvaged_counter(), 0);
}

TEST_F(ShardSalvageTest, ACommandThatArrivedEarlyDoesNotHideItsPredecessor) {
  add_registration(3);
  add_increment(4, 2);  // refused, and sent again after its predecessor
  add_increment(5, 1);
  add_increment(6, 2);
  EXPECT_EQ(salvaged_counter(), 2);
}

TEST_F(ShardSalvageTest, CommandsAfterAMissingSlotAreKept) {
  add_increment(5, 3);
  add_increment(7, 5);
  EXPECT_EQ(salvaged_counter(), 2);
}

// The state is ahead of a conflicting log, as after a crash during the installation of a snapshot.
TEST_F(ShardSalvageTest, TheShardsOwnEngineDecidesAboutAConflictingLog) {
  add_registration(3);
  ASSERT_EQ(salvaged_counter(), 0);
  add_increment(6, 1);
  EXPECT_EQ(salvaged_counter(), 0);
}

}  // namespace
}  // namespace ostraka::store
