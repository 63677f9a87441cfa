// Tests of connection sharing, through two transports on the simulated network.
#include "replication/peer/internal/sharing.h"

#include "base/prng.h"
#include "replication/peer/sim_pair_test.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <string>
#include <vector>

namespace ostraka::peer {
namespace {

class SharingTest : public TransportSimTest {
 protected:
  bool send(const Process& from, Channel channel, const std::string& body) {
    return from.transport->send_frame(NodeId(&from == a.get() ? 2 : 1), channel,
                                      FrameType::forward_request, model::ShardId(1), body);
  }
  static bool has_sent(const std::vector<TappedStream*>& streams, const std::string& text) {
    return std::ranges::any_of(streams,
                               [&](const auto* stream) { return stream->written.contains(text); });
  }
  // The stream that carries both channels of `from`, or null.
  TappedStream* shared_by(const Process& from) {
    const std::string name = std::to_string(++probes);
    EXPECT_TRUE(send(from, Channel::control, name + " control"));
    EXPECT_TRUE(send(from, Channel::bulk, name + " bulk"));
    for (TappedStream* stream : from.tapped.streams()) {
      if (has_sent({stream}, name + " control") && has_sent({stream}, name + " bulk")) {
        return stream;
      }
    }
    return nullptr;
  }
  // Node 1 sends on a connection that it has dialled, and node 2 on one that it has accepted.
  void expect_sharing() {
    run_for(Duration::seconds(2));
    EXPECT_EQ(std::ranges::count(a->tapped.dialled, shared_by(*a)), 1);
    EXPECT_EQ(std::ranges::count(b->tapped.accepted, shared_by(*b)), 1);
    run_for(Duration::milliseconds(100));
    EXPECT_EQ(a->tapped.streams().size(), 4U);
    EXPECT_EQ(b->tapped.streams().size(), 4U);
    a->seen.frames.clear();
    b->seen.frames.clear();
  }
  void share() {
    connect_pair();
    expect_sharing();
  }

  int probes = 1000;
};

TEST_F(SharingTest, ASteadyLoadOfSmallFramesStaysOnOneConnection) {
  share();
  const std::string body(1000, 's');
  for (int i = 0; i < 200; ++i) {
    ASSERT_TRUE(send(*a, Channel::bulk, body) && send(*b, Channel::bulk, body));
    run_for(Duration::milliseconds(1));
  }
  for (const Process* node : {a.get(), b.get()}) {
    EXPECT_EQ(node->seen.frames.size(), 200U);
    EXPECT_GT(node->transport->status()[0].sent_bytes, 200'000U);
    EXPECT_EQ(std::ranges::count_if(node->tapped.streams(),
                                    [&](auto* stream) { return has_sent({stream}, body); }),
              1);
  }
}

TEST_F(SharingTest, AnOlderReleaseGetsEachChannelOnItsOwnConnection) {
  a = start(1);
  version_known = model::ClusterVersion(5);
  b = start(2);
  run_for(Duration::seconds(3));
  EXPECT_EQ(shared_by(*a), nullptr);
  EXPECT_EQ(shared_by(*b), nullptr);
  EXPECT_FALSE(has_sent(b->tapped.accepted, " control"));
}

TEST_F(SharingTest, ALongLinkIsNotShared) {
  fabric.set_latency("n1", "n2", Duration::milliseconds(40));
  connect_pair();
  run_for(Duration::seconds(3));
  EXPECT_EQ(shared_by(*a), nullptr);
  EXPECT_EQ(shared_by(*b), nullptr);
}

// The network takes all of the backlog at once, as a kernel with large buffers does.
TEST_F(SharingTest, NeitherChannelWaitsForABacklogOfTheOtherOnASlowLink) {
  share();
  fabric.options().bytes_per_ms = 1000;
  fabric.options().window_bytes = 8U << 20;
  for (const auto& [from, to] : {std::pair(a.get(), b.get()), std::pair(b.get(), a.get())}) {
    for (const auto& [busy, other] :
         {std::pair(Channel::bulk, Channel::control), std::pair(Channel::control, Channel::bulk)}) {
      for (int i = 0; i < 100; ++i) {
        ASSERT_TRUE(send(*from, busy, std::string(3000, 'b')));
        run_for(Duration::microseconds(100));
      }
      ASSERT_TRUE(send(*from, other, "urgent"));
      run_for(Duration::milliseconds(internal::kSharedBytesMax / 1000));
      EXPECT_EQ(std::ranges::count(to->seen.frames, "urgent"), 1);
      EXPECT_LT(to->seen.frames.size(), 50U) << "the backlog remains";
      expect_sharing();
    }
  }
}

TEST_F(SharingTest, ASharedConnectionOfALargeClusterIdlesAndStaysOpen) {
  for (std::uint32_t id = 3; id <= 100; ++id) {
    members.push_back({NodeId(id), model::Incarnation(id), host(id), host(id) + ":1"});
  }
  connect_pair();
  a->transport->set_cluster_version(model::kClusterVersionNewest);
  b->transport->set_cluster_version(model::kClusterVersionNewest);
  run_for(Duration::seconds(6));  // sharing begins after a long silence
  expect_sharing();
  const std::uint64_t before = b->transport->status()[0].sent_bytes;
  run_for(Duration::seconds(20));
  constexpr std::uint64_t kPingBytes = codec::kPeerFrameHeaderBytes + 8;
  EXPECT_LT(b->transport->status()[0].sent_bytes - before, 20 * kPingBytes);
  EXPECT_EQ(a->seen.log + b->seen.log, "+2+1");
}

TEST_F(SharingTest, TheLossOfAnyConnectionIsReportedOnceToEachNode) {
  share();
  for (std::size_t i = 0; i < 8; ++i) {
    a->seen.log.clear();
    b->seen.log.clear();
    (i < 4 ? a : b)->tapped.streams().at(i % 4)->reset();
    expect_sharing();
    EXPECT_EQ(a->seen.log + b->seen.log, "-2+2-1+1") << i;
  }
  EXPECT_EQ(lines, "");
}

TEST_F(SharingTest, TheLastFramesOfAStoppingPeerArrive) {
  share();
  fabric.options().bytes_per_ms = 1000;  // the idle connections close first
  ASSERT_TRUE(send(*b, Channel::bulk, std::string(10'000, 'l')));
  ASSERT_TRUE(send(*b, Channel::control, "last"));
  b->transport->stop();
  run_for(Duration::milliseconds(100));
  EXPECT_EQ(a->seen.frames.size(), 2U);
  EXPECT_EQ(a->seen.log, "+2x2");
  EXPECT_TRUE(a->tapped.streams().empty());
}

TEST_F(SharingTest, ARemovedMemberIsNotHeardOnTheSharedConnection) {
  share();
  ASSERT_TRUE(send(*b, Channel::control, "late"));
  a->transport->set_members({members.data(), 1});
  EXPECT_TRUE(a->tapped.streams().empty());
  run_for(Duration::milliseconds(100));
  EXPECT_TRUE(a->seen.frames.empty());
}

TEST_F(SharingTest, OneWayPartitionsAndPowerLossAreDetected) {
  share();
  for (const std::uint32_t id : {1U, 2U}) {
    a->seen.log.clear();
    b->seen.log.clear();
    fabric.partition_one_way(host(id), host(3 - id));
    for (int i = 0; i < 80; ++i) {
      send(*a, Channel::bulk, "busy");
      send(*b, Channel::bulk, "busy");
      run_for(Duration::milliseconds(100));
    }
    EXPECT_EQ(a->seen.log + b->seen.log, "-2-1");
    fabric.heal_all();
    run_for(Duration::seconds(1));
    expect_sharing();
    std::unique_ptr<Process>& lost = id == 1 ? a : b;
    Recorder& other = (id == 1 ? b : a)->seen;
    other.log.clear();
    lost->network->vanish();
    lost.reset();
    lost = start(id);
    expect_sharing();
    EXPECT_EQ(other.log, id == 1 ? "-1+1" : "-2+2");
  }
}

// A frame may be missing only if its sender was told of a lost connection before the next frame
// that arrives.
TEST_F(SharingTest, ChannelsKeepTheirOrderWhileTheyMoveAndConnectionsBreak) {
  share();
  fabric.options().late_one_in = 20;
  fabric.options().late_max = Duration::milliseconds(5);
  base::Prng prng(7);
  const std::array nodes = {a.get(), b.get()};
  // By sender and channel: the length of the sender's log at each frame.
  std::array<std::array<std::vector<std::size_t>, 2>, 2> sent;
  for (int round = 0; round < 3000; ++round) {
    const std::size_t from = prng.below(2);
    const std::size_t channel = prng.below(2);
    std::string body = std::to_string(sent[from][channel].size() * 2 + channel);
    body.resize(prng.chance(1, 12) ? internal::kSharedBytesMax : 10, ' ');
    if (send(*nodes[from], static_cast<Channel>(channel), body)) {
      sent[from][channel].push_back(nodes[from]->seen.log.size());
    }
    if (const auto open = nodes[from]->tapped.streams(); !open.empty() && prng.chance(1, 100)) {
      open[prng.below(open.size())]->reset();
    }
    run_for(Duration::microseconds(prng.between(0, 1500)));
  }
  run_for(Duration::seconds(1));
  for (std::size_t from = 0; from < 2; ++from) {
    std::array<std::size_t, 2> next = {};
    for (const std::string& body : nodes[1 - from]->seen.frames) {
      const std::size_t channel = std::stoul(body) % 2;
      const std::size_t number = std::stoul(body) / 2;
      ASSERT_GE(number, next[channel]);
      if (number > next[channel]) {
        ASSERT_GT(sent[from][channel][number], sent[from][channel][number - 1]) << "a silent gap";
      }
      next[channel] = number + 1;
    }
    EXPECT_GT(nodes[1 - from]->seen.frames.size(), 500U);
  }
  EXPECT_EQ(lines, "");
  expect_sharing();
}

}  // namespace
}  // namespace ostraka::peer
