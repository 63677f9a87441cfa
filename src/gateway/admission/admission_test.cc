// Tests admission control against a model of a node: one server that executes commands in order.
#include "gateway/admission/admission.h"

#include "platform/sim_ports/sim_executor.h"
#include "platform/sim_ports/sim_scheduler.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::gateway {
namespace {

using base::Duration;
using base::Instant;

constexpr Duration kRoundTrip = Duration::microseconds(1000);  // of replication, without queues

struct Load {
  std::uint32_t database = 0;
  std::size_t in_flight = 1;                   // that the client would like to have
  Duration cost = Duration::microseconds(10);  // of one command on the server
  std::size_t reply_bytes = 10;
  Duration pause = {};  // after each reply
};

struct ModelNode {
  sim_ports::SimScheduler scheduler;
  sim_ports::SimClock clock;
  sim_ports::SimExecutor executor{scheduler, clock, 1};
  Instant turn_began;
  Admission admission{executor, nullptr};
  Instant free_at;
};

class ModelClient final : public Waiter {
 public:
  ModelClient(ModelNode& node, Load load)
      : node_(node), load_(load), account_(node.admission.account(load.database)) {
    offer(load.in_flight);
  }

  [[nodiscard]] Duration p99() {
    std::ranges::sort(latencies);
    return latencies.at(latencies.size() * 99 / 100);
  }

  std::vector<Duration> latencies;  // including the wait for admission

 private:
  void offer(std::size_t count) {
    offered_.insert(offered_.end(), count, node_.scheduler.now());
    on_turn();
  }
  void on_turn() override {
    while (!offered_.empty() && (!account_.is_regulated() || account_.admits(*this))) {
      const Instant now = node_.scheduler.now();
      account_.on_request(10);
      account_.begin_flight(flights_.emplace_back());
      node_.free_at = std::max(node_.free_at, now) + load_.cost;
      node_.executor.run_at(node_.free_at + kRoundTrip,
                            [this, now, offered = offered_.front()] { answer(offered, now); });
      offered_.pop_front();
    }
    end_turn();
  }
  void answer(Instant offered, Instant admitted) {
    const Instant now = node_.scheduler.now();
    account_.end_flight(flights_.front(), CommandEffect::write, node_.executor.now(),
                        now - admitted);
    flights_.pop_front();
    account_.on_reply(load_.reply_bytes, now - admitted, {});
    latencies.push_back(now - offered);
    node_.executor.run_at(now + load_.pause, [this] { offer(1); });
  }

  ModelNode& node_;
  const Load load_;
  KeyspaceAccount& account_;
  std::deque<Instant> offered_;
  std::deque<CountedIn> flights_;
};

class AdmissionTest : public ::testing::Test {
 protected:
  ModelClient& add(Load load) { return clients_.emplace_back(node_, load); }
  ModelClient& add_light() { return add({.database = 1, .pause = Duration::milliseconds(3)}); }

  void run(int seconds) {
    for (ModelClient& client : clients_) {
      client.latencies.clear();
    }
    for (int i = 0; i < 2 * seconds; ++i) {
      node_.scheduler.run_until(node_.scheduler.now() + Duration::milliseconds(500));
      node_.admission.tick({});
    }
  }
  static double count(const ModelClient& client) {
    return static_cast<double>(client.latencies.size());
  }

  ModelNode node_;
  std::deque<ModelClient> clients_;
};

class Overload : public AdmissionTest, public ::testing::WithParamInterface<std::int64_t> {};

// The parameter is the cost of the heavy keyspace's commands in microseconds.
TEST_P(Overload, ALightKeyspaceKeepsItsLatencyAndTheServerStaysBusy) {
  ModelClient& light = add_light();
  run(1);
  const Duration idle = light.p99();
  ModelClient& heavy =
      add({.database = 2, .in_flight = 2000, .cost = Duration::microseconds(GetParam())});
  run(1 + static_cast<int>(GetParam() / 100));  // the first commands were admitted without a limit
  run(3);
  // A running command is not interrupted.
  EXPECT_LE(light.p99().as_microseconds(), (3 * idle.as_microseconds()) + GetParam());
  EXPECT_GT(count(heavy) * static_cast<double>(GetParam()), 0.8 * 3e6);
}

INSTANTIATE_TEST_SUITE_P(Costs, Overload, ::testing::Values(20, 100, 400));

TEST_F(AdmissionTest, AKeyspaceWithoutCompetitorsNeverWaits) {
  add({.in_flight = 2000, .cost = Duration::microseconds(50)});
  run(2);
  EXPECT_EQ(node_.admission.account(0).usage().throttled, 0U);
  EXPECT_FALSE(node_.admission.may_regulate());
}

TEST_F(AdmissionTest, HeavyKeyspacesGetEqualSharesWhateverTheyOffer) {
  const Duration cost = Duration::microseconds(50);
  const ModelClient& modest = add({.database = 1, .in_flight = 100, .cost = cost});
  const ModelClient& greedy = add({.database = 2, .in_flight = 3000, .cost = cost});
  run(2);
  run(3);
  EXPECT_NEAR(count(modest) / (count(modest) + count(greedy)), 0.5, 0.15);
}

TEST_F(AdmissionTest, AHigherPriorityGetsMostOfTheCapacity) {
  node_.admission.configure(1, {.priority = model::Priority::high}, false);
  const Duration cost = Duration::microseconds(50);
  const ModelClient& high = add({.database = 1, .in_flight = 500, .cost = cost});
  const ModelClient& normal = add({.database = 2, .in_flight = 500, .cost = cost});
  run(2);
  run(3);
  EXPECT_GT(count(high), 2.5 * count(normal));
  EXPECT_GT(count(normal), count(high) / 10);
}

TEST_F(AdmissionTest, ClientsShareARateLimit) {
  node_.admission.configure(0, {.operations = 2000}, false);
  const ModelClient& first = add({.in_flight = 50});
  const ModelClient& second = add({.in_flight = 50});
  run(1);
  run(2);
  EXPECT_NEAR(count(first) + count(second), 4000, 100);
  EXPECT_NEAR(count(first), count(second), 400);
}

TEST_F(AdmissionTest, ABandwidthLimitCoversPipelinedLargeReplies) {
  node_.admission.configure(0, {.bandwidth = 1'000'000}, false);
  const ModelClient& reader = add({.in_flight = 200, .reply_bytes = 20'000});
  run(2);
  run(4);
  EXPECT_NEAR(count(reader), 200, 20);
}

TEST_F(AdmissionTest, RemovingALimitWakesTheClients) {
  node_.admission.configure(0, {.operations = 1}, false);
  const ModelClient& client = add({});
  run(2);
  EXPECT_LE(count(client), 4);
  node_.admission.configure(0, {}, false);
  run(1);
  EXPECT_GT(count(client), 900);
}

TEST_F(AdmissionTest, AConnectionAboveTheLimitIsRefusedUntilAnotherLeaves) {
  node_.admission.configure(0, {.connections = 1}, false);
  KeyspaceAccount& account = node_.admission.account(0);
  CountedIn first;
  CountedIn second;
  EXPECT_TRUE(account.join(first));
  EXPECT_FALSE(account.join(second));
  first.reset();
  EXPECT_TRUE(account.join(second));
}

TEST(TimeSlice, EndsAKeyspacesCommandsOfATurnWhileOthersCompete) {
  struct Silent final : Waiter {
    void on_turn() override {}
  };
  ModelNode node;
  Admission admission(node.executor, [&node] { return node.turn_began; });
  node.turn_began = node.executor.now();
  admission.account(1).on_request(1);
  admission.account(2).on_request(1);
  Silent heavy;
  Silent light;
  int admitted = 0;
  for (; admitted < 100 && admission.account(1).admits(heavy); ++admitted) {
    node.scheduler.run_until(node.scheduler.now() + Duration::microseconds(100));
  }
  EXPECT_EQ(admitted, 3);
  EXPECT_TRUE(admission.account(2).admits(light));
}

TEST(Usage, TheNumberOfErrorCodesIsBounded) {
  Usage usage;
  usage.count_error("two words");
  for (int i = 0; i < 1000; ++i) {
    usage.count_error("E" + std::to_string(i));
  }
  EXPECT_LE(usage.errors.size(), Usage::kErrorCodesMax + 1);
  EXPECT_FALSE(usage.errors.contains("two words"));
  EXPECT_EQ(usage.error_total(), 1001U);
}

}  // namespace
}  // namespace ostraka::gateway
