#include "node/lifecycle/seed_answers.h"

#include "cluster/membership/member_changes.h"
#include "node/lifecycle/bootstrap.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

namespace ostraka::node {
namespace {

SeedAnswer unknown_state(std::string problem) { return {.problem = std::move(problem)}; }

// Nodes with different lists could disagree on who forms the cluster.
bool has_same_seeds(const std::vector<model::Member>& theirs,
                    const std::vector<cluster::InitialMember>& ours) {
  return std::ranges::equal(theirs, ours, [](const auto& their, const auto& our) {
    return their.name == our.name && their.peer_address == our.address;
  });
}

}  // namespace

cluster::JoinReply answer_without_state(const NodeContext& node) {
  cluster::JoinReply reply{
      .text = node.origin.name, .redirect = node.first_address(), .engine = node.engine->number};
  std::vector<model::Member>& seeds = reply.members.learners;
  for (const cluster::InitialMember& seed : node.options.discover) {
    const bool is_self = seed.name == node.origin.name;
    seeds.push_back({.id = model::NodeId(static_cast<std::uint32_t>(seeds.size()) + 1),
                     .incarnation = is_self ? node.identity.incarnation : model::Incarnation(),
                     .name = seed.name,
                     .peer_address = seed.address});
  }
  return reply;
}

cluster::JoinReply answer_as_member(const NodeContext& node, const cluster::AdminRequest& request) {
  cluster::JoinReply reply{.text = node.origin.name,
                           .redirect = node.advertised_address(),
                           .cluster = node.identity.cluster,
                           .node = node.identity.node,
                           .engine = node.engine->number};
  if (const model::Member* self = node.own_entry(); reply.redirect.empty() && self != nullptr) {
    reply.redirect = self->peer_address;
  }
  // A founder that was removed before it learned of the cluster must join as a new member.
  const model::Member* asker = cluster::find_name(node.members(), request.name);
  if (!node.origin.joined && ClusterBootstrap::is_done(node.origin) && asker != nullptr &&
      asker->incarnation == request.incarnation) {
    reply.members = node.origin.members;
  }
  return reply;
}

SeedAnswer read_seed_answer(const std::vector<cluster::InitialMember>& seeds, std::uint8_t engine,
                            const cluster::InitialMember& seed,
                            base::Result<cluster::JoinReply> reply) {
  if (!reply.has_value()) {
    return unknown_state(reply.error().to_string());
  }
  if (reply->error == static_cast<std::uint16_t>(base::ErrorCode::malformed)) {
    return unknown_state("it runs a release without --discover");
  }
  if (reply->error != 0) {
    return unknown_state(reply->text);
  }
  // A stale DNS record can lead to a node that has taken over the seed's IP address.
  if (reply->text != seed.name || reply->redirect != seed.address) {
    return unknown_state(
        fmt::format("the node that answers is {} at {}", reply->text, reply->redirect));
  }
  if (!reply->cluster.is_none()) {
    return {.state = SeedAnswer::State::member, .reply = *std::move(reply)};
  }
  const model::Member* self = cluster::find_name(reply->members, seed.name);
  if (!has_same_seeds(reply->members.learners, seeds) || self == nullptr ||
      self->incarnation.is_none()) {
    return unknown_state("it has another --discover list");
  }
  if (reply->engine != engine) {
    return unknown_state("it has another --engine");
  }
  return {.state = SeedAnswer::State::empty, .incarnation = self->incarnation};
}

}  // namespace ostraka::node
