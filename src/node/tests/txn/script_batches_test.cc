// Tests what makes cross-shard scripts cheap: batches, queues and reads from local replicas.
#include "node/tests/fixtures/redis_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace ostraka::node::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::StartsWith;

// Eleven commands in four shards, as in a job queue. The job's key is not declared.
constexpr const char* kRunJob =
    "EVAL \"local id = redis.call('INCR', 'a:id') local job = 'd:' .. id "
    "redis.call('HSET', job, 'data', id) redis.call('EXISTS', 'c:paused') "
    "redis.call('LPUSH', 'b:wait', id) redis.call('RPOPLPUSH', 'b:wait', 'c:active') "
    "redis.call('SREM', 'a:stalled', id) redis.call('HSET', job, 'done', 1) "
    "redis.call('LREM', 'c:active', -1, id) redis.call('RPUSH', 'd:done', id) "
    "redis.call('HGETALL', job) return redis.call('HGET', job, 'data')\" "
    "6 a:id a:stalled b:wait c:active c:paused d:done";

std::string on_a_and_b(const std::string& text) { return "EVAL \"" + text + "\" 2 a b"; }

class ScriptBatches : public RedisWorldTest {
 protected:
  struct Cost {
    std::uint64_t forwarded = 0;  // reads and writes sent to other nodes
    std::uint64_t writes = 0;     // each is at most one log entry
    std::uint64_t conflicts = 0;
  };

  template <typename Action>
  Cost cost_on(std::size_t machine, Action action) {
    const auto counters = [&] { return machines_[machine]->node->router()->status().counters; };
    idle(Duration::milliseconds(300));
    const router::RouterCounters before = counters();
    action();
    idle(Duration::milliseconds(100));  // for the resolution and the removal of the records
    const router::RouterCounters after = counters();
    return {.forwarded = after.forwarded - before.forwarded,
            .writes = after.writes - before.writes,
            .conflicts = after.conflicts - before.conflicts};
  }

  void idle(Duration span) { scheduler_.run_until(scheduler_.now() + span); }

  std::vector<std::size_t> connect_many(std::size_t machine, std::size_t count) {
    std::vector<std::size_t> clients;
    while (clients.size() < count) {
      EXPECT_EQ(say(clients.emplace_back(connect(machine)), "SELECT 17"), "OK");
    }
    return clients;
  }

  static Lines numbers(std::size_t first, std::size_t count) {
    Lines all;
    while (all.size() < count) {
      all.push_back(std::to_string(first + all.size()));
    }
    return all;
  }
};

TEST_F(ScriptBatches, AScriptAsksTheLeadersOnlyForVersionsAndUndeclaredKeys) {
  for (std::size_t machine = 0; machine < 3; ++machine) {
    EXPECT_THAT(say(machine, kRunJob), ::testing::Not(StartsWith("-")));
    const Cost cost = cost_on(machine, [&] { say(machine, kRunJob); });
    // Prepare, resolve and forget, in each of the four shards.
    EXPECT_LE(cost.writes, 3 * 4U);
    // And the versions from each shard, and the first access to the job's key.
    EXPECT_LE(cost.forwarded, (4 * 4U) + 1);
    EXPECT_EQ(cost.conflicts, 0U);
  }
}

TEST_F(ScriptBatches, APipelineSharesOneTransactionAndKeepsItsOrder) {
  constexpr std::size_t kScripts = 16;
  // The network may deliver the pipeline in pieces, and each piece may get its own transaction.
  constexpr std::size_t kPiecesMax = 3;
  for (std::size_t machine = 0; machine < 3; ++machine) {
    const Cost cost = cost_on(machine, [&] {
      EXPECT_EQ(pipeline(machine, Lines(kScripts, kRunJob)),
                numbers(1 + (machine * kScripts), kScripts));
    });
    EXPECT_LE(cost.writes, kPiecesMax * 3 * 4);
    EXPECT_LE(cost.forwarded, (kPiecesMax * 4 * 4) + kScripts);
    EXPECT_EQ(cost.conflicts, 0U);
  }
}

TEST_F(ScriptBatches, TheScriptsOfANodeQueueInsteadOfConflicting) {
  const std::vector<std::size_t> clients = connect_many(0, 32);
  std::set<std::string> ids;
  const Cost cost = cost_on(0, [&] {
    for (const std::size_t client : clients) {
      send(client, {kRunJob});
    }
    for (const std::size_t client : clients) {
      ids.insert(answers(client, 1).front());
    }
  });
  EXPECT_THAT(ids, ::testing::UnorderedElementsAreArray(numbers(1, clients.size())));
  EXPECT_EQ(cost.conflicts, 0U);
  EXPECT_LE(cost.writes, 3 * 3 * 4U);  // the first script, and two batches
}

TEST_F(ScriptBatches, NodesThatContendRunEveryScriptOnce) {
  constexpr std::size_t kScripts = 48;
  for (std::size_t machine = 0; machine < 3; ++machine) {
    send(machine, Lines(kScripts, kRunJob));
  }
  Lines ids;
  std::uint64_t conflicts = 0;
  for (std::size_t machine = 0; machine < 3; ++machine) {
    const Lines own = answers(machine, kScripts);
    EXPECT_TRUE(std::ranges::is_sorted(own, {}, [](const auto& id) { return std::stoi(id); }));
    ids.insert(ids.end(), own.begin(), own.end());
    conflicts += machines_[machine]->node->router()->status().counters.conflicts;
  }
  EXPECT_THAT(ids, ::testing::UnorderedElementsAreArray(numbers(1, 3 * kScripts)));
  EXPECT_EQ(say(0, "LLEN d:done"), std::to_string(3 * kScripts));
  EXPECT_GT(conflicts, 0U);
  EXPECT_LE(conflicts, 6U);
}

TEST_F(ScriptBatches, AScriptThatCannotShareDoesNotHarmTheOthers) {
  const std::string count = on_a_and_b("redis.call('INCR', 'b') return redis.call('INCR', 'a')");
  EXPECT_THAT(pipeline(0, {count, on_a_and_b("redis.call('INCR', 'a') error('no')"), count,
                           on_a_and_b("return redis.call('DBSIZE')"), count}),
              ElementsAre("1", StartsWith("-ERR"), "3", "2", "4"));

  const std::vector<std::size_t> clients = connect_many(0, 3);
  send(clients[0], {count});
  send(clients[1], {on_a_and_b("redis.call('INCR', 'a') for i = 1, 1e9 do "
                               "redis.call('EXISTS', 'a'..i, 'b'..i, 'c'..i, 'd'..i) end")});
  send(clients[2], {count});
  EXPECT_THAT((Lines{answers(clients[0], 1).front(), answers(clients[2], 1).front()}),
              ::testing::UnorderedElementsAre("5", "6"));
  EXPECT_TRUE(clients_[clients[1]].answers().empty());
  bool is_killed = false;
  EXPECT_TRUE(run_until([&] { return is_killed = is_killed || say(0, "SCRIPT KILL") == "OK"; }));
  EXPECT_THAT(answers(clients[1], 1), ElementsAre(HasSubstr("it was killed")));
  EXPECT_EQ(say(1, "GET a"), "6");
}

TEST_F(ScriptBatches, AWatchedKeyIsChangedByAnEarlierScriptOfTheBatch) {
  say(0, "WATCH a");
  EXPECT_THAT(pipeline(0, {on_a_and_b("return redis.call('INCR', 'a')"), "MULTI",
                           on_a_and_b("return redis.call('INCR', 'b')"), "EXEC", "EXISTS b"}),
              ElementsAre("1", "OK", "QUEUED", "", "0"));
}

// A follower learns of a commit only with the next entry, so it lacks each of these writes. A
// script with a single read is not validated.
TEST_F(ScriptBatches, AReplicaThatLagsIsNotRead) {
  const std::string get = on_a_and_b("return redis.call('GET', 'a')");
  for (std::size_t machine = 0; machine < 3; ++machine) {
    const std::size_t other = (machine + 1) % 3;
    for (const char* value : {"1", "2", "3"}) {
      say(other, std::string("SET a ") + value);
      EXPECT_EQ(say(machine, get), value);
    }
    say(other, "DEL a");
    EXPECT_EQ(say(machine, get), "");
  }
}

// The log time of an idle shard's replica is that of its last entry.
TEST_F(ScriptBatches, LocalReadsUseTheLeadersTime) {
  for (std::size_t machine = 0; machine < 3; ++machine) {
    say(machine, "SET a 1 PX 10000");
    idle(Duration::seconds(3));
    EXPECT_LE(std::stoi(say(machine, on_a_and_b("redis.call('SET', 'b', 1, 'PX', 10000) "
                                                "return redis.call('PTTL', 'a')"))),
              7000);
    EXPECT_GT(std::stoi(say(machine, "PTTL b")), 9500);
  }
}

}  // namespace
}  // namespace ostraka::node::testing
