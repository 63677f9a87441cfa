// Guarantees and limits of one connection: ordering, bounds, timeouts and errors.
#include "gateway/resp/connection/connection.h"

#include "gateway/resp/testing/test_world.h"

#include <gtest/gtest.h>

namespace ostraka::gateway::resp {
namespace {

using base::Duration;
using testing::Client;
using testing::encode;
using testing::World;

std::string repeated(const std::string& text, int times) {
  std::string all;
  for (int i = 0; i < times; ++i) {
    all += text;
  }
  return all;
}

TEST(Connection, RepliesKeepTheOrderOfRequests) {
  for (const bool later : {false, true}) {
    World world;
    world.router.answer_later = later;
    const auto client = world.connect();
    std::string requests;
    std::string replies;
    for (int i = 0; i < 200; ++i) {
      const std::string n = std::to_string(i);
      requests += encode({"SET", "k", n}) + encode({"PING", n}) + encode({"GET", "k"}) +
                  encode({"NOPE"}) + encode({"INCRBYFLOAT", "f", "1"});
      const std::string bulk = "$" + std::to_string(n.size()) + "\r\n" + n + "\r\n";
      const std::string f = std::to_string(i + 1);
      replies += "+OK\r\n" + bulk + bulk +
                 "-ERR unknown command 'NOPE', with args beginning with: \r\n$" +
                 std::to_string(f.size()) + "\r\n" + f + "\r\n";
    }
    EXPECT_EQ(client->ask(requests), replies) << later;
  }
}

TEST(Connection, LocalRepliesWaitForEarlierReplies) {
  World world;
  world.router.hold = true;
  const auto client = world.connect();
  EXPECT_EQ(client->ask(encode({"SET", "a", "1"}) + encode({"PING"}) + encode({"GET", "a"})), "");
  EXPECT_EQ(world.server().statistics().commands_in_flight, 3U);
  world.router.release();
  world.settle();
  EXPECT_EQ(client->take(), "+OK\r\n+PONG\r\n$1\r\n1\r\n");
  EXPECT_EQ(world.server().statistics().commands_in_flight, 0U);
}

TEST(Connection, TheProtocolOfAReplyIsThatOfItsRequest) {
  World world;
  world.router.hold = true;
  const auto client = world.connect();
  client->ask(encode({"GET", "x"}) + encode({"HELLO", "3"}) + encode({"GET", "x"}));
  world.router.release();
  world.settle();
  const std::string replies = client->take();
  EXPECT_TRUE(replies.starts_with("$-1\r\n%7\r\n")) << replies;
  EXPECT_TRUE(replies.ends_with("_\r\n")) << replies;
}

TEST(Connection, InlineCommandsAndFragmentedInput) {
  World world;
  const auto client = world.connect();
  EXPECT_EQ(client->ask("SET a \"x y\"\r\nGET a\r\n"), "+OK\r\n$3\r\nx y\r\n");
  const std::string request = encode({"GET", "a"});
  for (const char c : request.substr(0, request.size() - 1)) {
    EXPECT_EQ(client->ask(std::string(1, c)), "");
  }
  EXPECT_EQ(client->ask("\n"), "$3\r\nx y\r\n");
}

TEST(Connection, MalformedRequestsGetAnErrorAndTheEnd) {
  struct Case {
    std::string bytes;
    std::string error;
  };
  const Case cases[] = {
      {"*1000000000\r\n", "invalid multibulk length"},
      {"*9223372036854775808\r\n", "invalid multibulk length"},
      {"*1\r\n$-5\r\n", "invalid bulk length"},
      {"*1\r\n$9223372036854775807\r\n", "invalid bulk length"},
      {repeated("*1\r\n", 10'000), "expected '$', got '*'"},
      {"*1\r\n$4\r\nPINGxx", "expected CRLF behind a bulk string"},
      {std::string(100'000, 'a'), "too big inline request"},
      {"SET \"a\r\n", "unbalanced quotes in request"},
  };
  World world;
  const auto good = world.connect();
  for (const Case& each : cases) {
    const auto bad = world.connect();
    EXPECT_EQ(bad->ask(encode({"PING"}) + each.bytes + encode({"SET", "evil", "1"})),
              "+PONG\r\n-ERR Protocol error: " + each.error + "\r\n");
    EXPECT_TRUE(bad->is_closed()) << each.error;
  }
  EXPECT_EQ(good->command("EXISTS evil"), ":0\r\n");
  EXPECT_EQ(world.server().statistics().protocol_errors, std::size(cases));
  EXPECT_EQ(world.server().statistics().connections_open, 1U);
}

TEST(Connection, AProtocolErrorWaitsForEarlierReplies) {
  World world;
  world.router.hold = true;
  const auto client = world.connect();
  EXPECT_EQ(client->ask(encode({"SET", "a", "1"}) + "*x\r\n"), "");
  world.router.release();
  world.settle();
  EXPECT_EQ(client->take(), "+OK\r\n-ERR Protocol error: invalid multibulk length\r\n");
  EXPECT_TRUE(client->is_closed());
}

// The simulated network's window is below the longest key, so process.long_names tests that limit.
TEST(Connection, LongKeysAreRefused) {
  World world;
  const auto client = world.connect();
  const std::string key(128U << 10U, 'k');
  EXPECT_EQ(client->command(std::vector<std::string>{"SET", key, "1"}), "+OK\r\n");
  std::vector<std::string> many(8193, "m");
  many[0] = "SADD";
  many[1] = key;
  EXPECT_EQ(client->command(many),
            "-ERR the command is too large for a key of this length; send it in parts\r\n");
  world.info.version = model::ClusterVersion(4);
  EXPECT_EQ(client->command(std::vector<std::string>{"MSET", "a", "1", key, "1"}),
            "-ERR a key is longer than 65536 bytes\r\n");
  EXPECT_EQ(client->command("EXISTS a"), ":0\r\n");
}

TEST(Connection, QuitAnswersAndClosesAfterEarlierReplies) {
  World world;
  world.router.answer_later = true;
  const auto client = world.connect();
  EXPECT_EQ(client->ask(encode({"SET", "a", "1"}) + encode({"QUIT"}) + encode({"SET", "a", "2"})),
            "+OK\r\n+OK\r\n");
  EXPECT_TRUE(client->is_closed());
  EXPECT_EQ(world.connect()->command("GET a"), "$1\r\n1\r\n");
}

TEST(Connection, RequestsInFlightAreBounded) {
  Options options;
  options.connection.in_flight_max = 10;
  World world(options);
  world.router.hold = true;
  const auto client = world.connect();
  client->ask(repeated(encode({"SET", "a", "1"}), 100));
  EXPECT_EQ(world.server().statistics().commands_in_flight, 10U);
  world.router.release();
  world.settle();
  EXPECT_EQ(client->take(), repeated("+OK\r\n", 100));
}

TEST(Connection, ALongPipelineGetsMoreInFlightWhileItIsAloneAndAnsweredQuickly) {
  const auto in_flight_after = [](base::Duration quick_answer, int of_others,
                                  const std::string& then = encode({"GET", "a"})) {
    Options options;
    options.connection.in_flight_max = 8;
    options.connection.in_flight_alone = 12;
    options.connection.quick_answer = quick_answer;
    World world(options);
    const auto client = world.connect();
    const auto other = world.connect();
    const std::string set = encode({"SET", "a", "1"});
    world.router.answer_later = true;
    client->ask(repeated(set, 200));
    world.router.hold = true;
    other->ask(repeated(set, of_others));
    client->ask(repeated(then, 100));
    return world.server().statistics().commands_in_flight;
  };
  EXPECT_EQ(in_flight_after(base::Duration::seconds(1), 0), 20U);
  EXPECT_EQ(in_flight_after(base::Duration::seconds(1), 2), 2U + 8U);
  EXPECT_EQ(in_flight_after(base::Duration(), 0), 8U);
  for (const std::string& dear :
       {encode({"SUNION", "a"}), encode({"SET", "a", std::string(2000, 'v')})}) {
    EXPECT_EQ(in_flight_after(base::Duration::seconds(1), 0, dear), 8U);
  }
}

class ManualStream final : public port::Stream {
 public:
  void start(port::StreamHandler& /*handler*/) override {}
  void write(base::ByteView bytes) override { written += bytes; }
  void write(base::Buffer buffer) override { written += buffer.view(); }
  std::size_t pending_bytes() const override { return 0; }
  base::Instant partly_taken_at() const override { return {}; }
  void pause_reading() override { paused = true; }
  void resume_reading() override { paused = false; }
  void close() override {}
  void abort() override {}
  std::string peer_address() const override { return "peer:1"; }
  std::string written;
  bool paused = false;
};

class NoOwner final : public ConnectionOwner {
 public:
  void on_ended(std::uint64_t /*id*/) override {}
};

TEST(Connection, APipelinedClientGetsAShareOfATurn) {
  World world;
  ClientMemory memory(world.executor, 1U << 20);
  Channels channels;
  Tracking tracking;
  Admission admission(world.executor, nullptr);
  ServerContext context{.executor = world.executor,
                        .router = world.router,
                        .info = world.info,
                        .memory = memory,
                        .channels = channels,
                        .tracking = tracking,
                        .options = {},
                        .statistics = {},
                        .prng = base::Prng(1),
                        .cursors = CursorCache(),
                        .address = "server:1",
                        .visit_clients = {}};
  context.options.connection.commands_per_turn_max = 4;
  context.options.admission = &admission;
  SlotPool pool;
  NoOwner owner;
  auto owned = std::make_unique<ManualStream>();
  ManualStream& stream = *owned;
  const auto connection = std::make_shared<Connection>(context, pool, owner, std::move(owned), 1);
  connection->start();
  std::string bytes = repeated(encode({"PING"}), 10);
  for (const int replies : {4, 8, 10}) {
    bytes.erase(0, connection->on_bytes(bytes));
    EXPECT_EQ(stream.written, repeated("+PONG\r\n", replies));
    EXPECT_EQ(stream.paused, replies < 10);
    world.settle();  // the next turn
    EXPECT_FALSE(stream.paused);
  }
  EXPECT_EQ(bytes, "");
}

TEST(Connection, AReaderThatNeverReadsIsDisconnected) {
  Options options;
  options.connection.output_bytes_max = 1'000'000;
  options.connection.output_stall = Duration::seconds(5);
  World world(options);
  const auto good = world.connect();
  good->command(std::vector<std::string>{"SET", "a", std::string(50'000, 'x')});
  const auto deaf = world.connect();
  deaf->stop_reading();
  deaf->ask(repeated(encode({"GET", "a"}), 1000));
  // Reading stopped before the limit, so most requests have not been parsed.
  EXPECT_LT(world.server().statistics().of(CommandId::get).calls, 200U);
  EXPECT_EQ(world.server().statistics().connections_open, 2U);
  world.run(Duration::seconds(10));
  EXPECT_EQ(world.server().statistics().connections_open, 1U);
  EXPECT_EQ(world.server().statistics().connections_dropped, 1U);
  EXPECT_EQ(good->command("PING"), "+PONG\r\n");
}

TEST(Connection, OutputBeyondTheHardLimitDisconnectsAtOnce) {
  Options options;
  options.connection.output_bytes_max = 300'000;
  World world(options);
  const auto client = world.connect();
  client->command(std::vector<std::string>{"SET", "a", std::string(200'000, 'x')});
  client->stop_reading();
  world.router.hold = true;
  client->ask(repeated(encode({"GET", "a"}), 10));
  world.router.release();
  world.settle();
  EXPECT_EQ(world.server().statistics().connections_dropped, 1U);
}

TEST(Connection, MemoryPressureEvictsStalledReadersFirst) {
  Options options;
  options.memory_bytes_max = 2'500'000;
  World world(options);
  const auto good = world.connect();
  ASSERT_EQ(good->command({"SET", "a", std::string(200'000, 'x')}), "+OK\r\n");
  const std::string much = encode({"MGET", "a", "a", "a", "a", "a", "a", "a", "a"});
  std::vector<std::unique_ptr<Client>> deaf;
  for (int i = 0; i < 4; ++i) {
    deaf.push_back(world.connect());
    deaf.back()->stop_reading();
    deaf.back()->ask(much);
  }
  const std::uint64_t cut = world.server().statistics().connections_dropped;
  EXPECT_GT(cut, 0U);
  good->send(much);
  world.run(Duration::seconds(1));
  EXPECT_GT(good->take().size(), 1'600'000U);
  EXPECT_GT(world.server().statistics().connections_dropped, cut);
}

TEST(Connection, TheArgumentsOfAWaitingJobCountTowardTheMemoryBudget) {
  World world;
  const auto client = world.connect();
  const auto observer = world.connect();
  const auto counted_bytes = [&observer] {
    const std::string field = "mem_clients_normal:";
    const std::string stats = observer->command("INFO memory");
    return std::stoul(stats.substr(stats.find(field) + field.size()));
  };
  const std::string write = encode({"SCRIPT", "LOAD", std::string(200'000, ' ')});
  for (const std::string& request : {write, encode({"MULTI"}) + write + encode({"EXEC"})}) {
    world.router.hold = true;
    client->ask(request);
    EXPECT_GE(counted_bytes(), 200'000U);
    world.router.release();
    world.settle();
    EXPECT_EQ(counted_bytes(), 0U);
    EXPECT_FALSE(client->is_closed());
  }
}

TEST(Connection, HalfReceivedCommandsMustProgress) {
  World world;
  const auto slow = world.connect();
  const auto good = world.connect();
  // One byte every five seconds.
  const std::string request = "*2\r\n$4\r\nECHO\r\n$1000\r\n";
  std::size_t sent = 0;
  while (!slow->is_closed() && sent < request.size()) {
    slow->send(request.substr(sent++, 1));
    world.run(Duration::seconds(5));
  }
  EXPECT_TRUE(slow->is_closed());
  EXPECT_LT(sent, 6U);
  EXPECT_FALSE(good->is_closed());  // idle, but without a partial request
  EXPECT_EQ(good->command("PING"), "+PONG\r\n");
}

TEST(Connection, ALargeRequestMayTakeLongAsLongAsItProgresses) {
  World world;
  const auto client = world.connect();
  const std::string request = encode({"SET", "a", std::string(40'000, 'x')});
  for (std::size_t at = 0; at < request.size(); at += 2000) {
    client->send(request.substr(at, 2000));
    world.run(Duration::seconds(9));
  }
  EXPECT_EQ(client->take(), "+OK\r\n");
}

TEST(Connection, IdleOnesAreClosedWhenAskedFor) {
  World world;
  const auto client = world.connect();
  world.run(Duration::seconds(1000));
  EXPECT_EQ(client->command("CONFIG SET timeout 10"), "+OK\r\n");
  world.run(Duration::seconds(9));
  EXPECT_FALSE(client->is_closed());
  world.run(Duration::seconds(3));
  EXPECT_TRUE(client->is_closed());
}

TEST(Connection, TooManyAreRefusedWithAReason) {
  Options options;
  options.clients_max = 2;
  World world(options);
  const auto one = world.connect();
  const auto two = world.connect();
  const auto three = world.connect();
  EXPECT_EQ(three->take(), "-ERR max number of clients reached\r\n");
  EXPECT_TRUE(three->is_closed());
  EXPECT_EQ(world.server().statistics().connections_refused, 1U);
  one->close();
  world.settle();
  EXPECT_EQ(world.connect()->command("PING"), "+PONG\r\n");
}

TEST(Connection, APasswordComesBeforeEverythingElse) {
  Options options;
  options.password = "secret";
  World world(options);
  const auto client = world.connect();
  EXPECT_EQ(client->command("GET a"), "-NOAUTH Authentication required.\r\n");
  EXPECT_TRUE(client->command("HELLO 3").starts_with("-NOAUTH HELLO must be called"));
  for (const char* wrong : {"AUTH secre", "AUTH secrets", "AUTH ''", "AUTH other secret",
                            "HELLO 3 AUTH default wrong"}) {
    EXPECT_EQ(client->command(wrong),
              "-WRONGPASS invalid username-password pair or user is disabled.\r\n")
        << wrong;
  }
  EXPECT_EQ(client->command("AUTH default secret"), "+OK\r\n");
  EXPECT_EQ(client->command("GET a"), "$-1\r\n");
  EXPECT_EQ(client->command("RESET"), "+RESET\r\n");
  EXPECT_EQ(client->command("GET a"), "-NOAUTH Authentication required.\r\n");
  EXPECT_TRUE(client->command("HELLO 3 AUTH default secret SETNAME me").starts_with("%7\r\n"));
  EXPECT_EQ(client->command("CLIENT GETNAME"), "$2\r\nme\r\n");
  const auto large = world.connect();
  EXPECT_EQ(large->ask("*1\r\n$20000\r\n"), "-ERR Protocol error: unauthenticated bulk length\r\n");
  const auto silent = world.connect();
  world.run(Duration::seconds(62));
  EXPECT_TRUE(silent->is_closed());
  EXPECT_FALSE(client->is_closed());
}

TEST(Connection, ErrorsKeepTheDifferenceBetweenNotDoneAndUnknown) {
  struct Case {
    base::ErrorCode code;
    std::string write;
    std::string read;
  };
  using base::ErrorCode;
  const Case cases[] = {
      {ErrorCode::no_leader, "-NOLEADER ", "-NOLEADER "},
      {ErrorCode::not_leader, "-NOLEADER ", "-NOLEADER "},
      {ErrorCode::no_quorum, "-NOQUORUM ", "-NOQUORUM "},
      {ErrorCode::busy, "-BUSY ", "-BUSY "},
      {ErrorCode::too_stale, "-TOOSTALE ", "-TOOSTALE "},
      {ErrorCode::disk_full, "-DISKFULL ", "-DISKFULL "},
      {ErrorCode::too_large, "-ERR ", "-ERR "},
      {ErrorCode::shutting_down, "-TRYAGAIN ", "-TRYAGAIN "},
      {ErrorCode::unknown_outcome, "-UNKNOWN outcome", "-TRYAGAIN "},
      {ErrorCode::deadline_exceeded, "-UNKNOWN outcome", "-TRYAGAIN "},
      {ErrorCode::io_error, "-UNKNOWN outcome", "-TRYAGAIN "},
  };
  World world;
  const auto client = world.connect();
  for (const Case& each : cases) {
    world.router.before_call = [&](const router::Call&) {
      return base::Error{.code = each.code, .context = "shard 1"};
    };
    for (const char* write : {"SET a 1", "DEL a", "FLUSHALL"}) {
      EXPECT_TRUE(client->command(write).starts_with(each.write)) << each.write << write;
    }
    for (const char* read : {"GET a", "KEYS *", "SCAN 0", "DBSIZE", "WATCH a"}) {
      EXPECT_TRUE(client->command(read).starts_with(each.read)) << each.read << read;
    }
    client->command("MULTI");
    client->command("SET a 1");
    EXPECT_TRUE(client->command("EXEC").starts_with(each.write)) << each.write;
  }
  EXPECT_EQ(client->command("PING"), "+PONG\r\n");
}

TEST(Connection, UnderOverloadWritesAreRefusedAtOnceAndInTurn) {
  World world;
  const auto client = world.connect();
  client->command("SET a 1");
  world.router.is_overloaded = true;
  world.router.answer_later = true;
  const std::uint64_t writes = world.router.writes;
  const std::string replies = client->ask("GET a\r\nSET a 2\r\nDEL a\r\nGET a\r\n");
  const std::string busy = "-BUSY a bounded queue is full, try again later\r\n";
  EXPECT_EQ(replies, "$1\r\n1\r\n" + busy + busy + "$1\r\n1\r\n");
  EXPECT_EQ(world.router.writes, writes);
  EXPECT_NE(client->command("INFO commandstats").find("cmdstat_set:calls=1,"), std::string::npos);
  EXPECT_NE(client->command("INFO errorstats").find("errorstat_BUSY:count=2"), std::string::npos);
  world.router.is_overloaded = false;
  EXPECT_EQ(client->command("SET a 3"), "+OK\r\n");
}

TEST(Connection, ReadonlyReadsWithinANamedBound) {
  World world;
  const auto client = world.connect();
  const auto last = [&] { return world.router.read_consistency.back(); };
  client->command("GET a");
  EXPECT_EQ(last().kind, router::ConsistencyKind::linearizable);
  EXPECT_EQ(client->command("READONLY"), "+OK\r\n");
  client->command("GET a");
  EXPECT_EQ(last().kind, router::ConsistencyKind::bounded_staleness);
  EXPECT_EQ(last().max_staleness, Duration::milliseconds(500));
  EXPECT_EQ(client->command("READONLY 2000"), "+OK\r\n");
  client->command("KEYS *");
  EXPECT_EQ(last().max_staleness, Duration::milliseconds(2000));
  client->command("WATCH a");
  EXPECT_EQ(last().kind, router::ConsistencyKind::linearizable);
  EXPECT_EQ(client->command("READWRITE"), "+OK\r\n");
  client->command("GET a");
  EXPECT_EQ(last().kind, router::ConsistencyKind::linearizable);
  EXPECT_TRUE(client->command("READONLY x").starts_with("-ERR"));
}

TEST(Connection, ReadonlyAnyReadsWhateverTheNodeHas) {
  World world;
  const auto client = world.connect();
  EXPECT_EQ(client->command("READONLY any"), "+OK\r\n");
  client->command("GET a");
  EXPECT_EQ(world.router.read_consistency.back().kind, router::ConsistencyKind::stale);
  client->command("WATCH a");
  EXPECT_EQ(world.router.read_consistency.back().kind, router::ConsistencyKind::linearizable);
  EXPECT_EQ(client->command("READONLY"), "+OK\r\n");
  client->command("GET a");
  EXPECT_EQ(world.router.read_consistency.back().kind, router::ConsistencyKind::bounded_staleness);
}

TEST(Connection, EndsWhenWhatIsInFlightHasEnded) {
  World world;
  world.router.hold = true;
  auto client = world.connect();
  client->ask(encode({"SET", "a", "1"}) + encode({"KEYS", "*"}));
  client->close();
  world.settle();
  EXPECT_EQ(world.server().statistics().connections_open, 1U);
  world.router.release();
  world.settle();
  EXPECT_EQ(world.server().statistics().connections_open, 0U);
  EXPECT_EQ(world.server().statistics().commands_in_flight, 0U);
  EXPECT_EQ(world.connect()->command("PING"), "+PONG\r\n");
}

// The request that a browser sends for a malicious page that targets the user's database.
TEST(Connection, AWebPageCannotWrite) {
  for (const char* request :
       {"POST / HTTP/1.1\r\nHost: x\r\n\r\nSET evil 1\r\n", "post / HTTP/1.1\r\nSET evil 1\r\n",
        "GET / HTTP/1.1\r\nHost: x\r\n\r\nSET evil 1\r\n",
        "PUT / HTTP/1.1\r\nhost: x\r\n\r\nSET evil 1\r\n",
        "*1\r\n$4\r\nPOST\r\n*3\r\n$3\r\nSET\r\n$4\r\nevil\r\n$1\r\n1\r\n"}) {
    World world;
    const auto browser = world.connect();
    browser->ask(request);
    EXPECT_TRUE(browser->is_closed()) << request;
    EXPECT_EQ(world.connect()->command("EXISTS evil"), ":0\r\n") << request;
    EXPECT_EQ(world.server().statistics().connections_dropped, 1U);
  }
}

}  // namespace
}  // namespace ostraka::gateway::resp
