// What leaderless keyspaces need of their node, what they can be tuned by, and what they count.
//
// Threads: one reactor. Ownership: all of it outlives the service.
#pragma once

#include "base/budget.h"
#include "base/result.h"
#include "base/time.h"
#include "model/cluster_version.h"
#include "model/ids.h"
#include "model/membership.h"
#include "peer/transport.h"
#include "port/engine.h"
#include "port/executor.h"
#include "port/log_store.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <vector>

namespace ostraka::leaderless {

// Neither is ever given to a shard or a keyspace: the log and the rows of all leaderless keyspaces.
inline constexpr model::ShardId kJournalShard{0xffff'ffff'ffff'fff0U};
inline constexpr model::KeyspaceId kRowsKeyspace{0xfffe'ffffU};
// All that they have in the engine.
[[nodiscard]] port::FamilyRange stored_rows();

class Host {
 public:
  Host() = default;
  Host(const Host&) = delete;
  Host& operator=(const Host&) = delete;
  virtual ~Host() = default;
  // Of the cluster; empty while they are not known.
  [[nodiscard]] virtual const std::vector<model::Member>& members() const = 0;
  [[nodiscard]] virtual model::ClusterVersion cluster_version() const = 0;
  // For stamps and deadlines: the clock of the node, unless the node has found that wrong.
  [[nodiscard]] virtual base::WallTime wall() = 0;
  // Makes all that the engine has durable. Never calls back from within.
  virtual void checkpoint(std::move_only_function<void(base::Status)> on_done) = 0;
  // The disk has room beside its reserve.
  [[nodiscard]] virtual bool has_room() const = 0;
  // The engine is about to be replaced, by one with an earlier state.
  [[nodiscard]] virtual bool is_damaged() const = 0;
  // The memory for records that were used lately, which the shards' caches take from as well.
  [[nodiscard]] virtual base::Budget* record_budget() = 0;
};

struct Environment {
  port::Executor& executor;
  port::Engine& engine;
  port::LogStore& log;
  peer::Transport& transport;
  Host& host;
  model::NodeId self;
  std::uint64_t seed = 0;  // another one for each start
  model::ClusterId cluster = {};
};

struct Options {
  // Of records that were used lately, whatever the host's budget allows. Less: more writes have to
  // read the engine first.
  std::size_t cache_bytes = std::numeric_limits<std::size_t>::max();
  // Of the journal, which is in memory as well. More: fewer checkpoints, a longer restart.
  std::size_t checkpoint_bytes = 48U << 20;
  base::Duration checkpoint_age = base::Duration::seconds(60);
  // Between two comparisons with the same node. Longer: what a copy has missed stays so for longer.
  base::Duration repair_interval = base::Duration::seconds(2);
  // Of what repair reads and fetches, and again of what is handed off. Higher: copies are equal
  // sooner, and clients share more of disk and network with it.
  std::uint64_t repair_bytes_per_second = 16U << 20;
  // Longer than a request lasts, and a message on a connection that does not break.
  base::Duration grace = base::Duration::seconds(20);
  // Who wrote a key longer ago is not told apart from others any more, when they are many. Wall
  // clocks differ by less than half of it.
  base::Duration actor_age = base::Duration::seconds(3600);
};

// Since the start. Requests count at the node that coordinates them.
struct Counters {
  std::uint64_t reads = 0;
  std::uint64_t writes = 0;
  std::uint64_t sloppy_reads = 0;  // of these, answered by stand-ins
  std::uint64_t sloppy_writes = 0;
  std::uint64_t forwarded = 0;
  std::uint64_t without_quorum = 0;
  std::uint64_t read_repairs = 0;
  std::uint64_t overwritten = 0;  // values that lost to a last writer who had not seen them
  std::uint64_t folded = 0;       // times that actors were forgotten
  std::uint64_t repair_rounds = 0;
  std::uint64_t repair_bytes = 0;  // of questions and answers
  std::uint64_t repair_records = 0;
  std::uint64_t handed_off = 0;
  std::uint64_t collected = 0;  // tombstones
};

}  // namespace ostraka::leaderless
