// Fixture for the ordering property test: three nodes with a ClusterRouter each, over shards whose
// keys move while maps, leaders and connections change.
//
// A shard is only modelled: a log whose tail may be lost with the leader, sessions with stored
// replies, and a key range. The values are stored outside the shards, so moving a range also moves
// its data.
#pragma once

#include "base/prng.h"
#include "routing/router/cluster_world_test.h"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace ostraka::router::testing {

class MovingWorld;

// The true state of a shard.
struct TrueShard {
  struct Session {
    std::uint64_t next = 1;
    std::map<std::uint64_t, std::string> replies;
  };
  struct Entry {
    std::uint64_t session = 0;
    std::uint64_t serial = 0;  // 0: a registration
    std::string command;
  };
  model::ShardId id;
  std::string lower;
  std::string upper;  // the shard is empty unless this is above `lower`
  std::uint32_t leader = 0;
  std::set<std::uint32_t> replicas;  // nodes
  std::deque<Entry> log;             // not applied
  std::map<std::uint64_t, Session> sessions;
  // The last serial that this leader proposed, by session.
  std::map<std::uint64_t, std::uint64_t> proposed;

  [[nodiscard]] bool holds(std::string_view key) const { return key >= lower && key < upper; }
};

// A node's view of a shard.
class SeenShard final : public Shard {
 public:
  [[nodiscard]] bool leads() const override { return truth->leader == node; }
  [[nodiscard]] model::NodeId leader() const override {
    return model::NodeId(truth->replicas.contains(node) ? truth->leader : heard);
  }
  [[nodiscard]] base::Status submit_commands(model::SessionId session, model::Serial first_serial,
                                             model::Serial acknowledged,
                                             std::span<const base::ByteView> commands) override;
  [[nodiscard]] base::Status register_session(model::SessionId session) override;
  void read(replica::Read& read) override;
  void cancel_read(replica::Read& read) override { std::erase(reads, &read); }
  [[nodiscard]] base::WallTime log_time_now() const override { return {}; }

  MovingWorld* world = nullptr;
  TrueShard* truth = nullptr;
  std::uint32_t node = 0;
  std::uint32_t heard = 0;  // the known leader, without a local replica
  std::vector<replica::Read*> reads;
};

class SeenShards final : public ShardAccess {
 public:
  Shard& at(model::ShardId shard) override { return seen.at(shard); }
  std::map<model::ShardId, SeenShard> seen;
};

// Frames arrive in order per channel, or are lost when the connection breaks.
class WorldTransport final : public SilentTransport {
 public:
  bool send_frame(model::NodeId to, peer::Channel channel, peer::FrameType type,
                  model::ShardId shard, base::ByteView body) override;
  MovingWorld* world = nullptr;
  std::uint32_t node = 0;
};

class MovingWorld {
 public:
  static constexpr std::uint32_t kNodes = 3;
  static constexpr std::string_view kEnd = "~";  // sorts after every key

  explicit MovingWorld(std::uint64_t seed);

  // One random event: keys move, a leader fails, or a connection breaks.
  void disturb();
  void run(Duration duration) { scheduler.run_until(scheduler.now() + duration); }
  ClusterRouter& router(std::uint32_t node) { return *routers_[node - 1]; }

  sim_ports::SimScheduler scheduler;
  sim_ports::SimClock clock;
  sim_ports::SimExecutor executor{scheduler, clock, 1};
  base::Prng prng;
  std::map<std::string, std::string, std::less<>> values;

 private:
  friend class SeenShard;
  friend class WorldTransport;
  struct Link {
    bool up = true;
    std::uint64_t life = 0;
  };

  Link& link(std::uint32_t a, std::uint32_t b) { return links_[std::minmax(a, b)]; }
  // Runs the closure after a random delay of up to `most`.
  void later(Duration most, port::Closure closure);
  TrueShard& add_shard();
  void move_boundary();
  void replace_shard();
  void hear_maps();
  void elect(TrueShard& shard);
  void partition_link();
  void append(TrueShard& shard, TrueShard::Entry entry);
  void apply_next(TrueShard& shard);
  void tell(const TrueShard& shard, const TrueShard::Entry& entry,
            const base::Result<base::ByteView>& results);
  std::string execute(const TrueShard& shard, base::ByteView command);

  std::map<model::ShardId, TrueShard> shards_;
  std::vector<ShardBoundary> boundaries_;  // of the newest map
  bool moving_ = false;
  std::vector<std::unique_ptr<SeenShards>> seen_;
  std::vector<std::unique_ptr<WorldTransport>> transports_;
  std::map<std::pair<std::uint32_t, std::uint32_t>, Link> links_;
  std::map<std::tuple<std::uint32_t, std::uint32_t, peer::Channel>, base::Instant> arrived_;
  std::vector<std::unique_ptr<ClusterRouter>> routers_;
};

}  // namespace ostraka::router::testing
