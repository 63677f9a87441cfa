// Case-by-case tests of shards with bounds. shard_model_test.cc has the randomized tests.
#include "base/plant_bug.h"
#include "codec/cluster/directory.h"
#include "codec/cluster/position.h"
#include "storage/kv/key_count.h"
#include "storage/kv/state/extent.h"
#include "storage/kv/test_world.h"
#include "storage/versioned/key.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace ostraka::kv::testing {
namespace {

constexpr model::KeyspaceId kCut = model::kPartitionedFirst;

model::ShardBounds between(std::string lower, std::string upper) {
  return {.keyspace = kCut,
          .partition = model::Partition::range,
          .lower = std::move(lower),
          .upper = std::move(upper)};
}

// The shard of a slots keyspace that has `first` to `last`.
model::ShardBounds slots(std::uint32_t first, std::uint32_t last) {
  return {.keyspace = kCut,
          .partition = model::Partition::slots,
          .lower = first == 0 ? std::string() : codec::slot_begin(first),
          .upper = codec::slot_begin(last + 1)};
}

Operation at(OpCode code, base::ByteView key = {}, base::ByteView value = {}) {
  return {.code = code, .keyspace = kCut, .key = key, .value = value};
}

Operation iter(OpCode code, base::ByteView from = {}, base::ByteView to = {},
               std::int64_t number = 100) {
  Operation operation = at(code, from);
  operation.key2 = to;
  operation.number = number;
  return operation;
}

StateMachineOptions learning(std::size_t write_behind_bytes = 0) {
  return {.learns_bounds = true, .write_behind_bytes = write_behind_bytes};
}

std::vector<std::string> keys_in(World& world, port::Family family) {
  std::vector<std::string> keys;
  const auto it = world.engine().iterate({.family = family, .lower = {}, .upper = {}});
  for (it->seek_first(); it->valid(); it->next()) {
    keys.emplace_back(it->key());
  }
  return keys;
}

class Shard : public ::testing::Test {
 protected:
  std::string get(base::ByteView key) { return replica.read(at(OpCode::get, key)); }
  std::string read(const std::vector<Operation>& operations) {
    codec::CommandBuilder builder;
    for (const Operation& operation : operations) {
      builder.add(operation);
    }
    std::string results = "kept";
    EXPECT_TRUE(replica.machine().read(builder.take(), results).has_value());
    EXPECT_TRUE(results.starts_with("kept"));
    return text_of(base::ByteView(results).substr(4));
  }

  World world;
  Replica replica{world, model::ShardId(5), {}, learning()};
};

TEST_F(Shard, HoldsNothingBeforeItsLogSaysWhat) {
  EXPECT_EQ(replica.run(at(OpCode::set, "a", "1")), "!wrong_shard");
  EXPECT_EQ(replica.run(op(OpCode::set, "a", "1")), "!wrong_shard");
  EXPECT_EQ(get("a"), "!wrong_shard");
  EXPECT_EQ(replica.read(iter(OpCode::scan)), "!wrong_shard");
  EXPECT_EQ(replica.run(op(OpCode::touch)), "nil");
  EXPECT_FALSE(replica.machine().bounds().has_value());
  EXPECT_EQ(replica.machine().ranges().size(), 3U);  // no data
  replica.define(between("", ""));
  EXPECT_EQ(replica.machine().cluster_version(), model::ClusterVersion(2));  // introduced bounds
  EXPECT_EQ(replica.run(at(OpCode::set, "a", "1")), "ok");
  EXPECT_EQ(get("a"), "\"1\"");
  EXPECT_EQ(replica.run(op(OpCode::set, "a", "1")), "!wrong_shard");  // another keyspace
}

TEST_F(Shard, KeepsItsBoundsWhenAFailedApplyReloadsTheState) {
  StateMachineOptions options = learning();
  options.write_behind_bytes = 1U << 20;
  Replica buffered(world, model::ShardId(6), {}, options);
  buffered.define(between("a", "m"));
  ASSERT_TRUE(buffered.machine().load().has_value());
  EXPECT_EQ(buffered.machine().bounds(), between("a", "m"));
}

TEST_F(Shard, BoundsThatWouldReachIntoAnotherShardStopApply) {
  model::ShardBounds whole = between("", "");
  whole.keyspace = kSpace;
  Replica meta_shard(world, model::kMetaShard);
  for (const auto& [shard, bounds] :
       {std::pair(&replica, whole), std::pair(&replica, between("m", "b")),
        std::pair(&meta_shard, between("", ""))}) {
    codec::EntryHeader header;
    header.type = codec::EntryType::define_shard;
    std::string body;
    codec::encode_bounds(bounds, body);
    World unused;
    Replica source(unused, model::ShardId(9));
    source.append(header, {body});
    const base::Status applied = shard->machine().apply(source.log(), shard->told);
    ASSERT_FALSE(applied.has_value());
    EXPECT_EQ(applied.error().code, base::ErrorCode::malformed);
    ASSERT_TRUE(shard->machine().reload().has_value());
  }
}

TEST_F(Shard, KeepsItsFirstBoundsOverRestartsAndInTheHash) {
  const std::uint64_t nothing = replica.hash();
  replica.define(between("b", "m"));
  EXPECT_NE(replica.hash(), nothing);
  replica.define(between("a", "z"));
  EXPECT_EQ(replica.machine().bounds(), between("b", "m"));
  world.checkpoint();
  replica.stop();
  world.crash();
  replica.restart();
  EXPECT_EQ(replica.machine().bounds(), between("b", "m"));
  EXPECT_EQ(get("a"), "!wrong_shard");
  EXPECT_EQ(get("b"), "nil");
  EXPECT_EQ(get("lz"), "nil");
  EXPECT_EQ(get("m"), "!wrong_shard");
}

// The router resends a command after wrong_shard, so a partial effect here would happen twice.
TEST_F(Shard, ACommandThatIsElsewhereInPartDoesNothing) {
  for (const base::PlantedBug bug :
       {base::PlantedBug::none, base::PlantedBug::kv_judges_first_only}) {
    const base::PlantBug planted(bug);
    World own;
    Replica shard(own, model::ShardId(5), {}, learning());
    shard.define(between("", "m"));
    shard.register_session(9);
    const std::string both = command({at(OpCode::set, "a", "1"), at(OpCode::set, "z", "1")});
    const std::vector<std::string> refused = {"!wrong_shard"};
    const bool right = shard.run_in(9, 1, {both}) == refused &&
                       shard.run_in(9, 1, {both}) == refused &&
                       shard.read(at(OpCode::get, "a")) == "nil";
    EXPECT_EQ(right, bug == base::PlantedBug::none);
    // The refused command has consumed its serial.
    EXPECT_EQ(shard.run_in(9, 2, {command({at(OpCode::set, "b", "2")})}),
              std::vector<std::string>{"ok"});
  }
}

TEST_F(Shard, EveryKeyOfAnOperationAndEveryReadSetCheckIsCheckedAgainstTheBounds) {
  replica.define(between("", "m"));
  replica.run(at(OpCode::set, "a", "1"));
  for (const OpCode code : {OpCode::rename, OpCode::copy}) {
    Operation move = at(code, "a");
    move.key2 = "z";
    EXPECT_EQ(replica.run(move), "!wrong_shard");
  }
  EXPECT_EQ(replica.run({at(OpCode::set_if_absent_all, "a"), at(OpCode::set_if_absent_all, "z")}),
            "!wrong_shard");
  Operation away = at(OpCode::copy, "a");
  away.key2 = "b";
  away.keyspace2 = kSpace;
  EXPECT_EQ(replica.run(away), "!wrong_shard");
  EXPECT_EQ(read({at(OpCode::get, "a"), at(OpCode::get, "z")}), "!wrong_shard");
  EXPECT_EQ(read({at(OpCode::get, "a"), at(OpCode::get, "b")}), "\"1\" nil");
}

TEST_F(Shard, BoundsMayLieBetweenSlotsOrInsideASlot) {
  constexpr std::uint32_t kSlot = 12182;  // of the tag "foo"
  const std::string inside = codec::slot_begin(kSlot) + "{foo}b";
  const auto holds = [](const std::string& lower, const std::string& upper, const char* key) {
    const StateMachineOptions options = learning();
    Extent extent(options);
    model::ShardBounds bounds = slots(0, 1);
    bounds.lower = lower;
    bounds.upper = upper;
    extent.set_bounds(bounds);
    return extent.holds(at(OpCode::get, key));
  };
  EXPECT_TRUE(holds("", "", "foo"));
  EXPECT_TRUE(holds(codec::slot_begin(kSlot), codec::slot_begin(kSlot + 1), "foo"));
  EXPECT_FALSE(holds("", codec::slot_begin(kSlot), "foo"));
  EXPECT_FALSE(holds(codec::slot_begin(kSlot + 1), "", "foo"));
  EXPECT_TRUE(holds("", inside, "{foo}a"));
  EXPECT_FALSE(holds("", inside, "{foo}b"));
  EXPECT_FALSE(holds(inside, "", "{foo}a"));
  EXPECT_TRUE(holds(inside, "", "{foo}b"));
}

TEST_F(Shard, KeysAreStoredInTheOrderOfTheirSlots) {
  replica.define(slots(0, codec::kSlots - 1));
  replica.run({at(OpCode::set, "foo", "1"), at(OpCode::set, "bar", "2")});
  std::string foo;
  versioned::append_key(foo, {.keyspace = kCut}, codec::slot_begin(12182) + "foo");
  std::string bar;
  versioned::append_key(bar, {.keyspace = kCut}, codec::slot_begin(5061) + "bar");
  EXPECT_EQ(keys_in(world, port::Family::data), (std::vector<std::string>{bar, foo}));
  EXPECT_EQ(get("foo"), "\"1\"");
  EXPECT_EQ(read({iter(OpCode::scan)}), "[nil, [\"bar\", \"foo\"]]");
}

// The caller continues in the next shard without knowing the shard boundaries.
TEST_F(Shard, AScanContinuesAfterTheShardUntilItsEndIsReached) {
  replica.define(between("c", "m"));
  replica.run({at(OpCode::set, "c", "1"), at(OpCode::set, "d", "1"), at(OpCode::set, "e", "1")});
  EXPECT_EQ(read({iter(OpCode::scan, "c")}), "[\"m\", [\"c\", \"d\", \"e\"]]");
  EXPECT_EQ(read({iter(OpCode::scan, "c", "z")}), "[\"m\", [\"c\", \"d\", \"e\"]]");
  EXPECT_EQ(read({iter(OpCode::scan, "d", "m")}), "[nil, [\"d\", \"e\"]]");
  EXPECT_EQ(read({iter(OpCode::scan, "c", "e", 1)}), "[\"d\", [\"c\"]]");
  EXPECT_EQ(read({iter(OpCode::scan, "b")}), "!wrong_shard");
  EXPECT_EQ(read({iter(OpCode::scan, "m")}), "!wrong_shard");
  EXPECT_EQ(read({iter(OpCode::scan_reverse, "", "m")}), "[\"c\", [\"e\", \"d\", \"c\"]]");
  EXPECT_EQ(read({iter(OpCode::scan_reverse, "c", "e")}), "[nil, [\"d\", \"c\"]]");
  EXPECT_EQ(read({iter(OpCode::scan_reverse, "", "m", 1)}), "[\"e\", [\"e\"]]");
  EXPECT_EQ(read({iter(OpCode::scan_reverse)}), "!wrong_shard");  // begins at the last key of all
  EXPECT_EQ(read({iter(OpCode::scan_reverse, "", "c")}), "!wrong_shard");
  EXPECT_EQ(read({iter(OpCode::count, "c")}), "[\"m\", 3]");
  EXPECT_EQ(read({iter(OpCode::count, "c", "e")}), "2");
  EXPECT_EQ(read({iter(OpCode::count, "c", "", 2)}), "[\"e\", 2]");
}

TEST_F(Shard, CountsTheKeysOfASlot) {
  replica.define(slots(5000, 13000));
  replica.run(
      {at(OpCode::set, "foo", "1"), at(OpCode::set, "{foo}2", "1"), at(OpCode::set, "bar", "2")});
  const std::string begin = codec::slot_begin(12182);
  const std::string end = codec::slot_begin(12183);
  EXPECT_EQ(read({iter(OpCode::count, begin, end)}), "2");
  EXPECT_EQ(read({iter(OpCode::scan, begin, end)}), "[nil, [\"foo\", \"{foo}2\"]]");
}

TEST_F(Shard, AFlushRemovesItsIntervalAndNothingElse) {
  Replica neighbour(world, model::ShardId(6), {}, learning());
  neighbour.define(between("m", ""));
  neighbour.run(at(OpCode::set, "m", "1"));
  replica.define(between("", "m"));
  Operation expiring = at(OpCode::set, "b", "1");
  expiring.expiry_ms = replica.now_ms + 10;
  replica.run({at(OpCode::set, "a", "1"), expiring});
  EXPECT_EQ(replica.run({at(OpCode::set, "c", "1"), at(OpCode::flush_keyspace),
                         at(OpCode::exists, "a"), at(OpCode::set, "d", "1"), iter(OpCode::count)}),
            "ok ok 0 ok [\"m\", 1]");
  EXPECT_EQ(read({iter(OpCode::scan)}), "[\"m\", [\"d\"]]");
  EXPECT_EQ(neighbour.read(at(OpCode::get, "m")), "\"1\"");
  EXPECT_EQ(keys_in(world, port::Family::data).size(), 2U);
  EXPECT_EQ(keys_in(world, port::Family::expiry).size(), 0U);
}

// A flush does not wait for the engine, and hides the keys that the engine still has.
TEST_F(Shard, AFlushIsSeenBeforeTheEngineHasIt) {
  for (const base::PlantedBug bug :
       {base::PlantedBug::none, base::PlantedBug::kv_flush_seen_late}) {
    const base::PlantBug planted(bug);
    World own;
    Replica shard(own, model::ShardId(5), {}, learning(1U << 20));
    shard.define(between("", ""));
    shard.run({at(OpCode::set, "a", "1"), at(OpCode::set, "b", "1")});
    ASSERT_TRUE(shard.machine().write_out().has_value());
    shard.run(at(OpCode::flush_keyspace));
    EXPECT_EQ(keys_in(own, port::Family::data).size(), 2U);
    const bool right = shard.read(at(OpCode::get, "a")) == "nil" &&
                       shard.run(at(OpCode::append, "b", "2")) == "1" &&
                       shard.read(iter(OpCode::scan)) == "[nil, [\"b\"]]";
    EXPECT_EQ(right, bug == base::PlantedBug::none);
    ASSERT_TRUE(shard.machine().write_out().has_value());
    EXPECT_EQ(keys_in(own, port::Family::data).size(), right ? 1U : 0U);
  }
}

// The refused writes are already in the batch, before the range deletion.
TEST_F(Shard, AFlushRemovesWhatTheEngineRefusedBefore) {
  FaultyEngine engine(world.engine());
  Replica source(world, model::ShardId(6), {}, learning());  // only its log is used
  StateMachine machine(model::ShardId(5), engine, {}, learning(1U << 20));
  ASSERT_TRUE(machine.load().has_value());
  source.define(between("", ""));
  source.run({at(OpCode::set, "a", "1"), at(OpCode::set, "b", "1")});
  source.run({at(OpCode::set, "c", "1"), at(OpCode::flush_keyspace), at(OpCode::set, "b", "2")});
  ASSERT_TRUE(source.machine().erase().has_value());
  const std::span<const port::LogEntry> log(source.log());
  Notification told;
  ASSERT_TRUE(machine.apply(log.first(2), told).has_value());
  engine.error = base::ErrorCode::busy;
  EXPECT_FALSE(machine.write_out().has_value());
  ASSERT_TRUE(machine.apply(log.last(1), told).has_value());
  EXPECT_FALSE(machine.write_out().has_value());
  const std::string all = command({iter(OpCode::scan)});
  std::string results;
  ASSERT_TRUE(machine.read(all, results).has_value());
  EXPECT_EQ(text_of(results), "[nil, [\"b\"]]");
  engine.error.reset();
  ASSERT_TRUE(machine.write_out().has_value());
  results.clear();
  ASSERT_TRUE(machine.read(all, results).has_value());
  EXPECT_EQ(text_of(results), "[nil, [\"b\"]]");
  EXPECT_EQ(keys_in(world, port::Family::data).size(), 1U);
}

TEST_F(Shard, TheLeaderFindsWhatHasExpiredByItsKey) {
  replica.define(slots(0, codec::kSlots - 1));
  Operation expiring = at(OpCode::set, "foo", "1");
  expiring.expiry_ms = replica.now_ms + 10;
  replica.run(expiring);
  replica.now_ms += 10;
  const auto now = base::WallTime::from_milliseconds(replica.now_ms);
  EXPECT_EQ(replica.apply({}, {replica.machine().expired_command(now, 10)}),
            std::vector<std::string>{"1"});
  EXPECT_TRUE(keys_in(world, port::Family::data).empty());
}

TEST_F(Shard, TheMetaShardHasEverythingButShardedKeyspaces) {
  Replica meta_shard(world, model::kMetaShard);
  const auto set_in = [&](model::KeyspaceId keyspace) {
    Operation set = op(OpCode::set, "a", "1");
    set.keyspace = keyspace;
    return meta_shard.run(set);
  };
  EXPECT_EQ(set_in(model::KeyspaceId(15)), "ok");
  EXPECT_EQ(set_in(model::KeyspaceId(0xffff)), "ok");
  EXPECT_EQ(set_in(model::kPartitionedFirst), "!wrong_shard");
  EXPECT_EQ(set_in(model::KeyspaceId(0xfffe'ffff)), "!wrong_shard");
  EXPECT_EQ(set_in(model::kPartitionedEnd), "ok");
  EXPECT_EQ(set_in(model::kDirectoryKeyspace), "ok");
  replica.define(between("", ""));
  replica.run(at(OpCode::set, "a", "1"));
  const std::uint64_t hash = meta_shard.hash();
  replica.run(at(OpCode::set, "b", "1"));
  EXPECT_EQ(meta_shard.hash(), hash);
  KeyCount counted;
  std::string next;
  EXPECT_EQ(meta_shard.machine().count_keys(kCut, next, 100, counted), std::size_t{0});
  EXPECT_EQ(replica.machine().count_keys(kCut, next, 100, counted), std::size_t{2});
  EXPECT_EQ(counted.keys, 2U);
  for (const std::string& key : keys_in(world, port::Family::data)) {
    int owners = 0;
    for (Replica* owner : {&meta_shard, &replica}) {
      for (const port::FamilyRange& range : owner->machine().ranges()) {
        owners += range.family == port::Family::data && key >= range.lower &&
                          (range.upper.empty() || key < range.upper)
                      ? 1
                      : 0;
      }
    }
    EXPECT_EQ(owners, 1);
  }
}

TEST_F(Shard, AnErasedReplicaLeavesNothingAndNeighboursIntact) {
  Replica neighbour(world, model::ShardId(6), {}, learning());
  neighbour.define(between("m", ""));
  neighbour.register_session(1);
  neighbour.run(at(OpCode::set, "m", "1"));
  const std::uint64_t hash = neighbour.hash();
  std::size_t before = 0;
  for (const port::Family family :
       {port::Family::data, port::Family::meta, port::Family::session}) {
    before += keys_in(world, family).size();
  }
  replica.define(between("", "m"));
  replica.register_session(1);
  Operation expiring = at(OpCode::set, "b", "1");
  expiring.expiry_ms = replica.now_ms + 10;
  replica.run(expiring);
  ASSERT_TRUE(replica.machine().erase().has_value());
  std::size_t after = keys_in(world, port::Family::expiry).size();
  for (const port::Family family :
       {port::Family::data, port::Family::meta, port::Family::session}) {
    after += keys_in(world, family).size();
  }
  EXPECT_EQ(after, before);
  EXPECT_EQ(neighbour.hash(), hash);
  EXPECT_EQ(replica.machine().applied(), model::LogIndex(0));
  EXPECT_FALSE(replica.machine().bounds().has_value());
  // A later replica of the same shard, with another log.
  Replica later(world, model::ShardId(5), {}, learning());
  later.define(between("c", "d"));
  EXPECT_EQ(later.read(iter(OpCode::scan, "c")), "[\"d\", []]");
}

TEST_F(Shard, ASnapshotBringsBoundsAndKeysToAnEmptyReplica) {
  replica.define(between("", "m"));
  replica.run(at(OpCode::set, "a", "1"));
  const auto tables =
      world.engine().export_ranges(*world.engine().snapshot(), replica.machine().ranges(), "out");
  ASSERT_TRUE(tables.has_value());
  const std::uint64_t hash = replica.hash();
  ASSERT_TRUE(replica.machine().erase().has_value());
  const auto extra = world.engine().new_batch();
  ASSERT_TRUE(world.engine()
                  .ingest_replacing(ranges_of(model::ShardId(5), between("", "m")), *tables, *extra)
                  .has_value());
  ASSERT_TRUE(replica.machine().reload().has_value());
  EXPECT_EQ(replica.machine().bounds(), between("", "m"));
  EXPECT_EQ(replica.hash(), hash);
}

}  // namespace
}  // namespace ostraka::kv::testing
