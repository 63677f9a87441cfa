// Runs the network contract tests on real sockets, with and without io_uring.
#include "platform/net/network.h"
#include "platform/net/reactor.h"
#include "port/network_contract.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::net {
namespace {

class RealHarness final : public port::NetworkHarness {
 public:
  explicit RealHarness(bool ring) {
    if (ring) {  // the contract also holds if io_uring is forbidden
      static_cast<void>(reactor_.open_ring());
    }
  }
  port::Executor& executor() override { return reactor_; }
  port::Network& server() override { return *network_; }
  port::Network& client() override { return *network_; }
  std::string listen_address() override { return "127.0.0.1:0"; }
  std::string dead_address() override {
    // Use a port that this process has just closed.
    auto listener = network_->listen("127.0.0.1:0", [](std::unique_ptr<port::Stream>) {});
    return (*listener)->address();
  }
  bool run_until(const std::function<bool()>& done, base::Duration limit) override {
    return reactor_.run_until(done, limit);
  }

 private:
  Reactor reactor_;
  std::unique_ptr<port::Network> network_ = make_network(reactor_);
};

std::unique_ptr<port::NetworkHarness> with_ring() { return std::make_unique<RealHarness>(true); }
std::unique_ptr<port::NetworkHarness> without_ring() {
  return std::make_unique<RealHarness>(false);
}

}  // namespace
}  // namespace ostraka::net

namespace ostraka::port {

// There are more streams than a reactor handles in one batch, and all are readable when the first
// handler runs.
TEST_P(NetworkContract, AHandlerMayCloseAndPauseOthersThatHaveBytes) {
  constexpr std::size_t kStreams = 300;
  struct End {
    std::unique_ptr<Stream> stream;
    ContractCollector got;
  };
  std::vector<std::unique_ptr<End>> servers;
  std::vector<std::unique_ptr<End>> clients;
  const auto add = [](std::vector<std::unique_ptr<End>>& ends, std::unique_ptr<Stream> stream) {
    ends.push_back(std::make_unique<End>());
    ends.back()->stream = std::move(stream);
    ends.back()->stream->start(ends.back()->got);
  };
  auto opened = harness->server().listen(harness->listen_address(),
                                         [&](auto stream) { add(servers, std::move(stream)); });
  ASSERT_TRUE(opened.has_value()) << opened.error().to_string();
  for (std::size_t i = 0; i < kStreams; ++i) {
    harness->client().connect((*opened)->address(), soon(),
                              [&](auto stream) { add(clients, std::move(*stream)); });
  }
  ASSERT_TRUE(run_until([&] { return servers.size() + clients.size() == 2 * kStreams; }));
  std::size_t first = kStreams;
  for (std::size_t self = 0; self < kStreams; ++self) {
    servers[self]->got.on_data = [&, self] {
      for (std::size_t i = 0; i < kStreams && first == kStreams; ++i) {
        if (i != self && i % 2 == 0) {
          servers[i]->stream.reset();
        } else if (i != self) {
          servers[i]->stream->pause_reading();
        }
      }
      first = std::min(first, self);
      servers[self]->stream->write("answer");
    };
  }
  for (const auto& client : clients) {
    client->stream->write("question");
  }
  const auto count = [&](const auto& is_so) { return std::ranges::count_if(clients, is_so); };
  ASSERT_TRUE(run_until([&] {
    return count([](const auto& client) { return client->got.closed == 1; }) >=
           static_cast<std::ptrdiff_t>(kStreams / 2 - 1);
  }));
  for (std::size_t i = 0; i < kStreams; ++i) {
    EXPECT_EQ(servers[i]->got.received, i == first ? "question" : "") << i;
    if (servers[i]->stream != nullptr) {
      servers[i]->stream->resume_reading();
    }
  }
  const auto open =
      std::ranges::count_if(servers, [](const auto& server) { return server->stream != nullptr; });
  ASSERT_TRUE(run_until([&] {
    return count([](const auto& client) { return client->got.received == "answer"; }) == open;
  }));
}

INSTANTIATE_TEST_SUITE_P(Ring, NetworkContract, ::testing::Values(&net::with_ring));
INSTANTIATE_TEST_SUITE_P(Real, NetworkContract, ::testing::Values(&net::without_ring));
}  // namespace ostraka::port
