// Runs the network contract on relayed streams: in the simulator, on threads, and on threads with
// TLS. The contract mostly writes from the dialling side, so the tests here add the accepted side.
#include "platform/relay/network.h"

#include "base/prng.h"
#include "platform/net/network.h"
#include "platform/net/reactor_group.h"
#include "platform/sim_ports/sim_reactor_group.h"
#include "platform/tls/network.h"
#include "platform/tls/test_ca.h"
#include "port/network_contract.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

namespace ostraka::relay {
namespace {

constexpr std::size_t kReactors = 3;

class SimulatedRelay final : public port::NetworkHarness {
 public:
  explicit SimulatedRelay(std::uint64_t seed)
      : fabric_(scheduler_, seed, {.window_bytes = 64U << 10}),
        group_(main_, plain_, kReactors, seed) {}
  port::Executor& executor() override { return main_; }
  port::Network& server() override { return *relay_; }
  port::Network& client() override { return remote_; }
  std::string listen_address() override { return "s:0"; }
  std::string dead_address() override { return "s:9"; }
  bool run_until(const std::function<bool()>& done, base::Duration limit) override {
    const base::Instant end = scheduler_.now() + limit;
    while (!done() && scheduler_.now() < end && scheduler_.step()) {
    }
    return done();
  }

 private:
  sim_ports::SimScheduler scheduler_;
  sim_ports::SimFabric fabric_;
  sim_ports::SimClock clock_;
  sim_ports::SimExecutor other_process_{scheduler_, clock_, 1};
  sim_ports::SimNetwork remote_{fabric_, other_process_, "c"};
  sim_ports::SimExecutor main_{scheduler_, clock_, 2};
  sim_ports::SimNetwork plain_{fabric_, main_, "s"};
  sim_ports::SimReactorGroup group_;
  std::unique_ptr<port::Network> relay_ = make_network(group_);
};

class ThreadedRelay final : public port::NetworkHarness {
 public:
  explicit ThreadedRelay(bool has_tls) {
    if (!has_tls) {
      static_cast<void>(group_.open_rings());  // the contract also holds without io_uring
      relay_ = make_network(group_);
      return;
    }
    credentials_ = tls::Credentials::load(tls::TestCa("ca").issue()).value();
    relay_ = make_network(group_, [this](port::Executor& executor, port::Network& plain) {
      return tls::make_network(executor, plain, credentials_,
                               {.verify_clients = tls::PeerVerification::required});
    });
  }
  port::Executor& executor() override { return main_; }
  port::Network& server() override { return *relay_; }
  port::Network& client() override { return *relay_; }
  std::string listen_address() override { return "127.0.0.1:0"; }
  std::string dead_address() override {
    // Use a port that this process has just closed.
    return plain_->listen("127.0.0.1:0", [](std::unique_ptr<port::Stream>) {}).value()->address();
  }
  bool run_until(const std::function<bool()>& done, base::Duration limit) override {
    return main_.run_until(done, limit);
  }

 private:
  tls::Credentials credentials_;
  net::Reactor main_;
  std::unique_ptr<port::Network> plain_ = net::make_network(main_);
  net::ReactorGroup group_{main_, *plain_, kReactors};
  std::unique_ptr<port::Network> relay_;
};

using Harness = std::unique_ptr<port::NetworkHarness>;
Harness simulated() { return std::make_unique<SimulatedRelay>(1); }
Harness threaded() { return std::make_unique<ThreadedRelay>(false); }
Harness threaded_with_tls() { return std::make_unique<ThreadedRelay>(true); }

// Echoes its input, but takes it in random parts and pauses at random.
class FitfulEcho final : public port::StreamHandler {
 public:
  FitfulEcho(port::Executor& executor, std::unique_ptr<port::Stream> stream, std::uint64_t seed)
      : executor_(executor),
        stream_(std::move(stream)),
        resume_(executor.make_timer([this] { stream_->resume_reading(); })),
        prng_(seed) {
    stream_->start(*this);
  }
  std::size_t on_bytes(base::ByteView bytes) override {
    most_presented = std::max(most_presented, bytes.size());
    const base::ByteView taken = bytes.substr(0, prng_.below(20'000));
    if (prng_.chance(1, 2)) {
      stream_->write(taken);
    } else {
      stream_->write(base::Buffer::copy(taken));
    }
    if (taken.size() < bytes.size() || prng_.chance(1, 4)) {
      stream_->pause_reading();
      if (prng_.chance(1, 3)) {
        stream_->resume_reading();
      } else {
        resume_->arm(executor_.now() + base::Duration::microseconds(prng_.between(0, 300)));
      }
    }
    return taken.size();
  }
  void on_closed(const base::Error& /*reason*/) override { stream_->close(); }

  std::size_t most_presented = 0;

 private:
  port::Executor& executor_;
  std::unique_ptr<port::Stream> stream_;
  std::unique_ptr<port::Timer> resume_;
  base::Prng prng_;
};

// Some clients abort while their input is in transit, so that later clients reuse their stream ids.
void check_echoes(port::NetworkHarness& harness, std::uint64_t seed) {
  struct Client {
    std::string sent;
    port::ContractCollector got;
    std::unique_ptr<port::Stream> stream;
    bool has_left = false;
  };
  constexpr base::Duration kLimit = base::Duration::seconds(60);
  base::Prng prng(seed);
  std::deque<FitfulEcho> servers;
  std::deque<Client> clients;
  const auto listener = harness.server().listen(harness.listen_address(), [&](auto stream) {
    servers.emplace_back(harness.executor(), std::move(stream), prng.next());
  });
  ASSERT_TRUE(listener.has_value());
  for (int i = 0; i < 12; ++i) {
    Client& client = clients.emplace_back();
    const std::size_t size = prng.below(i == 0 ? 2'000'000 : 100'000);
    while (client.sent.size() <= size) {
      client.sent += std::to_string(prng.next()) + std::string(prng.below(500), '.');
    }
    harness.client().connect((*listener)->address(), harness.executor().now() + kLimit,
                             [&client](auto stream) { client.stream = std::move(stream.value()); });
    ASSERT_TRUE(harness.run_until([&] { return client.stream != nullptr; }, kLimit));
    client.stream->start(client.got);
    client.stream->write(base::ByteView(client.sent));
    if (prng.chance(1, 3)) {
      ASSERT_TRUE(harness.run_until([&] { return !client.got.received.empty(); }, kLimit));
      client.stream->abort();
      client.has_left = true;
    }
  }
  for (const Client& client : clients) {
    const std::string& got = client.got.received;
    ASSERT_TRUE(harness.run_until(
        [&] { return client.has_left || got.size() >= client.sent.size(); }, kLimit));
    EXPECT_TRUE(client.sent.starts_with(got));
  }
  for (const FitfulEcho& server : servers) {
    EXPECT_LE(server.most_presented, 200U << 10) << "the window and one read";
  }
}

TEST(SimulatedRelayTest, EchoesSurviveAnyInterleaving) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    SCOPED_TRACE(seed);
    SimulatedRelay harness(seed);
    check_echoes(harness, seed);
  }
}

// The simulated network has no half-close.
class RelayedSockets : public port::NetworkContract {};

TEST_P(RelayedSockets, TheEndOfInputFollowsTheInputThatAPausedHandlerHasNotSeen) {
  connect_pair();
  accepted->pause_reading();
  dialled->write("last words");
  dialled->close();
  settle(base::Duration::milliseconds(20));
  EXPECT_EQ(at_server.closed, 0);
  accepted->resume_reading();
  ASSERT_TRUE(run_until([&] { return at_server.closed == 1; }));
  EXPECT_EQ(at_server.received, "last words");
  EXPECT_TRUE(accepted->is_half_closed());
}

TEST_P(RelayedSockets, APausedHandlerLearnsThatAHalfClosedPeerIsGone) {
  connect_pair();
  accepted->pause_reading();
  dialled->close();
  // The peer's kernel answers output with a reset.
  std::unique_ptr<port::Timer> again;
  again = harness->executor().make_timer([&] {
    accepted->write("anybody?");
    again->arm(harness->executor().now() + base::Duration::milliseconds(2));
  });
  again->arm(harness->executor().now() + base::Duration::milliseconds(10));
  ASSERT_TRUE(run_until([&] { return at_server.closed == 1; }));
  EXPECT_EQ(accepted->pending_bytes(), 0U);
}

TEST_P(RelayedSockets, EchoesSurviveRealThreads) { check_echoes(*harness, 1); }

TEST_P(RelayedSockets, TheStreamDescribesItsPeer) {
  connect_pair();
  EXPECT_TRUE(accepted->peer_address().starts_with("127.0.0.1:"));
  const bool has_tls = GetParam() == &threaded_with_tls;
  EXPECT_EQ(accepted->certified_names() != nullptr, has_tls);
  EXPECT_EQ(accepted->certified_common_name(), has_tls ? "node" : "");
}

INSTANTIATE_TEST_SUITE_P(Threads, RelayedSockets, ::testing::Values(&threaded, &threaded_with_tls));

}  // namespace
}  // namespace ostraka::relay

namespace ostraka::port {

TEST_P(NetworkContract, OutputForASlowReaderIsPendingAndDrainsLater) {
  connect_pair();
  dialled->pause_reading();
  const std::string much(16U << 20, 'x');
  accepted->write(base::Buffer::copy(much));
  EXPECT_EQ(accepted->pending_bytes(), much.size());
  ASSERT_TRUE(run_until([&] { return accepted->pending_bytes() < much.size(); }));
  EXPECT_EQ(at_server.drained, 0);
  dialled->resume_reading();
  ASSERT_TRUE(run_until([&] { return at_server.drained == 1; }));
  EXPECT_EQ(accepted->pending_bytes(), 0U);
  ASSERT_TRUE(run_until([&] { return at_client.received.size() == much.size(); }));
}

// Otherwise a gateway would drop an idle subscriber that has just been sent a message.
TEST_P(NetworkContract, OutputAfterASilenceDoesNotLookStalled) {
  connect_pair();
  settle(base::Duration::milliseconds(1));
  const base::Instant before = harness->executor().now();
  accepted->write("news");
  EXPECT_GE(accepted->partly_taken_at(), before);
  EXPECT_TRUE(run_until([&] { return accepted->pending_bytes() == 0; }));
}

TEST_P(NetworkContract, ClosingAnAcceptedStreamSendsWhatIsQueued) {
  connect_pair();
  const std::string much(4U << 20, 'y');
  accepted->write(base::ByteView(much));
  accepted.reset();
  ASSERT_TRUE(run_until([&] { return at_client.closed == 1; }));
  EXPECT_EQ(at_client.received.size(), much.size());
}

TEST_P(NetworkContract, APausedHandlerLearnsOfAReset) {
  connect_pair();
  accepted->pause_reading();
  dialled->abort();
  ASSERT_TRUE(run_until([&] { return at_server.closed == 1; }));
  EXPECT_FALSE(accepted->is_half_closed());
}

TEST_P(NetworkContract, ARequestMayBeFarLargerThanTheWindow) {
  connect_pair();
  const std::string much(5U << 20, 'z');
  struct Patient final : StreamHandler {
    std::size_t on_bytes(base::ByteView bytes) override {
      seen = bytes.size();
      return 0;
    }
    void on_closed(const base::Error& /*reason*/) override {}
    std::size_t seen = 0;
  } patient;
  std::unique_ptr<Stream> served;
  std::unique_ptr<Stream> sender;
  const auto other = harness->server().listen(harness->listen_address(), [&](auto stream) {
    served = std::move(stream);
    served->start(patient);
  });
  harness->client().connect(other.value()->address(), soon(), [&](auto stream) {
    sender = std::move(stream.value());
    sender->start(at_client);
    sender->write(base::ByteView(much));
  });
  EXPECT_TRUE(run_until([&] { return patient.seen == much.size(); }));
}

TEST_P(NetworkContract, AClientThatLeavesBeforeTheStartIsReported) {
  const auto opened = harness->server().listen(harness->listen_address(),
                                               [&](auto stream) { accepted = std::move(stream); });
  harness->client().connect(opened.value()->address(), soon(),
                            [&](auto stream) { dialled = std::move(stream.value()); });
  ASSERT_TRUE(run_until([&] { return accepted != nullptr && dialled != nullptr; }));
  dialled.reset();
  settle(base::Duration::milliseconds(10));
  accepted->start(at_server);
  EXPECT_TRUE(run_until([&] { return at_server.closed == 1; }));
}

INSTANTIATE_TEST_SUITE_P(Relayed, NetworkContract, ::testing::Values(&relay::simulated));
INSTANTIATE_TEST_SUITE_P(RelayedOnThreads, NetworkContract, ::testing::Values(&relay::threaded));
INSTANTIATE_TEST_SUITE_P(RelayedTls, NetworkContract, ::testing::Values(&relay::threaded_with_tls));

}  // namespace ostraka::port
