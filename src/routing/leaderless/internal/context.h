// State shared by the parts of the leaderless service.
//
// Threads: one reactor.
#pragma once

#include "base/prng.h"
#include "base/time.h"
#include "routing/leaderless/environment.h"
#include "routing/leaderless/internal/outbox.h"
#include "routing/leaderless/membership/layout.h"
#include "routing/leaderless/membership/liveness.h"
#include "routing/leaderless/membership/member_clocks.h"
#include "routing/leaderless/membership/owners.h"
#include "routing/leaderless/membership/report.h"
#include "routing/leaderless/messages.h"
#include "routing/leaderless/record.h"
#include "routing/leaderless/repair/stable_period.h"
#include "routing/leaderless/storage/local_store.h"

#include <cstdint>
#include <map>
#include <optional>
#include <utility>

namespace ostraka::leaderless {

// The state of a keyspace in one epoch. Only the writer and the clocks survive an epoch change.
struct Keyspace {
  explicit Keyspace(Definition given) : definition(std::move(given)), owners(definition.layout) {}

  [[nodiscard]] model::KeyspaceId id() const { return definition.id; }
  [[nodiscard]] std::uint64_t epoch() const { return definition.layout.epoch; }

  Definition definition;
  Owners owners;
  Ticket defined = 0;      // follows all changes accepted in earlier epochs
  bool is_listed = false;  // is in this node's directory
  struct Writer {
    HlcTimestamp last = 0;
    std::map<std::uint32_t, Actor> actors;  // for partitions that have handed off records
  } writer;
  MemberClocks clocks;
  std::map<model::NodeId, Report> reports;  // includes this node's report
  // For each node, the start time of the last completed anti-entropy round.
  std::map<model::NodeId, base::Instant> compared_at;
  // Since when this node has been running without hints, and the stability reports of all members,
  // including this node.
  base::Instant stable_since = base::Instant::never();
  std::map<model::NodeId, PeerStability> peer_stability;
  base::Instant known_since;
  Ticket taken = 0;  // follows all records fetched by those anti-entropy rounds
};

// The low bits of a request identifier name the component that waits for the reply.
enum class Requester : std::uint8_t {
  coordinator,
  repair,
  hand_off,
  tombstone_collector,
  backup_scanner
};
inline constexpr unsigned kRequesterBits = 3;

struct Context {
  Context(const Environment& environment_given, const Options& options_given,
          LocalStore::Signals signals);

  [[nodiscard]] base::Instant now() const { return environment.executor.now(); }
  [[nodiscard]] std::int64_t wall_ms() const { return environment.host.wall().as_milliseconds(); }
  [[nodiscard]] model::NodeId self() const { return environment.self; }
  // Null if not found.
  [[nodiscard]] Keyspace* find(model::KeyspaceId id);
  // The keyspace after `id`, wrapping around; null if there are no keyspaces.
  [[nodiscard]] Keyspace* behind(model::KeyspaceId id);
  // The counter starts at a random value, because replies from before a restart may still arrive.
  [[nodiscard]] std::uint64_t next_id(Requester asker) {
    return (++requests << kRequesterBits) | static_cast<std::uint64_t>(asker);
  }
  void send(model::NodeId to, const Keyspace& keyspace, Message message);
  void answer(model::NodeId to, Ticket ticket, const Message& message);
  void refuse(model::NodeId to, std::uint64_t id, const base::Error& error);

  [[nodiscard]] Actor new_actor();
  // The dot for the next write to a record of this partition.
  [[nodiscard]] Dot next_dot(const Keyspace& keyspace, std::uint32_t partition,
                             const Record& record) const;
  // The latest known time at which every member had been running without hints for a whole grace
  // period. All earlier writes are then stored on their owners and nowhere else.
  [[nodiscard]] std::optional<base::Instant> stable_until(const Keyspace& keyspace) const;
  // Whether that time is recent enough to cover all writes older than Options::actor_age, and all
  // members are live.
  [[nodiscard]] bool is_stable(const Keyspace& keyspace) const;
  // How long background work pauses after transferring this many bytes.
  [[nodiscard]] base::Duration throttle_delay(std::size_t bytes) const;

  Environment environment;
  Options options;
  base::Prng prng;
  Counters counters;
  Liveness liveness;
  Outbox outbox;
  LocalStore local_store;
  std::map<model::KeyspaceId, Keyspace> keyspaces;
  Actor actor;  // of this process, unless Keyspace::Writer::actors overrides it
  std::uint64_t requests = 0;
  base::Instant started_at;
};

// Background work restarts if it gets no reply within this time.
inline constexpr base::Duration kBackgroundTimeout = base::Duration::seconds(5);

// The error in a `refused` message.
[[nodiscard]] base::Error error_in(const Message& refusal);

}  // namespace ostraka::leaderless
