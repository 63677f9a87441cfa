// Random faults on whole nodes with sharded keyspaces: splits, moves, drains, process crashes,
// power losses, pauses, partitions, and nodes that are declared dead and return. After all faults
// are healed, every counter must be correct and no replica may be surplus or missing.
//
// OSTRAKA_SHARD_SEEDS=100 runs more seeds; OSTRAKA_SHARD_SEED=17 runs one and prints its actions.
#include "node/tests/resharding/shard_faults_test.h"

#include "cluster/directory/directory_access.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstdlib>

namespace ostraka::node::testing {
namespace {

constexpr std::uint64_t kSeeds = 1;
constexpr Duration kDeadAfter = Duration::seconds(6);

std::optional<std::uint64_t> number_from(const char* name) {
  const char* wanted = std::getenv(name);
  return wanted == nullptr ? std::nullopt : std::optional<std::uint64_t>(std::atoll(wanted));
}

struct RedisReply final : port::StreamHandler {
  std::size_t on_bytes(base::ByteView bytes) override {
    answer.append(bytes);
    return bytes.size();
  }
  void on_closed(const base::Error& /*reason*/) override { closed = true; }
  std::string answer;
  bool closed = false;
  std::unique_ptr<port::Stream> stream;
};

class World : public NodeTest {
 public:
  World(std::uint64_t seed, bool tells) : faults_(seed), tells_(tells) { prng_ = base::Prng(seed); }
  void TestBody() override {}

  void run(Duration length) {
    begin();
    if (HasFatalFailure()) {
      return;
    }
    const base::Instant end = scheduler_.now() + length;
    base::Instant next_fault = scheduler_.now() + Duration::seconds(1);
    while (scheduler_.now() < end && !HasFatalFailure()) {
      advance();
      if (scheduler_.now() >= next_fault) {
        next_fault = scheduler_.now() + Duration::milliseconds(faults_.between(50, 1500));
        harm();
      }
    }
    mend();
    judge();
  }

 private:
  struct Life {
    base::Instant starts_at = base::Instant::never();  // while it is down
    base::Instant resumes_at;                          // while it is paused
    std::unique_ptr<CountingClient> client;
  };

  static Options options_of(std::size_t index) {
    Options options = index < 3 ? member() : joining("n1:7");
    options.dead_after = kDeadAfter;
    options.merge_after = Duration::seconds(3);
    return options;
  }

  void begin() {
    for (std::size_t i = 0; i < 3; ++i) {
      start(i, options_of(i));
    }
    ASSERT_TRUE(run_until([this] {
      return leader().has_value() && replica(0)->cluster_version() >= model::ClusterVersion(2);
    }));
    for (const char* fields :
         {R"({"name":"a","database":17,"partition":"range","split_at":["k2"]})",
          R"({"name":"b","database":18,"partition":"slots","shards":5})"}) {
      insist(0, "keyspace/create", fields);
    }
    for (std::size_t i = 0; i < 3; ++i) {
      connect(i);
    }
  }

  void insist(std::size_t index, const std::string& path, const std::string& body) {
    std::string answer;
    const auto agreed = [&answer] { return answer.find(" 200 ") != std::string::npos; };
    EXPECT_TRUE(run_until([&] {
      answer = agreed() ? answer : post(index, path, body);
      return agreed();
    })) << answer;
  }

  void say(const std::string& what) {
    if (tells_) {
      std::printf(
          "%s\n",
          (std::to_string(scheduler_.now().as_nanoseconds() / 1'000'000) + " ms: " + what).c_str());
    }
  }

  void print_logs() {
    for (const auto& machine : machines_) {
      for (const std::string& line : machine->log.lines) {
        say(machine->name + " says: " + line);
      }
    }
  }

  [[nodiscard]] bool runs(std::size_t index) const { return machines_[index]->node != nullptr; }

  void connect(std::size_t index) {
    if (machines_[index]->node->router() != nullptr) {
      lives_[index].client =
          std::make_unique<CountingClient>(*machines_[index], counters_, faults_.next());
    }
  }

  void advance() {
    scheduler_.run_until(scheduler_.now() + Duration::milliseconds(5));
    for (std::size_t i = 0; i < machines_.size(); ++i) {
      if (const std::optional<base::Error> fatal = std::exchange(machines_[i]->fatal, {})) {
        ADD_FAILURE() << machines_[i]->name << " ended: " << fatal->to_string();
        print_logs();
        bring_down(i, false, Duration::seconds(1));
      }
      if (scheduler_.now() >= lives_[i].starts_at) {
        bring_up(i);
      } else if (runs(i) && scheduler_.now() >= lives_[i].resumes_at) {
        if (lives_[i].client == nullptr && machines_[i]->ready) {
          connect(i);
        } else if (lives_[i].client != nullptr) {
          lives_[i].client->advance();
        }
      }
    }
  }

  void bring_up(std::size_t index) {
    say("start " + machines_[index]->name);
    lives_[index].starts_at = base::Instant::never();
    start(index, options_of(index));
  }

  void bring_down(std::size_t index, bool power, Duration pause) {
    say((power ? "power loss of " : "crash of ") + machines_[index]->name + " for " +
        std::to_string(pause.as_milliseconds()) + " ms");
    Machine& machine = *machines_[index];
    scheduler_.kill(machine.executor->owner());  // hides the effects of destructors
    lives_[index].client.reset();
    if (power) {
      machine.network->vanish();
      machine.disk->crash_power(faults_);
    }
    machine.crash();
    lives_[index].starts_at = scheduler_.now() + pause;
    lives_[index].resumes_at = {};
  }

  void harm() {
    const std::size_t index = faults_.below(machines_.size());
    const std::string& name = machines_[index]->name;
    const std::string& other = machines_[faults_.below(machines_.size())]->name;
    const std::uint64_t draw = faults_.below(20);
    if (!runs(index)) {
      if (lives_[index].starts_at == base::Instant::never()) {
        bring_up(index);  // the fourth node joins
      }
    } else if (draw < 3) {
      const bool long_enough_to_be_given_up = faults_.chance(1, 4);
      bring_down(index, faults_.chance(1, 2),
                 Duration::milliseconds(long_enough_to_be_given_up ? faults_.between(7'000, 15'000)
                                                                   : faults_.between(1, 3'000)));
    } else if (draw < 5) {
      const std::int64_t pause = faults_.chance(1, 3) ? 10'000 : faults_.between(10, 2'000);
      say("pause of " + name + " for " + std::to_string(pause) + " ms");
      lives_[index].resumes_at = scheduler_.now() + Duration::milliseconds(pause);
      scheduler_.pause(machines_[index]->executor->owner(), lives_[index].resumes_at);
    } else if (draw < 7) {
      say("cut between " + name + " and " + other);
      fabric_.partition(name, other);
    } else if (draw < 8) {
      say("cut from " + name + " to " + other);
      fabric_.partition_one_way(name, other);
    } else if (draw < 11) {
      say("all links are whole");
      fabric_.heal_all();
    } else if (draw < 12) {
      fabric_.reset_connections(name, other);
    } else if (draw < 13) {
      split(index);
    } else if (draw < 15) {
      merge(index);
    } else if (draw < 17) {
      const bool drains = faults_.chance(1, 2);
      order(index, "node/change",
            R"({"name":")" + other + R"(","draining":)" + (drains ? "true}" : "false}"));
    } else {
      pass_leadership(index);
    }
  }

  void split(std::size_t index) {
    const std::vector<model::ShardId> shards = machines_[index]->node->store() == nullptr
                                                   ? std::vector<model::ShardId>()
                                                   : machines_[index]->node->store()->shards();
    if (shards.size() < 2 || splits_ >= 6) {
      return;
    }
    const model::ShardId shard = shards[1 + faults_.below(shards.size() - 1)];
    const auto& bounds = machines_[index]->node->store()->find(shard)->state_machine().bounds();
    if (!bounds.has_value()) {
      return;
    }
    ++splits_;
    const std::string at =
        bounds->partition == model::Partition::slots
            ? std::to_string(faults_.below(16'384))
            : "\"k" + std::to_string(faults_.below(CountingClient::kKeys)) + "\"";
    order(index, "shard/split",
          R"({"shard":)" + std::to_string(shard.value()) + R"(,"at":)" + at + "}");
  }

  void merge(std::size_t index) {
    const std::vector<model::ShardId> shards = machines_[index]->node->store() == nullptr
                                                   ? std::vector<model::ShardId>()
                                                   : machines_[index]->node->store()->shards();
    if (shards.size() >= 2) {
      const model::ShardId shard = shards[1 + faults_.below(shards.size() - 1)];
      order(index, "shard/merge", R"({"shard":)" + std::to_string(shard.value()) + "}");
    }
  }

  void pass_leadership(std::size_t index) {
    store::Store* store = machines_[index]->node->store();
    const std::vector<model::ShardId> shards =
        store == nullptr ? std::vector<model::ShardId>() : store->shards();
    if (!shards.empty()) {
      replica::Replica& replica = *store->find(shards[faults_.below(shards.size())]);
      const model::NodeId heir(static_cast<std::uint32_t>(faults_.between(1, 4)));
      if (replica.leads() && heir != machines_[index]->node->id()) {
        replica.transfer_leadership(heir, [](const base::Status&) {});
      }
    }
  }

  // Sends an admin request without waiting for the reply.
  void order(std::size_t index, const std::string& path, const std::string& body) {
    say("ask " + machines_[index]->name + ": " + path + " " + body);
    auto call = std::make_shared<Post>();
    orders_.push_back(call);
    operator_network_.connect(
        machines_[index]->name + ":8", operator_executor_.now() + Duration::seconds(1),
        [call, path, body](base::Result<std::unique_ptr<port::Stream>> stream) {
          if (stream.has_value()) {
            call->stream = *std::move(stream);
            call->stream->start(*call);
            call->stream->write("POST /admin/" + path + " HTTP/1.1\r\nHost: n\r\nContent-Length: " +
                                std::to_string(body.size()) + "\r\n\r\n" + body);
          }
        });
  }

  void mend() {
    say("mend");
    fabric_.heal_all();
    for (std::size_t i = 0; i < machines_.size(); ++i) {
      lives_[i].starts_at = runs(i) ? base::Instant::never() : scheduler_.now();
    }
    ASSERT_TRUE(run_until(
        [this] {
          advance();
          return std::ranges::all_of(machines_,
                                     [](const auto& machine) {
                                       return machine->ready && machine->node->store() != nullptr;
                                     }) &&
                 leader().has_value();
        },
        Duration::seconds(60)))
        << "not all nodes are back";
    for (std::size_t i = 0; i < machines_.size(); ++i) {
      insist(i, "node/change", R"({"name":")" + machines_[i]->name + R"(","draining":false})");
    }
    const bool settled = run_until(
        [this] {
          advance();
          return unsettled().empty();
        },
        Duration::seconds(120));
    EXPECT_TRUE(settled) << unsettled();
    if (!settled) {
      print_logs();
    }
  }

  // Describes what has not converged yet; empty if everything has.
  std::string unsettled() {
    if (!leader().has_value()) {
      return "no leader of the home shard";
    }
    const std::optional<cluster::ReadDirectory> read =
        cluster::local_directory(*replica(*leader()));
    if (!read.has_value()) {
      return "no directory";
    }
    std::map<model::NodeId, std::set<model::ShardId>> given;
    for (const model::ShardRecord& shard : read->directory.shards) {
      const std::string name = "shard " + std::to_string(shard.id.value());
      if (shard.expected || shard.merged || shard.replica_nodes.size() != 3) {
        std::string text = name + (shard.expected ? " is to be split off; copies"
                                   : shard.merged ? " was merged; copies"
                                                  : " has copies");
        for (const model::ReplicaNode& replica_node : shard.replica_nodes) {
          text += " " + std::to_string(replica_node.node.value());
        }
        return text;
      }
      for (const model::ReplicaNode& replica_node : shard.replica_nodes) {
        given[replica_node.node].insert(shard.id);
      }
      if (std::ranges::none_of(machines_, [&shard](const auto& machine) {
            replica::Replica* copy = machine->node->store()->find(shard.id);
            return copy != nullptr && copy->leads() &&
                   copy->state_machine().bounds() == std::optional(shard.bounds);
          })) {
        return name + " has no leader with its bounds";
      }
    }
    for (const auto& machine : machines_) {
      if (!machine->node->router()->database(17) || !machine->node->router()->database(18)) {
        return machine->name + " does not know the keyspaces yet";
      }
      std::vector<model::ShardId> open = machine->node->store()->shards();
      std::erase(open, model::kMetaShard);
      const std::vector<model::ShardId> stored = machine->node->store()->stored_keyspace_shards();
      const std::set<model::ShardId>& wanted = given[machine->node->id()];
      if (open != stored || !std::ranges::equal(open, wanted)) {
        return machine->name + " has " + std::to_string(open.size()) + " copies open and " +
               std::to_string(stored.size()) + " stored, of " + std::to_string(wanted.size());
      }
    }
    return {};
  }

  void judge() {
    for (Life& life : lives_) {
      life.client.reset();
    }
    std::map<std::uint32_t, std::int64_t> keys;
    for (const auto& [name, counter] : counters_.all()) {
      const std::int64_t value = read(name);
      ++keys[name.first];  // the read creates a missing key
      EXPECT_GE(value, counter.done) << name.first << "/" << name.second << " lost";
      EXPECT_LE(value, counter.asked - counter.refused) << name.first << "/" << name.second;
      EXPECT_GE(value, counter.newest) << name.first << "/" << name.second << " went back";
      done_ += counter.done;
    }
    for (const std::string& fault : counters_.faults()) {
      ADD_FAILURE() << fault;
    }
    for (const auto& [database, count] : keys) {
      EXPECT_EQ(size_of(database), ":" + std::to_string(count)) << "database " << database;
    }
    std::size_t merges = 0;
    for (const auto& machine : machines_) {
      merges += machine->log.count("has absorbed the keys of");
    }
    say(std::to_string(done_) + " additions and " + std::to_string(merges) + " merges done");
    EXPECT_GT(done_, 100);
  }

  // Reads by a write, which always sees the latest value.
  std::int64_t read(const CounterName& name) {
    Machine& machine = *machines_[faults_.below(machines_.size())];
    const auto session = machine.node->router()->open_session();
    IncrementCall call;
    codec::CommandBuilder builder;
    builder.add({.code = codec::OpCode::increment,
                 .keyspace = machine.node->router()->database(name.first)->keyspace,
                 .number = 0,
                 .key = name.second});
    call.command = base::Buffer::take(builder.take());
    call.deadline = machine.executor->now() + Duration::seconds(5);
    session->submit(call);
    EXPECT_TRUE(run_until([&call] { return call.done; }));
    EXPECT_TRUE(call.ok) << name.first << "/" << name.second << ": " << base::name_of(call.error);
    return call.number;
  }

  std::string size_of(std::uint32_t database) {
    RedisReply reply;
    operator_network_.connect(
        machines_[faults_.below(machines_.size())]->name + ":6",
        operator_executor_.now() + Duration::seconds(1),
        [&](base::Result<std::unique_ptr<port::Stream>> stream) {
          ASSERT_TRUE(stream.has_value());
          reply.stream = *std::move(stream);
          reply.stream->start(reply);
          reply.stream->write("SELECT " + std::to_string(database) + "\r\nDBSIZE\r\n");
        });
    EXPECT_TRUE(run_until([&reply] { return std::ranges::count(reply.answer, '\n') == 2; }));
    const std::size_t at = reply.answer.find('\n') + 1;
    return reply.answer.substr(at, reply.answer.find('\r', at) - at);
  }

  base::Prng faults_;
  bool tells_;
  Counters counters_;
  std::array<Life, 4> lives_;
  sim_ports::SimClock operator_clock_;
  sim_ports::SimExecutor operator_executor_{scheduler_, operator_clock_, 1};
  sim_ports::SimNetwork operator_network_{fabric_, operator_executor_, "operator"};
  std::vector<std::shared_ptr<Post>> orders_;
  int splits_ = 0;
  std::int64_t done_ = 0;
};

TEST(ShardFaults, CountersAreRightAndReplicasWhereTheyBelong) {
  const auto one = number_from("OSTRAKA_SHARD_SEED");
  const std::uint64_t last = one.value_or(number_from("OSTRAKA_SHARD_SEEDS").value_or(kSeeds));
  for (std::uint64_t seed = one.value_or(1); seed <= last; ++seed) {
    SCOPED_TRACE("OSTRAKA_SHARD_SEED=" + std::to_string(seed));
    World world(seed, one.has_value());
    world.run(Duration::seconds(20));
  }
}

}  // namespace
}  // namespace ostraka::node::testing
