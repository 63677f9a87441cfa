// Property test with moving keys, leader changes and broken connections. Every write is applied
// once, a connection's writes to a key stay in order, cross-shard reads are complete and monotonic,
// and a flush leaves no key.
#include "base/plant_bug.h"
#include "routing/router/sharded/moving_world_test.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::router::testing {
namespace {

constexpr int kConnections = 6;
constexpr int kKeys = 12;  // "a" to "l"

// Set OSTRAKA_ROUTER_SEEDS=1000 to run more seeds.
std::uint64_t seeds() {
  const char* wanted = std::getenv("OSTRAKA_ROUTER_SEEDS");
  return wanted == nullptr ? 20 : std::strtoull(wanted, nullptr, 10);
}

struct Done {
  int number = 0;  // within the connection
  std::vector<std::string> keys;
  bool writes = false;
  TestCall call;
};

struct Connection {
  int id = 0;
  std::unique_ptr<Session> session;
  std::vector<std::unique_ptr<Done>> calls;

  [[nodiscard]] std::string mark(int number) const {
    return std::to_string(id) + "." + std::to_string(number) + ";";
  }
};

struct Outcome {
  int writes = 0;
  int written = 0;
  int reads = 0;
  int answered = 0;
  std::string violation;  // the first violation, or empty
};

void submit_one(MovingWorld& world, Connection& connection) {
  auto done = std::make_unique<Done>();
  done->number = static_cast<int>(connection.calls.size());
  done->writes = world.prng.chance(2, 3);
  const std::uint64_t keys = done->writes ? 1 : world.prng.below(4) + 1;
  std::vector<codec::Operation> operations;
  for (std::uint64_t i = 0; i < keys; ++i) {
    done->keys.emplace_back(1, static_cast<char>('a' + world.prng.below(kKeys)));
  }
  const std::string mark = connection.mark(done->number);
  for (const std::string& key : done->keys) {
    operations.push_back({.code = done->writes ? codec::OpCode::append : codec::OpCode::get,
                          .keyspace = kRange,
                          .key = key,
                          .value = done->writes ? base::ByteView(mark) : base::ByteView()});
  }
  TestCall& call = done->call;
  call.command = base::Buffer::take(command_of(operations));
  call.read_only = !done->writes;
  call.deadline = world.executor.now() + Duration::seconds(5);
  connection.calls.push_back(std::move(done));
  connection.session->submit(call);
}

int count(const std::string& value, const std::string& mark) {
  int found = 0;
  for (std::size_t at = value.find(mark); at != std::string::npos; at = value.find(mark, at + 1)) {
    found += at == 0 || value[at - 1] == ';' ? 1 : 0;
  }
  return found;
}

std::string check_write(MovingWorld& world, const Connection& connection, const Done& done) {
  const int times = count(world.values[done.keys[0]], connection.mark(done.number));
  const bool is_open =
      !done.call.ok && base::certainty_of(done.call.code) == base::Certainty::indefinite;
  const bool is_right = is_open ? times <= 1 : times == (done.call.ok ? 1 : 0);
  return is_right ? ""
                  : connection.mark(done.number) + " was done " + std::to_string(times) + " times";
}

// The connection's last write that appears in the value. Clears `ordered` if a write appears after
// a later one.
int last_mark(const std::string& value, const Connection& connection, bool& ordered) {
  int last = -1;
  const std::string own = std::to_string(connection.id) + ".";
  for (std::size_t at = 0; at < value.size(); at = value.find(';', at) + 1) {
    if (value.compare(at, own.size(), own) == 0) {
      const int number = std::stoi(value.substr(at + own.size()));
      ordered = ordered && number > last;
      last = std::max(last, number);
    }
  }
  return last;
}

std::string check_read(MovingWorld& world, const Connection& connection, const Done& done,
                       std::map<std::string, std::size_t>& seen) {
  const std::string name = connection.mark(done.number);
  codec::ResultReader reader(done.call.text);
  codec::ResultValue value;
  for (const std::string& key : done.keys) {
    if (!reader.next(value).value_or(false)) {
      return name + " is not complete";
    }
    const std::string shown(value.bytes);
    bool ordered = true;
    if (!world.values[key].starts_with(shown) || shown.size() < seen[key] ||
        last_mark(shown, connection, ordered) > done.number) {
      return name + " shows what never was, or what is over, or what comes later";
    }
    seen[key] = shown.size();
    for (int i = 0; i < done.number; ++i) {
      const Done& earlier = *connection.calls[static_cast<std::size_t>(i)];
      if (earlier.writes && earlier.call.ok && earlier.keys[0] == key &&
          count(shown, connection.mark(i)) == 0) {
        return name + " does not show " + connection.mark(i);
      }
    }
  }
  return "";
}

void check(MovingWorld& world, const Connection& connection, Outcome& outcome) {
  std::map<std::string, std::size_t> seen;
  const auto note = [&outcome](const std::string& violation) {
    outcome.violation = outcome.violation.empty() ? violation : outcome.violation;
  };
  for (const std::unique_ptr<Done>& done : connection.calls) {
    if (done->call.completions != 1) {
      note(connection.mark(done->number) + " did not end once");
    } else if (done->call.code == ErrorCode::cancelled && !done->call.ok) {
      note(done->writes ? check_write(world, connection, *done) : "");
    } else if (done->writes) {
      ++outcome.writes;
      outcome.written += done->call.ok ? 1 : 0;
      note(check_write(world, connection, *done));
    } else {
      ++outcome.reads;
      outcome.answered += done->call.ok ? 1 : 0;
      note(done->call.ok ? check_read(world, connection, *done, seen) : "");
    }
  }
  for (const auto& [key, value] : world.values) {
    bool ordered = true;
    last_mark(value, connection, ordered);
    note(ordered ? "" : "writes to " + key + " out of order: " + value);
  }
}

void connect(MovingWorld& world, std::vector<Connection>& connections) {
  Connection& connection = connections.emplace_back();
  connection.id = static_cast<int>(connections.size());
  const auto node = static_cast<std::uint32_t>(connections.size()) % MovingWorld::kNodes + 1;
  connection.session = world.router(node).open_session();
}

Outcome run_seed(std::uint64_t seed) {
  MovingWorld world(seed);
  std::vector<Connection> connections;
  for (int i = 0; i < kConnections; ++i) {
    connect(world, connections);
  }
  for (int step = 0; step < 100; ++step) {
    world.disturb();
    for (std::uint64_t left = world.prng.below(12); left > 0; --left) {
      const std::size_t newest = connections.size() - world.prng.below(kConnections) - 1;
      submit_one(world, connections[newest]);
    }
    world.run(Duration::microseconds(world.prng.between(0, 20'000)));
    if (world.prng.chance(1, 20)) {  // closes the oldest connection, with its calls in flight
      connections[connections.size() - kConnections].session.reset();
      connect(world, connections);
    }
  }
  world.run(Duration::seconds(6));
  Outcome outcome;
  for (const Connection& connection : connections) {
    check(world, connection, outcome);
  }
  return outcome;
}

TEST(Order, HoldsWhileKeysMove) {
  Outcome all;
  for (std::uint64_t seed = 1; seed <= seeds(); ++seed) {
    const Outcome outcome = run_seed(seed);
    ASSERT_EQ(outcome.violation, "") << "seed " << seed;
    all.writes += outcome.writes;
    all.written += outcome.written;
    all.reads += outcome.reads;
    all.answered += outcome.answered;
  }
  // Only unavoidable errors may occur.
  EXPECT_GT(all.written * 100, all.writes * 98) << all.written << " of " << all.writes;
  EXPECT_GT(all.answered * 100, all.reads * 98) << all.answered << " of " << all.reads;
}

TEST(Order, ACommandThatOvertakesOneWhoseKeysMovedIsFound) {
  const base::PlantBug bug(base::PlantedBug::router_overtake_moved);
  std::string violation;
  for (std::uint64_t seed = 1; seed <= seeds() && violation.empty(); ++seed) {
    violation = run_seed(seed).violation;
  }
  EXPECT_NE(violation, "");
}

// A stale map omits a shard, but the shards report their own upper bounds.
TEST(Order, AFlushLeavesNothingAndPrecedesLaterCommands) {
  int flushed = 0;
  for (std::uint64_t seed = 1; seed <= seeds(); ++seed) {
    MovingWorld world(seed);
    std::vector<Connection> connections;
    connect(world, connections);
    world.disturb();
    for (int i = 0; i < 40; ++i) {
      submit_one(world, connections[0]);
    }
    world.run(Duration::seconds(5));
    for (int i = 0; i < 4; ++i) {
      world.disturb();
    }
    const auto ask = [&](TestCall& call, const codec::Operation& operation) {
      call.command = base::Buffer::take(command_of({operation}));
      call.deadline = world.executor.now() + Duration::seconds(5);
      connections[0].session->submit(call);
    };
    TestCall flush;
    TestCall behind;
    ask(flush, {.code = codec::OpCode::flush_keyspace, .keyspace = kRange});
    ask(behind, {.code = codec::OpCode::append, .keyspace = kRange, .key = "e", .value = "new"});
    world.run(Duration::seconds(6));
    if (flush.ok && behind.ok) {
      ++flushed;
      EXPECT_EQ(world.values, (std::map<std::string, std::string, std::less<>>{{"e", "new"}}))
          << "seed " << seed;
    }
  }
  EXPECT_GT(flushed * 10, static_cast<int>(seeds()) * 8);
}

}  // namespace
}  // namespace ostraka::router::testing
