#include "node/lifecycle/node_context.h"

#include "cluster/membership/members.h"
#include "cluster/membership/wildcard_address.h"
#include "node/access/access_sync.h"
#include "replication/replica/membership_target.h"

#include <algorithm>
#include <optional>
#include <ranges>
#include <utility>

namespace ostraka::node {

void Components::destroy() {
  if (store != nullptr) {
    store->halt_reactors();
  }
  if (access != nullptr) {
    access->stop();
  }
  http.reset();
  // A front end may use the memory budget of an earlier front end.
  for (const std::unique_ptr<FrontEnd>& front_end : std::views::reverse(front_ends)) {
    front_end->close();
  }
  checks.reset();
  admin.reset();
  if (store != nullptr) {
    store->set_sessions(nullptr);
  }
  admin_api.reset();
  sites.reset();
  standby.reset();
  control_plane.reset();
  agent.reset();
  store.reset();
  checksums.reset();
  front_ends.clear();
  transport.reset();
  table_fetcher.reset();
  tables.reset();
  engine.reset();
  log.reset();
  copies.reset();
  fork.reset();
  access.reset();
  audit.reset();
}

NodeContext::NodeContext(Environment environment_given, Options options_given,
                         NodeListener& listener_given)
    : environment(std::move(environment_given)),
      options(std::move(options_given)),
      listener(listener_given),
      prng(options.seed) {}

void NodeContext::fatal(const base::Error& reason) {
  if (failed) {
    return;
  }
  failed = true;
  listener.on_fatal(reason);
}

void NodeContext::retire() {
  if (std::exchange(removed, true)) {
    return;
  }
  log(LogLevel::warning, "this node was removed from the cluster; it no longer serves requests");
  // In a separate turn: the caller may be applying the log, or still opening the front ends.
  tasks.post([this] {
    if (!has_opened_front_ends) {
      return;
    }
    for (const std::unique_ptr<FrontEnd>& front_end : parts.front_ends) {
      front_end->retire();
    }
    // Otherwise it would count in the quorums of other nodes that are unaware of their removal.
    parts.agent->leaderless().stop();
  });
}

void NodeContext::change_secrets(std::string password, std::string peer_secret) {
  if (parts.transport != nullptr) {
    parts.transport->set_secret(peer_secret);
  }
  for (const std::unique_ptr<FrontEnd>& front_end : parts.front_ends) {
    front_end->change_password(password);
  }
  options.peer_secret = std::move(peer_secret);
  options.redis.password = std::move(password);
}

void NodeContext::log(LogLevel level, const std::string& line) {
  rate_limited_log.write(level, line);
}

replica::Replica* NodeContext::replica() const {
  return parts.store == nullptr ? nullptr : parts.store->find(kShard);
}

bool NodeContext::is_ready() const {
  return serving && !removed && parts.router() != nullptr && parts.router()->ready();
}

Addresses NodeContext::addresses() const {
  Addresses out;
  out.peer = options.peer_listen;
  if (parts.http != nullptr && !options.http_listen.empty()) {
    out.http = parts.http->address();
  }
  out.http_tls = http_tls;
  for (const std::unique_ptr<FrontEnd>& front_end : parts.front_ends) {
    front_end->add_addresses(out);
  }
  return out;
}

std::string NodeContext::advertised_address() const {
  if (!options.advertise.empty()) {
    return options.advertise;
  }
  const std::string& listen = options.peer_listen;
  return cluster::is_wildcard(listen) || listen.ends_with(":0") ? std::string() : listen;
}

std::string NodeContext::first_address() const {
  const std::string claimed = advertised_address();
  return claimed.empty() ? options.peer_listen : claimed;
}

std::string NodeContext::reached_at(const std::string& listens) const {
  if (!cluster::is_wildcard(listens)) {
    return listens;
  }
  const model::Member* const self = own_entry();
  const std::string peer =
      advertised_address().empty() && self != nullptr ? self->peer_address : first_address();
  return peer.substr(0, peer.rfind(':')) + listens.substr(listens.rfind(':'));
}

const model::Configuration& NodeContext::members() const {
  if (const replica::Replica* open = replica()) {
    const model::Configuration& newest = open->protocol().configuration();
    if (!newest.voters.empty() && identity.node < replica::next_node_id(newest)) {
      return newest;
    }
  }
  return origin.members;
}

const model::Member* NodeContext::own_entry() const {
  const model::Configuration& all = members();
  for (const auto* list : {&all.voters, &all.voters_outgoing, &all.learners}) {
    const auto at = std::ranges::find(*list, identity.node, &model::Member::id);
    if (at != list->end()) {
      return &*at;
    }
  }
  return nullptr;
}

std::string NodeContext::name_of(model::NodeId node) const {
  for (const model::Member& member : cluster::all_members(members())) {
    if (member.id == node) {
      return member.name;
    }
  }
  return "node " + std::to_string(node.value());
}

}  // namespace ostraka::node
