#include "node/peers/address_change.h"

#include "cluster/membership/members.h"
#include "node/peers/peer_monitor.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <set>
#include <utility>

namespace ostraka::node {

void AddressChange::begin() {
  const Options& options = node_.options;
  const auto& listed = options.discover.empty() ? options.cluster : options.discover;
  for (const model::Member& member : cluster::all_members(node_.members())) {
    const auto given = std::ranges::find(listed, member.name, &cluster::InitialMember::name);
    if (given != listed.end() && given->address != member.peer_address) {
      node_.parts.transport->try_address(member.id, given->address);
    }
  }
}

void AddressChange::on_greeting(base::ByteView body) {
  const base::Result<cluster::AdminRequest> request = cluster::decode_admin_request(body);
  if (!request.has_value() || request->op != cluster::AdminOp::greet ||
      !cluster::is_valid_address(request->address)) {
    return;
  }
  for (const model::Member& member : cluster::all_members(node_.members())) {
    if (member.name == request->name && !member.incarnation.is_none() &&
        member.incarnation == request->incarnation && member.peer_address != request->address) {
      node_.parts.transport->try_address(member.id, request->address);
    }
  }
}

bool AddressChange::is_pending() {
  const model::Member* self = node_.own_entry();
  const std::string claimed = node_.advertised_address();
  const bool pending = self != nullptr && !claimed.empty() && self->peer_address != claimed;
  if (pending != reported_) {
    reported_ = pending;
    node_.log(LogLevel::info,
              pending ? fmt::format("this node's address is now {}, but the cluster has {} on "
                                    "record: notifying the other members",
                                    claimed, self->peer_address)
                      : fmt::format("the cluster has recorded this node's address {}", claimed));
  }
  return pending;
}

std::string AddressChange::found_at(const model::Member& member, const std::string& own) const {
  if (member.id == node_.identity.node) {
    return own;
  }
  const std::vector<peer::PeerConnectionStatus> peers = node_.parts.transport->status();
  const peer::PeerConnectionStatus* peer = find_peer(peers, member.id);
  return peer != nullptr && peer->connected ? peer->address : std::string();
}

void AddressChange::persist_address(const std::string& own) {
  replica::Replica* replica = node_.replica();
  const model::Configuration& now = replica->protocol().configuration();
  if (writing_ || now.is_joint()) {
    return;
  }
  auto target = std::make_shared<model::Configuration>(now);
  std::string changes;
  std::set<std::string> addresses;
  bool distinct = true;
  for (auto* list : {&target->voters, &target->learners}) {
    for (model::Member& member : *list) {
      if (std::string found = found_at(member, own);
          !found.empty() && found != member.peer_address) {
        changes += fmt::format("{}{} is now at {} instead of {}", changes.empty() ? "" : "; ",
                               member.name, found, member.peer_address);
        member.peer_address = std::move(found);
      }
      distinct = addresses.insert(member.peer_address).second && distinct;
    }
  }
  // Two members that swap addresses are updated together, once both are found.
  if (changes.empty() || !distinct) {
    return;
  }
  writing_ = true;
  const auto on_changed = [this, changes](const base::Status& status) {
    writing_ = false;  // if another change was pending, the next call retries
    if (status.has_value()) {
      node_.log(LogLevel::info, changes);
    }
  };
  replica->change_membership(std::move(target), /*joint=*/false, node_.tasks.guard(on_changed));
}

}  // namespace ostraka::node
