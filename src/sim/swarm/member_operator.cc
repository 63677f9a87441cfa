#include "sim/swarm/member_operator.h"

#include "cluster/membership/members.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

namespace ostraka::sim::internal {
namespace {

using base::Duration;

constexpr int kHttpOk = 200;
constexpr int kHttpNotFound = 404;
constexpr std::size_t kMembersMin = 3;
constexpr Duration kRetry = Duration::milliseconds(700);
// A change of voters that was planned before one loss has ended before the next loss.
constexpr Duration kBetweenLosses = Duration::seconds(3);

std::string naming(const std::string& name) { return fmt::format(R"({{"name":"{}"}})", name); }

}  // namespace

void send_command(World& world, const std::string& command, const std::string& path,
                  const std::string& body, Operator::OnAnswer on_answer) {
  const std::vector<std::string> names = world.present();
  const std::string& node = names[world.prng().below(names.size())];
  world.note(fmt::format("operator at {}: {} {}", node, path, body));
  world.admin_operator().ask(
      node, path, body,
      [&world, command, path, body, then = std::move(on_answer)](const auto& answer) mutable {
        world.note(fmt::format("operator: {} {}: {} {}", path, body, answer.status,
                               answer.body.substr(0, answer.body.find('\n'))));
        if (answer.status == kHttpOk) {
          world.mark("operator_" + command);
        }
        if (then) {
          then(answer);
        }
      });
}

MemberOperator::MemberOperator(World& world)
    : world_(world), prng_(world.prng().next()), next_joiner_(world.present().size()) {}

std::string MemberOperator::any_staying() {
  std::vector<std::string> names = world_.present();
  std::erase_if(names, [this](const std::string& name) { return leaving_.contains(name); });
  return names[prng_.below(names.size())];
}

// Nodes join one at a time, so that n5 gets the identifier 5, as the invariants assume.
bool MemberOperator::is_joining() const {
  const std::string& last = world_.names()[next_joiner_ - 1];
  node::Node* node = world_.machine(last).node();
  return !leaving_.contains(last) && (node == nullptr || node->id().value() != next_joiner_);
}

// A joining node needs its contact member to stay.
bool MemberOperator::may_take_one() const {
  return next_joiner_ - leaving_.size() > kMembersMin && !is_joining();
}

void MemberOperator::join() {
  if (next_joiner_ == world_.names().size() || is_joining()) {
    return;
  }
  const std::string member = any_staying();
  const std::string& name = world_.names()[next_joiner_++];
  world_.note("operator: " + name + " joins through " + member);
  world_.mark("operator_join");
  world_.add_machine(name, member);
}

void MemberOperator::promote() {
  send_command(world_, "promote", "member/promote", naming(any_staying()));
}

void MemberOperator::transfer_leader() {
  send_command(world_, "leader", "leader/transfer", fmt::format(R"({{"to":"{}"}})", any_staying()));
}

void MemberOperator::set_draining(const std::string& name, bool drains) {
  send_command(world_, "drain", "node/change",
               fmt::format(R"({{"name":"{}","draining":{}}})", name, drains));
}

void MemberOperator::drain() {
  const std::string name = any_staying();
  set_draining(name, true);
  world_.scheduler().schedule(world_.now() + Duration::milliseconds(prng_.between(500, 8'000)),
                              sim_ports::OwnerId{}, [this, name] {
                                if (!leaving_.contains(name)) {
                                  set_draining(name, false);
                                }
                              });
}

void MemberOperator::remove() {
  if (!may_take_one()) {
    return;
  }
  const std::string name = any_staying();
  leaving_.insert(name);
  ++removals_open_;
  world_.allow_refusal(name);  // a removed node may stop itself
  if (has_leaderless_keyspace()) {
    await_drained(name);
    return;
  }
  if (prng_.chance(2, 3)) {
    set_draining(name, true);
  }
  ask_to_remove(name);
}

bool MemberOperator::has_leaderless_keyspace() const {
  return std::ranges::any_of(world_.present(), [this](const std::string& name) {
    node::Node* node = world_.machine(name).node();
    return node == nullptr || node->router() == nullptr ||  // unknown
           std::ranges::any_of(node->router()->map().directory().keyspaces, [](const auto& each) {
             return each.replication.kind == model::ReplicationKind::leaderless;
           });
  });
}

// Waits as `ostraka node remove` does without --force. `member remove` alone accepts the loss of
// leaderless writes that only an unresponsive node has.
void MemberOperator::await_drained(const std::string& name) {
  set_draining(name, true);
  world_.admin_operator().ask(any_staying(), "nodes", {}, [this, name](const auto& answer) {
    if (stopped_) {
      --removals_open_;
    } else if (answer.body.contains(fmt::format(R"("name":"{}","copies":0)", name)) &&
               !answer.body.contains("may_hold_only_copy")) {
      ask_to_remove(name);
    } else {
      world_.scheduler().schedule(world_.now() + kRetry, sim_ports::OwnerId{},
                                  [this, name] { await_drained(name); });
    }
  });
}

void MemberOperator::ask_to_remove(const std::string& name) {
  send_command(world_, "remove", "member/remove", naming(name), [this, name](const auto& answer) {
    const bool is_lost = lost_.contains(name);
    if (answer.status == kHttpOk || answer.status == kHttpNotFound || (stopped_ && !is_lost)) {
      removals_open_ -= is_lost ? 0 : 1;
      return;
    }
    world_.scheduler().schedule(world_.now() + kRetry, sim_ports::OwnerId{},
                                [this, name] { ask_to_remove(name); });
  });
}

// A log-only minority may have discarded entries that only one full replica has.
bool MemberOperator::keeps_data(const std::string& lost, model::ShardId shard,
                                const model::Configuration& members) const {
  if (members.has_log_only_majority() ||
      std::ranges::none_of(members.voters, &model::Member::is_log_only)) {
    return true;
  }
  model::LogIndex committed;
  model::LogIndex kept;
  for (const model::Member& voter : members.voters) {
    Machine& machine = world_.machine(voter.id);
    const protocol::Protocol* protocol = world_.observer().protocol(voter.id, shard);
    if (protocol == nullptr) {
      continue;
    }
    committed = std::max(committed, protocol->status().commit);
    if (machine.name() != lost && !leaving_.contains(machine.name()) && !machine.is_invalidated() &&
        !voter.is_log_only && !machine.node()->store()->find(shard)->is_log_only()) {
      kept = std::max(kept, protocol->status().commit);
    }
  }
  return kept == committed;
}

// Checks the configuration on every replica, since any of them may be the effective configuration.
bool MemberOperator::survives_loss_of(const std::string& name) const {
  const auto keeps_majority = [&](const std::vector<model::Member>& voters) {
    const auto gone = std::ranges::count_if(voters, [&](const model::Member& voter) {
      const std::string& other = world_.machine(voter.id).name();
      return other == name || leaving_.contains(other) || world_.machine(other).is_invalidated();
    });
    return voters.empty() || static_cast<std::size_t>(gone) * 2 < voters.size();
  };
  return std::ranges::all_of(world_.present(), [&](const std::string& replica_node) {
    node::Node* node = world_.machine(replica_node).node();
    if (leaving_.contains(replica_node) || node == nullptr || node->store() == nullptr) {
      return leaving_.contains(replica_node);
    }
    return std::ranges::all_of(node->store()->shards(), [&](model::ShardId shard) {
      const model::Configuration& now = node->store()->find(shard)->protocol().configuration();
      // The learner of a shard with one voter may be about to take over.
      return keeps_majority(now.voters) && keeps_majority(now.voters_outgoing) &&
             keeps_data(name, shard, now) &&
             (now.voters.size() != 1 || keeps_majority(now.learners));
    });
  });
}

void MemberOperator::lose() {
  const std::string name = any_staying();
  if (!may_take_one() || removals_open_ != 0 || world_.now() < lost_at_ + kBetweenLosses ||
      !survives_loss_of(name)) {
    return;
  }
  world_.note("operator: " + name + " is lost");
  world_.mark("operator_lose");
  lost_at_ = world_.now();
  leaving_.insert(name);
  lost_.insert(name);
  world_.remove_machine(name);
  ask_to_remove(name);
}

void MemberOperator::spoil() {
  const std::string name = any_staying();
  if (removals_open_ != 0 || world_.now() < lost_at_ + kBetweenLosses || !survives_loss_of(name)) {
    return;
  }
  world_.note("operator: the data of " + name + " is damaged");
  world_.mark("operator_spoil");
  lost_at_ = world_.now();
  world_.machine(name).spoil();
}

void MemberOperator::stop() {
  stopped_ = true;
  // Runs after every request that may still be in flight.
  world_.scheduler().schedule(world_.now() + Duration::seconds(12), sim_ports::OwnerId{}, [this] {
    for (const std::string& name : world_.present()) {
      world_.admin_operator().insist("node/change",
                                     fmt::format(R"({{"name":"{}","draining":false}})", name),
                                     [](const Operator::Answer&) {});
    }
  });
}

std::string MemberOperator::reconcile() {
  const std::string leader = world_.leader();
  if (leader.empty() || removals_open_ != 0 || is_joining()) {
    return leader.empty() ? "the home shard has no leader" : "a join or a removal has not ended";
  }
  replica::Replica& meta_shard = *world_.machine(leader).node()->store()->find(model::kMetaShard);
  const auto applied = meta_shard.state_machine().configuration();
  if (applied == nullptr || *applied != meta_shard.protocol().configuration() ||
      applied->is_joint()) {
    return "a change of the members has not ended";
  }
  const std::vector<model::Member> members = cluster::all_members(*applied);
  for (const std::string& name : world_.names()) {
    const bool is_member = std::ranges::find(members, name, &model::Member::name) != members.end();
    if (!is_member && leaving_.contains(name)) {
      world_.remove_machine(name);
    } else if (is_member && !world_.machine(name).is_running()) {
      return name + (lost_.contains(name) ? " is lost, and cannot be removed" : " does not run");
    } else if (!is_member && !world_.is_absent(name)) {
      return name + " is no member";
    }
  }
  return {};
}

}  // namespace ostraka::sim::internal
