// Tests the key changes and Redis event names that a KeyWatcher receives.
#include "codec/command/result_value.h"
#include "codec/command/write_reason.h"
#include "codec/types/collection.h"
#include "codec/types/field_expiry.h"
#include "storage/kv/key_watcher.h"
#include "storage/kv/test_world.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <utility>

namespace ostraka::kv::testing {
namespace {

constexpr std::uint16_t kAllKinds = 0xffff;

class Listener final : public KeyWatcher {
 public:
  Subscription subscription(model::ShardId /*shard*/) override { return wanted; }
  void on_change(model::ShardId /*shard*/, const KeyChange& change) override {
    told += std::string(change.key) +
            (change.writer != 0 ? "/" + std::to_string(change.writer) : "") + " ";
  }
  void on_event(model::ShardId /*shard*/, const KeyEvent& event) override {
    told += std::string(event.name) + ":" + std::string(event.key) + " ";
  }
  void on_all_changed(model::ShardId /*shard*/) override { told += "all "; }
  std::string take() { return std::exchange(told, {}); }

  Subscription wanted;
  std::string told;
};

StateMachineOptions watched_by(Listener& listener) {
  StateMachineOptions options = written_at_once();
  options.watcher = &listener;
  return options;
}

std::string items(std::initializer_list<base::ByteView> values) {
  std::string list;
  for (const base::ByteView value : values) {
    codec::append_item(list, value);
  }
  return list;
}

class Watched : public ::testing::Test {
 protected:
  Watched() { listener_.take(); }
  std::string events(const Operation& operation) {
    replica_.run(operation);
    return listener_.take();
  }

  World world_;
  Listener listener_;
  Replica replica_{world_, model::ShardId(1), {}, watched_by(listener_)};
};

TEST_F(Watched, NothingIsReportedUntilAListenerAsks) {
  EXPECT_EQ(events(op(OpCode::set, "k", "1")), "");
  EXPECT_EQ(events(op(OpCode::flush_keyspace)), "");
}

TEST_F(Watched, EveryChangeOfAKeyIsReportedOnceForItsOperation) {
  listener_.wanted.changes = true;
  EXPECT_EQ(events(op(OpCode::set, "k", "1")), "k ");
  EXPECT_EQ(events(op(OpCode::get, "k")), "");
  EXPECT_EQ(events(op(OpCode::list_push, "l", items({"a", "b"}))), "l ");
  Operation rename = op(OpCode::rename, "k");
  rename.key2 = "m";
  EXPECT_EQ(events(rename), "m k ");
  EXPECT_EQ(events(op(OpCode::remove, "k")), "");
  EXPECT_EQ(events(op(OpCode::flush_keyspace)), "all ");
  Operation writer = op(OpCode::touch);
  writer.number = 7;
  replica_.run({op(OpCode::set, "a", "1"), op(OpCode::set, "b", "1"), writer});
  EXPECT_EQ(listener_.take(), "a/7 b/7 ");
}

TEST_F(Watched, ReappliedEntriesReportOnlyThatAnyKeyMayHaveChanged) {
  listener_.wanted = {.changes = true, .events = kAllKinds};
  EXPECT_EQ(events(op(OpCode::set, "k", "1")), "k new:k set:k ");
  ASSERT_TRUE(replica_.machine().reload().has_value());
  EXPECT_EQ(listener_.take(), "all ");
  EXPECT_EQ(events(op(OpCode::set, "k", "2")), "k set:k ");
}

TEST_F(Watched, AKeyThatIsCopiedForASwapIsNotNew) {
  replica_.run(op(OpCode::set, "k", "1"));
  std::string results;
  codec::ResultValue value;
  ASSERT_TRUE(replica_.machine().read(command({op(OpCode::value_of, "k")}), results));
  ASSERT_TRUE(codec::ResultReader(results).take(value));
  listener_.wanted.events = kAllKinds;
  Operation put = op(OpCode::put_value, "m", value.bytes);
  put.number = static_cast<std::int64_t>(OpCode::swap_keyspaces);
  EXPECT_EQ(events(put), "");
  EXPECT_EQ(replica_.run(op(OpCode::get, "m")), replica_.run(op(OpCode::get, "k")));
}

TEST_F(Watched, EventsHaveTheNamesOfRedis) {
  listener_.wanted.events = kAllKinds;
  EXPECT_EQ(events(op(OpCode::set, "k", "1")), "new:k set:k ");
  Operation more = op(OpCode::increment, "k");
  more.number = 5;
  EXPECT_EQ(events(more), "incrby:k ");
  Operation moved = op(OpCode::copy, "k");
  moved.key2 = "k";
  moved.keyspace2 = model::KeyspaceId(2);
  moved.flags = codec::kCopyMove;
  EXPECT_EQ(events(moved), "new:k move_from:k move_to:k ");
  const std::string item = items({"a"});
  Operation push = op(OpCode::list_push, "l", item);
  push.flags = codec::kListLeft;
  EXPECT_EQ(events(push), "new:l lpush:l ");
  Operation pop = op(OpCode::list_pop, "l");
  pop.number = 1;
  EXPECT_EQ(events(pop), "rpop:l del:l ");
  Operation put = op(OpCode::set, "f", "1.5");
  put.number2 = static_cast<std::int64_t>(codec::WriteReason::incrbyfloat);
  EXPECT_EQ(events(put), "new:f incrbyfloat:f ");
}

TEST_F(Watched, AnExpiredKeyIsReportedWhicheverOperationRemovesIt) {
  listener_.wanted.events = kAllKinds;
  Operation brief = op(OpCode::set, "k", "1");
  brief.expiry_ms = replica_.now_ms + 10;
  EXPECT_EQ(events(brief), "new:k set:k expire:k ");
  replica_.advance_time(10);
  EXPECT_EQ(events(op(OpCode::remove_expired, "k")), "expired:k ");
  EXPECT_EQ(events(op(OpCode::remove_expired, "k")), "");
  brief.expiry_ms = replica_.now_ms + 10;
  replica_.run(brief);
  listener_.take();
  replica_.advance_time(10);
  EXPECT_EQ(events(op(OpCode::set, "k", "2")), "expired:k new:k set:k ");
}

TEST_F(Watched, OnlyTheRequestedKindsAreReported) {
  listener_.wanted.events = static_cast<std::uint16_t>(EventKind::expired);
  Operation brief = op(OpCode::set, "k", "1");
  brief.expiry_ms = replica_.now_ms + 10;
  EXPECT_EQ(events(brief), "");
  replica_.advance_time(10);
  EXPECT_EQ(events(op(OpCode::set, "k", "2")), "expired:k ");
}

TEST_F(Watched, ExpiredFieldsAreReportedByTheOperationThatRemovesThem) {
  const auto put = [&](base::ByteView name, std::int64_t for_ms) {
    return events({.code = OpCode::field_put,
                   .keyspace = kSpace,
                   .flags = codec::kFieldSetsExpiry | codec::kFieldFromNow,
                   .expiry_ms = for_ms,
                   .key = "h",
                   .value = items({name, "v"})});
  };
  Operation removal = op(OpCode::remove_expired, "h");
  removal.number = 10;
  listener_.wanted = {.changes = true, .events = kAllKinds};
  EXPECT_EQ(put("a", 10), "h new:h hset:h hexpire:h ");
  put("b", 20);
  put("c", 30);
  EXPECT_EQ(events(removal), "");
  replica_.advance_time(10);
  EXPECT_EQ(events(removal), "h hexpired:h ");
  replica_.advance_time(10);
  EXPECT_EQ(put("b", 10), "h hexpired:h hset:h hexpire:h ");
  replica_.advance_time(10);
  EXPECT_EQ(events(removal), "h hexpired:h del:h ");
  put("a", 10);
  replica_.advance_time(10);
  listener_.wanted = {.events = static_cast<std::uint16_t>(EventKind::hash)};
  EXPECT_EQ(events(op(OpCode::set, "h", "1")), "hexpired:h ");
}

}  // namespace
}  // namespace ostraka::kv::testing
