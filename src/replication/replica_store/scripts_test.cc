// Tests counting scripts under every replication engine while leaders lose power. Each script must
// see the effects of all earlier scripts, and take effect exactly once.
#include "base/plant_bug.h"
#include "replication/replica/scripts/script_runner_test.h"
#include "replication/replica_store/testing/cluster_world_test.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::store::testing {
namespace {

using replica::testing::script_command;

// Sends commands to the leader as a router does: in order, and again if they may have been lost.
class Sender {
 public:
  static constexpr std::uint64_t kScripts = 60;

  explicit Sender(std::uint64_t number) : id_(number) {}

  void step(Cluster& cluster, base::Prng& prng) {
    const model::NodeId leader = cluster.leader();
    if (leader.is_none()) {
      return;
    }
    hear(*cluster.machine(leader).process);
    const base::Instant now = cluster.scheduler().now();
    const bool again = leader != leader_ || now - sent_at_ > base::Duration::milliseconds(300);
    replica::Replica& replica = *cluster.replica(leader);
    if (again) {
      leader_ = leader;
      sent_at_ = now;
      sent_ = answers_.size();
    }
    if (!registered_) {
      if (again) {
        static_cast<void>(replica.register_session(id_));
      }
      return;
    }
    const std::uint64_t end = std::min(answers_.size() + 1 + prng.below(8), kScripts);
    std::vector<base::ByteView> commands;
    for (std::uint64_t n = sent_; n < end; ++n) {
      commands.emplace_back(n % 5 == 4 ? plain_ : script_);
    }
    if (!commands.empty() &&
        replica.submit_commands(id_, model::Serial(sent_ + 1), {}, commands).has_value()) {
      sent_ = end;
    }
  }
  [[nodiscard]] bool is_done() const { return answers_.size() == kScripts; }
  [[nodiscard]] const std::vector<std::int64_t>& answers() const { return answers_; }

 private:
  void hear(const Process& process) {
    for (const auto& told : process.sessions->told) {
      if (told.session == id_ && told.results.has_value()) {
        registered_ = true;
        if (told.serial.value() == answers_.size() + 1) {
          answers_.push_back(number_in(*told.results));
        }
      }
    }
  }
  static std::int64_t number_in(const std::string& results) {
    codec::ResultReader reader(results);
    codec::ResultValue value;
    if (!reader.next(value).value_or(false)) {
      return -1;
    }
    return value.kind == codec::ValueKind::integer ? value.integer
                                                   : std::atoll(std::string(value.bytes).c_str());
  }
  static std::string increment() {
    codec::CommandBuilder builder;
    builder.add({.code = codec::OpCode::increment,
                 .keyspace = model::KeyspaceId(1),
                 .number = 1,
                 .key = "n"});
    return builder.take();
  }

  model::SessionId id_;
  std::string script_ = script_command("add n 1");
  std::string plain_ = increment();
  bool registered_ = false;
  std::vector<std::int64_t> answers_;  // by serial
  model::NodeId leader_;
  base::Instant sent_at_;
  std::uint64_t sent_ = 0;
};

[[nodiscard]] bool raise_version(Cluster& cluster) {
  return cluster.run_until([&cluster] {
    replica::Replica* leads = cluster.replica(cluster.leader());
    if (leads == nullptr) {
      return false;
    }
    static_cast<void>(leads->raise_cluster_version(model::ClusterVersion(3)));
    return leads->cluster_version() == model::ClusterVersion(3);
  });
}

// Whether every number up to the last one was the answer to exactly one command.
[[nodiscard]] bool counts_right(const protocol::Engine& engine, std::uint64_t seed) {
  replica::testing::TestScriptRunner runner;
  ClusterOptions options;
  options.seed = seed;
  options.loss_per_mille = 30;
  options.delay_max = base::Duration::milliseconds(3);
  options.protocol_engine = engine.name;
  options.scripts = &runner;
  Cluster cluster(std::move(options));
  base::Prng prng(seed);
  EXPECT_TRUE(cluster.elect() && raise_version(cluster));
  std::array senders = {Sender(11), Sender(12), Sender(13)};
  model::NodeId down;
  const bool done = cluster.run_until(
      [&] {
        if (prng.chance(1, 60)) {
          const model::NodeId leader = cluster.leader();
          if (!down.is_none()) {
            cluster.restart(std::exchange(down, {}));
          } else if (!leader.is_none()) {
            cluster.crash_power(down = leader);
          }
        }
        for (Sender& sender : senders) {
          sender.step(cluster, prng);
        }
        return std::ranges::all_of(senders, &Sender::is_done);
      },
      base::Duration::seconds(600));
  EXPECT_TRUE(done) << cluster.describe();
  std::vector<std::int64_t> answers;
  for (const Sender& sender : senders) {
    answers.insert(answers.end(), sender.answers().begin(), sender.answers().end());
  }
  std::ranges::sort(answers);
  for (std::size_t i = 0; i < answers.size(); ++i) {
    if (answers[i] != static_cast<std::int64_t>(i + 1)) {
      return false;
    }
  }
  return true;
}

class Scripts : public ::testing::TestWithParam<protocol::Engine> {};

TEST_P(Scripts, CountWithoutGapsOrRepeatsWhoeverLeads) {
  for (std::uint64_t seed = 1; seed <= 24; ++seed) {
    EXPECT_TRUE(counts_right(GetParam(), seed)) << "seed " << seed;
  }
}

TEST_P(Scripts, WouldNotIfTheyRanTooEarly) {
  const base::PlantBug bug(base::PlantedBug::replica_script_unsettled);
  EXPECT_FALSE(counts_right(GetParam(), 1));
}

// A slot that was open when its leader died may become a no-op while the next slot survives.
TEST(ScriptsOfSlots, WouldNotIfOneEntryStoodOnAnother) {
  const base::PlantBug bug(base::PlantedBug::replica_scripts_stacked);
  const protocol::Engine* engine = protocol::find_engine("multi-paxos");
  std::uint64_t seed = 1;
  while (seed <= 60 && counts_right(*engine, seed)) {
    ++seed;
  }
  EXPECT_LE(seed, 60U);
}

INSTANTIATE_TEST_SUITE_P(Engines, Scripts, ::testing::ValuesIn(protocol::engines()),
                         [](const auto& tested) {
                           std::string name(tested.param.name);
                           std::erase(name, '-');
                           return name;
                         });

}  // namespace
}  // namespace ostraka::store::testing
