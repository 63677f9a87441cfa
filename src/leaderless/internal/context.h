// What the parts of the service share.
//
// Threads: one reactor.
#pragma once

#include "base/prng.h"
#include "base/time.h"
#include "leaderless/environment.h"
#include "leaderless/internal/outbox.h"
#include "leaderless/membership/layout.h"
#include "leaderless/membership/liveness.h"
#include "leaderless/membership/member_clocks.h"
#include "leaderless/membership/owners.h"
#include "leaderless/membership/report.h"
#include "leaderless/messages.h"
#include "leaderless/record.h"
#include "leaderless/repair/stable_period.h"
#include "leaderless/storage/local_store.h"

#include <cstdint>
#include <map>
#include <optional>
#include <utility>

namespace ostraka::leaderless {

// Of one epoch, but for the writer and the clocks.
struct Keyspace {
  explicit Keyspace(Definition given) : definition(std::move(given)), owners(definition.layout) {}

  [[nodiscard]] model::KeyspaceId id() const { return definition.id; }
  [[nodiscard]] std::uint64_t epoch() const { return definition.layout.epoch; }

  Definition definition;
  Owners owners;
  Ticket defined = 0;      // behind all that was accepted in earlier epochs
  bool is_listed = false;  // in this node's directory
  struct Writer {
    HlcTimestamp last = 0;
    std::map<std::uint32_t, Actor> actors;  // of partitions that have given records away
  } writer;
  MemberClocks clocks;
  std::map<model::NodeId, Report> reports;  // this node's own, too
  // When the last comparison with a node began that has ended.
  std::map<model::NodeId, base::Instant> compared_at;
  // This node has been running without a stray since then; what the members, and it, have
  // testified.
  base::Instant stable_since = base::Instant::never();
  std::map<model::NodeId, PeerStability> peer_stability;
  base::Instant known_since;
  Ticket taken = 0;  // behind all that these have brought
};

// The low bits of a request's identifier say who waits for its answer.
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
  // Null when there is none.
  [[nodiscard]] Keyspace* find(model::KeyspaceId id);
  // The one behind `id`, around; null when there is none at all.
  [[nodiscard]] Keyspace* behind(model::KeyspaceId id);
  // Answers of an earlier life of this node may still come.
  [[nodiscard]] std::uint64_t next_id(Requester asker) {
    return (++requests << kRequesterBits) | static_cast<std::uint64_t>(asker);
  }
  void send(model::NodeId to, const Keyspace& keyspace, Message message);
  void answer(model::NodeId to, Ticket ticket, const Message& message);
  void refuse(model::NodeId to, std::uint64_t id, const base::Error& error);

  [[nodiscard]] Actor new_actor();
  // For the next write to a record of this partition.
  [[nodiscard]] Dot next_dot(const Keyspace& keyspace, std::uint32_t partition,
                             const Record& record) const;
  // For the grace up to then, every member has been running and has had only what it owns: whatever
  // was written before is with its owners, and nowhere else. The latest such time that is known.
  [[nodiscard]] std::optional<base::Instant> stable_until(const Keyspace& keyspace) const;
  // That was so lately that it holds for all writes of Options::actor_age ago, and nobody is away.
  [[nodiscard]] bool is_stable(const Keyspace& keyspace) const;
  // How long work in the background rests behind so many bytes.
  [[nodiscard]] base::Duration throttle_delay(std::size_t bytes) const;

  Environment environment;
  Options options;
  base::Prng prng;
  Counters counters;
  Liveness liveness;
  Outbox outbox;
  LocalStore local_store;
  std::map<model::KeyspaceId, Keyspace> keyspaces;
  Actor actor;  // of this life, but for Keyspace::Writer::actors
  std::uint64_t requests = 0;
  base::Instant started_at;
};

// Work in the background that has had no answer begins anew.
inline constexpr base::Duration kBackgroundTimeout = base::Duration::seconds(5);

// What an answer `refused` says.
[[nodiscard]] base::Error error_in(const Message& refusal);

}  // namespace ostraka::leaderless
