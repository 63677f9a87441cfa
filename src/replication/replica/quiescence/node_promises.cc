#include "replication/replica/quiescence/node_promises.h"

#include "base/hash.h"
#include "base/planted_bug.h"

#include <tuple>
#include <utility>

namespace ostraka::replica {
namespace {

// Per shard; an election needs a few. Further messages are dropped, as any network may do.
constexpr std::size_t kHeldMessagesMax = 32;

// Never 0, and far from overflow.
std::uint64_t draw_generation(port::Executor& executor, std::uint64_t seed) {
  const auto began = static_cast<std::uint64_t>(executor.wall_now().as_milliseconds());
  return (base::hash64("generation", seed ^ began) >> 1U) + 1;
}

}  // namespace

NodePromises::NodePromises(port::Executor& executor, Peers& link, base::Duration lease,
                           std::uint64_t seed)
    : executor_(executor),
      link_(link),
      lease_(lease),
      first_generation_(draw_generation(executor, seed)),
      timer_(executor.make_timer([this] { look(); })) {}

std::uint64_t NodePromises::bind(model::ShardId shard, model::NodeId leader, model::Term term,
                                 std::uint64_t offer) {
  if (Binding* const before = binding_of(shard); before != nullptr) {
    // Ignore a delayed offer. Its equally delayed release would free the replica while the leader
    // relies on the newer offer.
    const bool stays = before->leader == leader
                           ? std::tie(term, offer) < std::tie(before->term, before->offer)
                           : !end(shard, *before);
    if (stays) {
      return 0;
    }
  }
  ending_.erase(shard);
  const std::uint64_t generation = given_to(leader).generation;
  bindings_[shard] = {.leader = leader,
                      .term = term,
                      .offer = offer,
                      .generation = generation,
                      .free_at = {},
                      .held = {}};
  // Points to the key in given_, which is never erased. All shards of a leader share that memory.
  bound_to_.insert(shard.value(), given_.find(leader)->first);
  return generation;
}

void NodePromises::release(model::ShardId shard, model::NodeId leader, std::uint64_t offer) {
  Binding* const binding = binding_of(shard);
  if (binding != nullptr && binding->leader == leader && binding->offer == offer) {
    unbind(shard, *binding);
  }
}

void NodePromises::leave(model::ShardId shard) {
  if (Binding* const binding = binding_of(shard); binding != nullptr) {
    binding->held.clear();
    end(shard, *binding);
  }
}

std::uint64_t NodePromises::promise(model::NodeId leader) {
  Given& given = given_to(leader);
  given.until = executor_.now() + lease_;
  return given.generation;
}

bool NodePromises::send(model::ShardId shard, const protocol::Message& message,
                        std::span<const base::Buffer> payloads) {
  const model::NodeId* const leader = bound_to_.find(shard.value());
  // Messages to the leader are safe, because any message wakes it.
  if (leader == nullptr || message.to == *leader) {
    return link_.send(shard, message, payloads);
  }
  Binding& binding = bindings_.at(shard);
  if (end(shard, binding)) {
    return link_.send(shard, message, payloads);
  }
  if (binding.held.size() >= kHeldMessagesMax) {
    return false;
  }
  binding.held.push_back({.message = message, .payloads = {payloads.begin(), payloads.end()}});
  return true;
}

NodePromises::Given& NodePromises::given_to(model::NodeId leader) {
  const Given first{.generation = first_generation_, .until = {}, .prior_promise_until = {}};
  return given_.try_emplace(leader, first).first->second;
}

NodePromises::Binding* NodePromises::binding_of(model::ShardId shard) {
  const auto found = bindings_.find(shard);
  return found == bindings_.end() ? nullptr : &found->second;
}

bool NodePromises::end(model::ShardId shard, Binding& binding) {
  Given& given = given_to(binding.leader);
  if (binding.generation == given.generation) {
    ++given.generation;
    given.prior_promise_until = given.until;
  }
  // Generations that end later must not extend the wait.
  const base::Instant free_at = binding.free_at.value_or(given.prior_promise_until);
  binding.free_at = free_at;
  if (executor_.now() >= free_at || planted(base::PlantedBug::replica_sleeper_speaks)) {
    unbind(shard, binding);
    return true;
  }
  ending_.insert(shard);
  if (free_at < next_check_) {
    next_check_ = free_at;
    timer_->arm(next_check_);
  }
  return false;
}

void NodePromises::unbind(model::ShardId shard, Binding& binding) {
  const std::vector<Held> held = std::move(binding.held);
  bindings_.erase(shard);
  bound_to_.erase(shard.value());
  ending_.erase(shard);
  for (const Held& each : held) {
    link_.send(shard, each.message, each.payloads);
  }
}

void NodePromises::look() {
  next_check_ = base::Instant::never();
  for (const model::ShardId shard : std::exchange(ending_, {})) {
    end(shard, *binding_of(shard));
  }
}

}  // namespace ostraka::replica
