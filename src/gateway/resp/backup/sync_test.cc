// SYNC as `redis-cli --rdb` sends it.
#include "codec/rdb/encoding.h"
#include "codec/rdb/file.h"
#include "gateway/resp/testing/test_world.h"

#include <gtest/gtest.h>

#include <map>

namespace ostraka::gateway::resp {
namespace {

using testing::Client;
using testing::World;

class Sync : public ::testing::Test {
 protected:
  using Values = std::map<std::string, std::string>;  // by "database key deadline"

  std::unique_ptr<Client> prepared() {
    auto reader = world.connect();
    EXPECT_EQ(reader->command("REPLCONF capa eof rdb-only 1"), "+OK\r\n");
    return reader;
  }

  std::unique_ptr<Client> stalled() {
    auto reader = prepared();
    reader->stop_reading();
    reader->send("SYNC\r\n");
    world.run(base::Duration::seconds(1));
    return reader;
  }

  std::string rest_of(Client& reader) {
    reader.read_on();
    world.run(base::Duration::seconds(10));
    EXPECT_TRUE(reader.is_closed());
    return reader.take();
  }

  std::string fetched() {
    const auto reader = prepared();
    reader->send("SYNC\r\n");
    return rest_of(*reader);
  }

  // Returns nullopt unless a complete file lies between the EOF marks.
  static std::optional<Values> values_in(const std::string& sent) {
    if (!sent.starts_with("$EOF:") || !sent.ends_with(sent.substr(5, 40))) {
      return std::nullopt;
    }
    Values values;
    rdb::FileReader file(base::ByteView(sent).substr(47, sent.size() - 87), true);
    for (auto next = file.next(); next.has_value(); next = file.next()) {
      if (!next->has_value()) {
        return values;
      }
      const rdb::FileItem& piece = **next;
      if (piece.kind == rdb::FileItem::Kind::library) {
        values["library"] = piece.code;
      } else {
        values[std::to_string(piece.database) + " " + piece.key + " " +
               std::to_string(piece.expires_ms.value_or(0))] =
            static_cast<char>(piece.form) + std::string(piece.value);
      }
    }
    return std::nullopt;
  }

  std::string dumped(const std::string& key) {
    const std::string reply = client->command("DUMP " + key);
    const std::size_t begin = reply.find('\n') + 1;
    return reply.substr(begin, reply.size() - begin - 12);
  }

  void restore(const std::string& key, std::string value) {
    rdb::append_footer(value);
    EXPECT_EQ(client->command({"RESTORE", key, "0", value}), "+OK\r\n");
  }

  // 12 MB.
  void fill() {
    EXPECT_EQ(
        client->command(
            {"EVAL", "for i = 1, 200 do redis.call('RPUSH', 'long', string.rep('x', 60000)) end",
             "0"}),
        "$-1\r\n");
  }

  Options options;
  World world{options};
  std::unique_ptr<Client> client = world.connect();
};

TEST_F(Sync, GivesEveryTypeSmallAndLarge) {
  for (const std::string size : {"3", "2100"}) {
    client->command("FLUSHALL");
    client->command({"EVAL",
                     "for i = 1, ARGV[1] do redis.call('RPUSH', 'l', i) redis.call('SADD', 's', i) "
                     "redis.call('HSET', 'h', i, -i) redis.call('ZADD', 'z', i / 7, i) "
                     "redis.call('XADD', 'x', i, 'f', i) end",
                     "0", size});
    for (const char* args :
         {"XGROUP CREATE x g 0", "XGROUP CREATE x idle $",
          "XREADGROUP GROUP g b COUNT 2 STREAMS x >", "XREADGROUP GROUP g a STREAMS x >",
          "XDEL x 1", "XGROUP CREATE empty g $ MKSTREAM", "SET '' v"}) {
      EXPECT_FALSE(client->command(args).starts_with('-')) << args;
    }
    Values values = values_in(fetched()).value();
    EXPECT_EQ(values.size(), 7U);
    for (const std::string key : {"l", "s", "h", "x", "empty"}) {
      EXPECT_TRUE(values["0 " + key + " 0"] == dumped(key)) << key << size;
    }
    restore("again", values["0 z 0"]);  // its members are in another order
    EXPECT_TRUE(dumped("again") == dumped("z"));
  }
}

TEST_F(Sync, KeepsExpiriesAndLeavesOutWhatHasExpired) {
  for (const char* args :
       {"SELECT 15", "SET gone v PX 5", "SET later v PX 100", "HSET h a 1 b 2 c 3",
        "HPEXPIRE h 5 FIELDS 1 a", "COPY h plain", "HPEXPIRE h 100 FIELDS 1 b", "HSET over a 1",
        "HPEXPIRE over 5 FIELDS 1 a"}) {
    EXPECT_FALSE(client->command(args).starts_with('-')) << args;
  }
  world.router.advance(10);
  Values values = values_in(fetched()).value();
  EXPECT_EQ(values.size(), 3U);
  EXPECT_EQ(values["15 later 1700000000100"], dumped("later"));
  EXPECT_EQ(values["15 plain 0"], dumped("plain"));
  restore("again", values["15 h 0"]);
  EXPECT_EQ(client->command("HPTTL again FIELDS 3 a b c"), "*3\r\n:-2\r\n:90\r\n:-1\r\n");
}

TEST_F(Sync, WaitsForItsReaderAndShowsOneSnapshot) {
  fill();
  client->command("SET zz before");
  const std::string before = dumped("zz");
  const auto reader = stalled();
  EXPECT_LT(world.server().memory().status().used_bytes, 2U << 20);
  EXPECT_LT(world.server().statistics().bytes_out, 6U << 20);
  client->command("SET zz after");
  client->command("LTRIM long 0 0");
  EXPECT_EQ(values_in(fetched()).value()["0 zz 0"], dumped("zz"));
  Values values = values_in(rest_of(*reader)).value();
  EXPECT_EQ(values["0 zz 0"], before);
  EXPECT_GT(values["0 long 0"].size(), 12'000'000U);
}

TEST_F(Sync, RunsAfterEarlierCommandsWithNothingInBetween) {
  fill();
  const auto reader = prepared();
  for (const char* args : {"HELLO 3", "SUBSCRIBE c"}) {
    reader->command(args);
  }
  world.router.hold = true;
  EXPECT_EQ(reader->ask("SET k v\r\nSYNC\r\nPING\r\n"), "");
  reader->stop_reading();
  world.router.hold = false;
  world.router.release();
  world.settle();
  client->command("PUBLISH c message");
  EXPECT_TRUE(values_in(rest_of(*reader).substr(5)).value().contains("0 k 0"));
}

TEST_F(Sync, TwoAtATimeAndWhoDoesNotReadMakesRoom) {
  fill();
  const auto one = stalled();
  const auto two = stalled();
  EXPECT_TRUE(prepared()->command("SYNC").starts_with("-BUSY"));
  world.run(base::Duration::seconds(62));
  EXPECT_FALSE(values_in(rest_of(*one)));
  EXPECT_TRUE(values_in(fetched()));
}

TEST_F(Sync, AFailureIsTheLastThingSent) {
  struct Failing final : kv::Dump {
    std::unique_ptr<kv::Dump> real;
    port::Engine& engine() const override { return real->engine(); }
    void read_ahead(model::KeyspaceId /*keyspace*/) override {}
    model::LogIndex index() const override { return {}; }
    base::Result<std::vector<std::string>> strings(model::KeyspaceId /*keyspace*/,
                                                   base::ByteView /*prefix*/) override {
      return {};
    }
    base::Result<bool> write_more(model::KeyspaceId /*keyspace*/, std::uint64_t /*database*/,
                                  rdb::KeySink& /*file*/) override {
      return base::fail(base::ErrorCode::io_error, "a bad disk");
    }
  };
  world.info.dump = [this] {
    auto failing = std::make_unique<Failing>();
    failing->real = world.router.dump().value();
    return failing;
  };
  const std::string sent = fetched();
  EXPECT_TRUE(sent.starts_with("$EOF:") && sent.contains("a bad disk")) << sent;
  EXPECT_EQ(sent.rfind(sent.substr(5, 40)), 5U);
  EXPECT_FALSE(sent.contains('\xff'));
  world.info.dump = [] { return base::fail(base::ErrorCode::no_leader); };
  EXPECT_TRUE(fetched().starts_with("-NOLEADER"));
}

TEST_F(Sync, IsNotForReplicasOrShards) {
  EXPECT_EQ(client->command("REPLCONF listening-port 1"), "+OK\r\n");
  EXPECT_TRUE(client->command("REPLCONF other 1").starts_with("-ERR Unrecognized REPLCONF"));
  EXPECT_EQ(client->command("REPLCONF capa eof capa psync2"), "+OK\r\n");
  EXPECT_TRUE(client->command("PSYNC ? -1").starts_with("-ERR 'psync' is refused"));
  EXPECT_TRUE(client->command("SYNC").starts_with("-ERR 'sync' is refused to replicas"));
  EXPECT_TRUE(prepared()->ask("SELECT 17\r\nSYNC\r\n").contains("0 to 15 only"));
  EXPECT_TRUE(prepared()->ask("MULTI\r\nSYNC\r\n").contains("not allowed"));
}

TEST_F(Sync, NeedsTheCommandAndAllKeys) {
  const std::string code = "#!lua name=a\nredis.register_function('f', function() end)";
  client->command({"FUNCTION", "LOAD", code});
  client->command("SET k v");
  ASSERT_TRUE(options.users->load(
      "user some on nopass ~a* +@all\nuser app on nopass ~* +@all -@dangerous"));
  EXPECT_TRUE(prepared()->ask("AUTH app x\r\nSYNC\r\n").starts_with("+OK\r\n-NOPERM"));
  const auto reader = prepared();
  EXPECT_TRUE(reader->ask("AUTH some x\r\nSYNC\r\n").starts_with("+OK\r\n-NOPERM"));
  reader->command("REPLCONF rdb-filter-only functions");
  EXPECT_EQ(values_in(reader->command("SYNC")), (Values{{"library", code}}));
}

}  // namespace
}  // namespace ostraka::gateway::resp
