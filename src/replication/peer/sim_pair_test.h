// Test fixture: the transports of two nodes on the simulated network.
#pragma once

#include "platform/sim_ports/sim_executor.h"
#include "platform/sim_ports/sim_network.h"
#include "platform/sim_ports/sim_scheduler.h"
#include "replication/peer/tapped_network_test.h"
#include "replication/peer/transport.h"

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::peer {

using base::Duration;
using model::NodeId;

inline constexpr char kSecret[] = "squeamish ossifrage";

struct Recorder final : TransportHandler {
  void on_protocol_message(ReceivedMessage& received) override {
    contexts.push_back(received.message.context);
    for (const base::Buffer& payload : received.payloads) {
      payload_bytes += payload.size();
    }
  }
  void on_frame(NodeId, FrameType, model::ShardId, base::ByteView body) override {
    frames.push_back(std::string(body));
  }
  void on_connected(NodeId peer) override { log += "+" + std::to_string(peer.value()); }
  void on_disconnected(NodeId peer, bool refused) override {
    log += (refused ? "x" : "-") + std::to_string(peer.value());
  }
  [[nodiscard]] bool nothing() const { return contexts.empty() && frames.empty(); }
  std::vector<std::uint64_t> contexts;
  std::vector<std::string> frames;
  std::size_t payload_bytes = 0;
  std::string log;
};

// One run of a process on a simulated machine.
struct Process {
  Process(sim_ports::SimScheduler& scheduler, sim_ports::SimFabric& fabric,
          sim_ports::SimClock& clock, const std::string& host, std::uint64_t seed)
      : executor(std::make_unique<sim_ports::SimExecutor>(scheduler, clock, seed)),
        network(std::make_unique<sim_ports::SimNetwork>(fabric, *executor, host)) {}
  ~Process() {
    transport.reset();
    network.reset();
    executor.reset();
  }
  std::unique_ptr<sim_ports::SimExecutor> executor;
  std::unique_ptr<sim_ports::SimNetwork> network;
  TappedNetwork tapped{*executor, *network};
  Recorder seen;
  std::unique_ptr<Transport> transport;
};

inline protocol::Message message(std::uint32_t from, std::uint32_t to, std::uint64_t context) {
  protocol::Message m;
  m.from = NodeId(from);
  m.to = NodeId(to);
  m.context = context;
  return m;
}

class TransportSimTest : public ::testing::Test {
 protected:
  static std::string host(std::uint32_t id) { return "n" + std::to_string(id); }
  std::unique_ptr<Process> start(std::uint32_t id, const std::string& port = ":1") {
    auto process = std::make_unique<Process>(scheduler, fabric, clock, host(id), ++seeds);
    TransportOptions options;
    options.cluster = model::ClusterId(77);
    options.self = NodeId(id);
    options.incarnation = model::Incarnation(std::uint64_t{id} * 100);
    options.version_known = version_known;
    options.peer_secret = kSecret;
    options.frame_bytes_max = 4U << 20;
    options.log = [this](std::string_view line) { lines += std::string(line) + "\n"; };
    process->tapped.handshake = handshake;
    process->transport = make_transport(*process->executor, process->tapped, options, ++seeds);
    EXPECT_TRUE(process->transport->start(host(id) + port, process->seen).has_value());
    process->transport->set_members(members);
    return process;
  }
  void run_for(Duration span) { scheduler.run_until(scheduler.now() + span); }
  bool run_until(const std::function<bool()>& done, Duration limit = Duration::seconds(60)) {
    const base::Instant end = scheduler.now() + limit;
    bool is_done = done();
    while (!is_done && scheduler.now() < end && scheduler.step()) {
      is_done = done();
    }
    return is_done;
  }
  void connect_pair() {
    a = start(1);
    b = start(2);
    ASSERT_TRUE(run_until([&] { return a->seen.log == "+2" && b->seen.log == "+1"; }));
  }
  void SetUp() override {
    for (std::uint32_t id = 1; id <= 2; ++id) {
      members.push_back(
          {NodeId(id), model::Incarnation(std::uint64_t{id} * 100), host(id), host(id) + ":1"});
    }
  }

  sim_ports::SimScheduler scheduler;
  sim_ports::SimFabric fabric{scheduler, 11};
  sim_ports::SimClock clock;
  std::uint64_t seeds = 0;
  Duration handshake;
  model::ClusterVersion version_known = model::kClusterVersionNewest;
  std::vector<model::Member> members;
  std::string lines;
  std::unique_ptr<Process> a;
  std::unique_ptr<Process> b;
};

}  // namespace ostraka::peer
