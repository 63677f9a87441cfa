#include "node/peers/peer_handshake.h"

#include "cluster/membership/members.h"
#include "node/lifecycle/bootstrap.h"
#include "node/peers/copy_guard.h"
#include "node/peers/peer_call.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <vector>

namespace ostraka::node {

namespace {

const base::Duration kHandshakeTimeout = base::Duration::seconds(2);
const base::Duration kGreetLimit = base::Duration::seconds(2);
constexpr std::uint64_t kRoundsForOthers = 2;

}  // namespace

PeerHandshake::PeerHandshake(NodeContext& node)
    : node_(node), no_leader_since_(node.now()), greeted_at_(node.now()) {}

cluster::AdminRequest PeerHandshake::of(const NodeContext& node) {
  const std::vector<model::Member>& known = node.parts.store->members();
  const auto self = std::ranges::find(known, node.identity.node, &model::Member::id);
  return {.id = node.identity.node.value(),
          .op = cluster::AdminOp::greet,
          .name = node.origin.name,
          .address = self == known.end() ? node.first_address() : self->peer_address,
          .incarnation = node.identity.incarnation,
          .engine = node.engine->number};
}

// The listen address may not be where peers reach this node, for example behind NAT. It is
// therefore advertised only if no peer connects at the stored address within two rounds.
std::string PeerHandshake::address_to_advertise() const {
  const bool is_configured = !node_.options.advertise.empty();
  const bool is_missed = rounds_ >= kRoundsForOthers && reached_at_.empty();
  return is_configured || is_missed ? node_.advertised_address() : std::string();
}

void PeerHandshake::tick(const replica::Replica& replica, bool moved) {
  const base::Instant now = node_.now();
  if (!replica.leader().is_none()) {
    no_leader_since_ = now;
    has_followed_ = true;
  }
  if (now - greeted_at_ > kHandshakeTimeout) {
    greeted_at_ = now;
    greet(moved || now - no_leader_since_ > kHandshakeTimeout);
  }
}

void PeerHandshake::greet(bool include_all) {
  std::set<model::NodeId> strangers;
  for (const peer::PeerConnectionStatus& peer : node_.parts.transport->status()) {
    if (peer.is_unknown_to_peer) {
      strangers.insert(peer.id);
    }
  }
  std::vector<model::Member> members = node_.parts.store->members();
  if (members.empty()) {
    members = cluster::all_members(node_.origin.members);
  }
  rounds_ += include_all ? 1 : 0;
  cluster::AdminRequest request = of(node_);
  if (std::string address = address_to_advertise(); !address.empty()) {
    request.address = std::move(address);
  }
  for (const model::Member& member : members) {
    const std::string address = node_.parts.copies->address_to_dial(member.id, member.peer_address);
    if (member.id == node_.identity.node || address.empty() ||
        (!include_all && !strangers.contains(member.id))) {
      continue;
    }
    node_.tasks.spawn(
        call_peer(node_.parts.transport.get(), address, request, node_.now() + kGreetLimit),
        [this, name = member.name](const base::Result<cluster::JoinReply>& answer) {
          if (answer.has_value()) {
            on_answer(name, *answer);
          }
        });
  }
}

// A cluster recreated from the same list has the same identifier; only the incarnations differ.
bool PeerHandshake::is_of_another_cluster(const cluster::JoinReply& answer) const {
  const std::vector<model::Member>& known = node_.parts.store->members();
  const auto here = std::ranges::find(known, answer.node, &model::Member::id);
  const auto there = std::ranges::find(answer.members.voters, answer.node, &model::Member::id);
  return answer.error != 0 && here != known.end() && there != answer.members.voters.end() &&
         !here->incarnation.is_none() && !there->incarnation.is_none() &&
         here->incarnation != there->incarnation;
}

void PeerHandshake::on_answer(const std::string& member, const cluster::JoinReply& answer) {
  std::string update = answer.text;
  of_another_cluster_.erase(member);
  if (is_of_another_cluster(answer)) {
    // Each side considers the other foreign, so a single reply proves nothing.
    of_another_cluster_.insert(member);
    if (of_another_cluster_.size() * 2 > node_.parts.store->members().size()) {
      node_.fatal({base::ErrorCode::identity_mismatch,
                   "most member addresses belong to another cluster with the same names, as after "
                   "a restore: to join it, start with --join and a new, empty --data-dir"});
      return;
    }
    update = fmt::format(
        "the node answering for {} belongs to another cluster with the same names, as after a "
        "restore: stop the leftover node",
        member);
  } else if (answer.error == static_cast<std::uint16_t>(base::ErrorCode::identity_mismatch)) {
    refuse_disk(node_, answer.text);
    return;
  } else if (answer.error == static_cast<std::uint16_t>(cluster::kRemoved)) {
    // The leader stops replicating to a removed node, often before the node applies its removal.
    has_followed_ ? node_.retire() : refuse_directory_of_removed(node_);
    return;
  } else if (answer.error == 0) {
    reached_at_ = answer.redirect.empty() ? reached_at_ : answer.redirect;
    if (!answer.redirect.empty() || answer.text.empty()) {
      return;
    }
    update = fmt::format(
        "{} cannot reach this node at {}; if that is not its address, start it again "
        "with the right --advertise",
        member, answer.text);
  }
  if (update != reported_) {
    reported_ = update;
    node_.log(LogLevel::warning, reported_);
  }
}

}  // namespace ostraka::node
