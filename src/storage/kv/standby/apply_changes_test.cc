// Tests of apply_changes that the model test does not reach.
#include "codec/types/score.h"
#include "storage/kv/key_watcher.h"
#include "storage/kv/standby/standby_world_test.h"

#include <gtest/gtest.h>

#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::kv::testing::changes {
namespace {

using codec::Change;
using codec::ChangeKind;
using codec::DataType;

class AppliedEventsWatcher final : public KeyWatcher {
 public:
  Subscription subscription(model::ShardId) override { return {.changes = false, .events = 0x7ff}; }
  void on_change(model::ShardId, const KeyChange&) override {}
  void on_event(model::ShardId, const KeyEvent& event) override {
    events += std::string(event.name) + ":" + std::string(event.key) + " ";
  }
  void on_all_changed(model::ShardId) override {}

  std::string events;
};

class ApplyChangesTest : public ::testing::Test {
 protected:
  void SetUp() override { set_fence(meta, {.epoch = 1, .mode = StandbyMode::read_only}); }

  std::string apply(const std::vector<Change>& changes) {
    return meta.run(codec::ApplyChangesStep{kSpace, {}, encode_changes(changes)}.encode());
  }
  static Change item(std::uint64_t index, std::optional<base::ByteView> value) {
    return {.kind = ChangeKind::element,
            .type = DataType::list,
            .key = "list",
            .offset = index,
            .new_value = value,
            .is_old_value_omitted = !value.has_value()};
  }
  static Change element(DataType type, base::ByteView name, std::optional<base::ByteView> value) {
    return {
        .kind = ChangeKind::element, .type = type, .key = "c", .name = name, .new_value = value};
  }
  std::string items() {
    return meta.read(
        {.code = OpCode::list_range, .keyspace = kSpace, .number2 = -1, .key = "list"});
  }

  World world;
  AppliedEventsWatcher watcher;
  Replica meta{world, model::ShardId(1), {}, {.watcher = &watcher}};
};

TEST_F(ApplyChangesTest, AChangeThatDoesNotFitAbortsTheWholeCommand) {
  const std::string nan = codec::encode_score(std::numeric_limits<double>::quiet_NaN());
  const std::string id = codec::encode_stream_id({1, 1});
  const std::vector<Change> misfits = {
      item(2, "beyond the end"),
      item(1, std::nullopt),
      {.kind = ChangeKind::patch, .key = "absent", .new_value = "x"},
      {.kind = ChangeKind::patch, .key = "text", .offset = ~std::uint64_t{0}, .new_value = "x"},
      {.kind = ChangeKind::key_expiry, .key = "absent", .expiry_ms = 1},
      {.kind = ChangeKind::rename, .key = "absent", .name = "other"},
      {.kind = ChangeKind::element, .type = DataType::set, .key = "list", .new_value = ""},
      {.kind = ChangeKind::field_expiry, .type = DataType::hash, .key = "absent", .expiry_ms = 1},
      {.kind = ChangeKind::stream_group, .type = DataType::stream, .key = "absent"},
      {.kind = ChangeKind::swap, .offset = model::kDirectoryKeyspace.value()},
      element(DataType::sorted_set, "member", nan),
      element(DataType::stream, id, "\x7f is not a list")};
  const std::string first = encode_changes({{.key = "text", .new_value = "v"}, item(0, "a")});
  const Operation progress{.code = OpCode::set, .keyspace = model::kStandbyKeyspace, .key = "p"};
  for (const Change& misfit : misfits) {
    const std::string second = encode_changes({misfit});
    const std::string results =
        meta.run({progress, codec::ApplyChangesStep{kSpace, {}, first}.encode(),
                  codec::ApplyChangesStep{kSpace, {}, second}.encode()});
    EXPECT_TRUE(results.starts_with("!refused")) << &misfit - misfits.data() << ": " << results;
  }
  EXPECT_TRUE(
      meta.run(codec::ApplyChangesStep{kSpace, {}, "\x1f\x01"}.encode()).starts_with("!refused"));
  EXPECT_EQ(meta.run({op(OpCode::exists, "text"),
                      op(OpCode::exists, "list"),
                      {.code = OpCode::exists, .keyspace = model::kStandbyKeyspace, .key = "p"}}),
            "0 0 0");
  EXPECT_FALSE(set_fence(meta).has_lost_writes);
}

TEST_F(ApplyChangesTest, AShardedKeyspaceTakesOnlyChangesOfTheLockedKey) {
  const std::unique_ptr<Replica> shard = mvcc::open_shard(world, 2);
  shard->define(mvcc::all_keys());
  set_fence(*shard, {.epoch = 1, .mode = StandbyMode::read_only});
  const auto is_prepared = [&](const std::vector<Change>& changes) {
    const std::string encoded = encode_changes(changes);
    return prepare(*shard, 1, command({codec::ApplyChangesStep{kInPieces, "k", encoded}.encode()}));
  };
  const Change put{.key = "k", .new_value = "v"};
  EXPECT_FALSE(is_prepared({put, {.key = "other", .new_value = "v"}}));
  EXPECT_FALSE(is_prepared({put, {.kind = ChangeKind::rename, .key = "k", .name = "other"}}));
  EXPECT_FALSE(is_prepared({{.kind = ChangeKind::patch, .key = "k", .new_value = "v"}}));
  ASSERT_TRUE(is_prepared({put}));
  set_fence(*shard, {.epoch = 2});  // the transaction may already be decided
  resolve(*shard, 1, "k", {.commits = true, .timestamp = Log{*shard}.status().now});
  EXPECT_EQ(shard->read({.code = OpCode::get, .keyspace = kInPieces, .key = "k"}), "\"v\"");
}

TEST_F(ApplyChangesTest, TheRemovalOfAbsentDataIsIgnored) {
  EXPECT_EQ(apply({{.kind = ChangeKind::remove, .key = "absent", .is_expired = true},
                   element(DataType::hash, "field", std::nullopt)}),
            "ok");
  EXPECT_EQ(meta.read(op(OpCode::exists, "c")), "0");
  EXPECT_EQ(watcher.events, "");
}

TEST_F(ApplyChangesTest, ACollectionThatIsEmptyForAMomentKeepsItsExpiry) {
  apply({item(0, "a"),
         {.kind = ChangeKind::key_expiry,
          .type = DataType::list,
          .key = "list",
          .expiry_ms = 9'000'000}});
  EXPECT_EQ(apply({item(0, std::nullopt), item(0, "b")}), "ok");
  EXPECT_EQ(meta.read(op(OpCode::expiry_of, "list")), "9000000");
}

// Inserting between the two newest items exhausts the positions after some hundred items.
TEST_F(ApplyChangesTest, AListIsRenumberedAndLosesItemsInEitherDirection) {
  std::vector<std::string> model = {"first", "last"};
  apply({item(0, "first"), item(1, "last")});
  for (std::size_t i = 0; i < 1500; ++i) {
    const std::size_t index = model.size() / 2;
    const std::string value = std::to_string(i);
    model.insert(model.begin() + static_cast<std::ptrdiff_t>(index), value);
    ASSERT_EQ(apply({item(index, value)}), "ok");
  }
  std::vector<Change> removals;
  for (const int index : {0, 0, 3, 700, 700, 702, 1495, 1400, 1399, 650, 2, 2}) {
    model.erase(model.begin() + index);
    removals.push_back(item(static_cast<std::uint64_t>(index), std::nullopt));
  }
  ASSERT_EQ(apply(removals), "ok");
  std::string expected;
  for (const std::string& value : model) {
    expected += (expected.empty() ? "[\"" : ", \"") + value + "\"";
  }
  EXPECT_EQ(items(), expected + "]");
}

TEST_F(ApplyChangesTest, ASwapAndAFlushTakeEffectInOrder) {
  EXPECT_EQ(apply({{.key = "moved", .new_value = "1"},
                   {.kind = ChangeKind::swap, .offset = 2},
                   {.key = "flushed", .new_value = "2"},
                   {.kind = ChangeKind::flush},
                   {.key = "kept", .new_value = "3"}}),
            "ok");
  EXPECT_EQ(meta.run({op(OpCode::exists, "moved"),
                      op(OpCode::exists, "flushed"),
                      op(OpCode::exists, "kept"),
                      {.code = OpCode::exists, .keyspace = model::KeyspaceId(2), .key = "moved"}}),
            "0 0 1 1");
}

TEST_F(ApplyChangesTest, ChangesRaiseEventsAndWakeWaiters) {
  const std::uint64_t waiter = meta.machine().await(kSpace, "list");
  apply({{.key = "k", .new_value = "v", .expiry_ms = 5},
         item(0, "a"),
         item(1, "b"),
         {.kind = ChangeKind::remove, .key = "k", .is_expired = true},
         element(DataType::set, "m", "")});
  EXPECT_EQ(meta.told.awaited, std::vector<std::uint64_t>{waiter});
  apply({element(DataType::set, "m", std::nullopt),
         {.kind = ChangeKind::remove, .type = DataType::set, .key = "c"},
         {.kind = ChangeKind::rename, .type = DataType::list, .key = "list", .name = "to"}});
  EXPECT_EQ(watcher.events,
            "set:k expire:k rpush:list expired:k sadd:c srem:c del:c rename_from:list "
            "rename_to:to ");
}

// A former primary has removed some fields, and the new primary's clock is behind.
TEST_F(ApplyChangesTest, AFieldWhoseExpiryHasPassedHereIsRemovedAfterOpening) {
  const auto add_expiring_fields = [this](int first, std::int64_t expiry_ms) {
    for (int i = first; i < first + 8; ++i) {
      const std::string name = std::to_string(i);
      Change expiry = element(DataType::hash, name, std::nullopt);
      expiry.kind = ChangeKind::field_expiry;
      expiry.expiry_ms = expiry_ms;
      ASSERT_EQ(apply({element(DataType::hash, name, "v"), expiry}), "ok");
    }
  };
  apply({element(DataType::hash, "lasting", "v")});
  add_expiring_fields(0, 500);
  set_fence(meta, {.epoch = 2});
  meta.run({.code = OpCode::remove_expired, .keyspace = kSpace, .number = 7, .key = "c"});
  set_fence(meta, {.epoch = 3, .mode = StandbyMode::read_only});
  add_expiring_fields(10, 400);
  set_fence(meta, {.epoch = 4});
  meta.apply({}, {due_command(meta)});
  EXPECT_EQ(due_command(meta), "");
}

}  // namespace
}  // namespace ostraka::kv::testing::changes
