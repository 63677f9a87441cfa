#include "routing/leaderless/internal/context.h"

#include "base/planted_bug.h"

#include <algorithm>

namespace ostraka::leaderless {
namespace {

// The node identifier is above these bits, so the higher node wins when two timestamps are equal.
constexpr unsigned kActorRandomBits = 48;
constexpr unsigned kRequestHeadroomBits = 4;
constexpr base::Duration kRestLeast = base::Duration::milliseconds(2);

}  // namespace

Context::Context(const Environment& environment_given, const Options& options_given,
                 LocalStore::Signals signals)
    : environment(environment_given),
      options(options_given),
      prng(environment.seed),
      liveness(environment.self),
      outbox(environment.executor, environment.transport, signals.added),
      local_store(environment, options, std::move(signals)),
      actor(new_actor()),
      requests(prng.next() >> kRequestHeadroomBits),
      started_at(now()) {}

Keyspace* Context::find(model::KeyspaceId id) {
  const auto found = keyspaces.find(id);
  return found == keyspaces.end() ? nullptr : &found->second;
}

Keyspace* Context::behind(model::KeyspaceId id) {
  const auto next = keyspaces.upper_bound(id);
  return keyspaces.empty() ? nullptr
                           : &(next == keyspaces.end() ? keyspaces.begin() : next)->second;
}

void Context::send(model::NodeId to, const Keyspace& keyspace, Message message) {
  message.keyspace = keyspace.id();
  message.epoch = keyspace.epoch();
  if (message.id != 0) {
    liveness.on_asked(to);
  }
  outbox.send(to, message);
}

void Context::answer(model::NodeId to, Ticket ticket, const Message& message) {
  if (ticket <= local_store.durable()) {
    outbox.send(to, message);
  } else {
    outbox.send_when_durable(ticket, to, message);
  }
}

void Context::refuse(model::NodeId to, std::uint64_t id, const base::Error& error) {
  outbox.send(to, {.kind = Kind::refused,
                   .id = id,
                   .number = static_cast<std::uint64_t>(error.code),
                   .body = error.context});
}

Actor Context::new_actor() {
  const std::uint64_t drawn = planted(base::PlantedBug::leaderless_actor_reused)
                                  ? 0
                                  : prng.next() >> (64 - kActorRandomBits);
  return Actor((std::uint64_t{self().value()} << kActorRandomBits) | drawn);
}

Dot Context::next_dot(const Keyspace& keyspace, std::uint32_t partition,
                      const Record& record) const {
  const auto own = keyspace.writer.actors.find(partition);
  const HlcTimestamp wall =
      static_cast<HlcTimestamp>(std::max<std::int64_t>(wall_ms(), 0)) * kTimestampsPerMs;
  return {.timestamp = std::max({wall, keyspace.writer.last + 1, record.highest_timestamp() + 1}),
          .actor = own == keyspace.writer.actors.end() ? actor : own->second};
}

std::optional<base::Instant> Context::stable_until(const Keyspace& keyspace) const {
  const std::vector<model::Member>& members = environment.host.members();
  if (keyspace.definition.layout.is_changing() || members.empty()) {
    return std::nullopt;
  }
  base::Instant since = started_at;
  base::Instant until = now();
  for (const model::Member& member : members) {
    const auto witness = keyspace.peer_stability.find(member.id);
    if (witness == keyspace.peer_stability.end()) {
      return std::nullopt;
    }
    since = std::max(since, witness->second.since());
    until = std::min(until, witness->second.until());
  }
  return since <= until - options.grace ? std::optional(until) : std::nullopt;
}

bool Context::is_stable(const Keyspace& keyspace) const {
  const std::optional<base::Instant> until = stable_until(keyspace);
  // The other half of the age allows for clock skew.
  const base::Duration lately = std::max(options.actor_age / 2 - options.grace, kPauseMax);
  const auto is_live = [this](const model::Member& member) { return liveness.is_live(member.id); };
  return until.has_value() && now() - *until <= lately &&
         std::ranges::all_of(environment.host.members(), is_live);
}

base::Duration Context::throttle_delay(std::size_t bytes) const {
  const base::Duration second = base::Duration::seconds(1);
  return kRestLeast + second * static_cast<std::int64_t>(bytes) /
                          static_cast<std::int64_t>(options.repair_bytes_per_second);
}

base::Error error_in(const Message& refusal) {
  return {base::error_code_from(static_cast<std::uint16_t>(refusal.number))
              .value_or(base::ErrorCode::unknown_outcome),
          std::string(refusal.body)};
}

}  // namespace ostraka::leaderless
