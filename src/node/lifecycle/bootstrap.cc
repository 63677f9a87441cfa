#include "node/lifecycle/bootstrap.h"

#include "base/assert.h"
#include "cluster/membership/engine_choice.h"
#include "node/peers/peer_call.h"
#include "node/peers/peer_handshake.h"
#include "node/peers/peer_monitor.h"
#include "port/task/combine.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

namespace ostraka::node {

namespace {

const base::Duration kRoundPause = base::Duration::milliseconds(100);
// A greeting takes up to five round trips, with the connection and its handshakes.
const base::Duration kGreetLimit = base::Duration::seconds(2);
// Longer than one round, so that a cluster that forms at once logs no notice.
const base::Duration kNoticeFirst = base::Duration::milliseconds(1200);
const base::Duration kNoticePause = base::Duration::seconds(30);
const base::Duration kNoticePauseMax = base::Duration::seconds(600);

bool is_complete(const model::Configuration& members) {
  return std::ranges::none_of(members.voters, &model::Incarnation::is_none,
                              &model::Member::incarnation);
}

const model::Member* find(const model::Configuration& members, model::NodeId id) {
  const auto at = std::ranges::find(members.voters, id, &model::Member::id);
  return at == members.voters.end() ? nullptr : &*at;
}

}  // namespace

ClusterBootstrap::ClusterBootstrap(NodeContext& node,
                                   std::move_only_function<base::Status()> on_formed)
    : node_(node), on_formed_(std::move(on_formed)) {}

bool ClusterBootstrap::is_done(const cluster::Origin& origin) {
  return origin.joined || is_complete(origin.members);
}

void ClusterBootstrap::begin() {
  seen_ = node_.origin.members;
  tasks_.spawn(log_missing_members());
  tasks_.spawn(run_rounds());
}

// The node is stopping, or a member's answer has completed the bootstrap.
bool ClusterBootstrap::has_ended() const {
  return !node_.serving || node_.failed || node_.replica() != nullptr;
}

port::Task<> ClusterBootstrap::log_missing_members() {
  co_await port::delay(kNoticeFirst);
  for (auto pause = kNoticePause; !has_ended(); pause = std::min(pause * 2, kNoticePauseMax)) {
    node_.log(LogLevel::warning, describe_wait());
    co_await port::delay(pause);
  }
}

std::string ClusterBootstrap::describe_wait() const {
  const std::vector<peer::PeerConnectionStatus> peers = node_.parts.transport->status();
  std::string missing;
  for (const model::Member& member : seen_.voters) {
    if (member.incarnation.is_none()) {
      missing +=
          (missing.empty() ? "" : ", ") + describe_absent(member, find_peer(peers, member.id));
    }
  }
  return "a new cluster forms when all its initial members are up; missing: " +
         (missing.empty() ? "none, another member is completing it" : missing);
}

port::Task<> ClusterBootstrap::run_rounds() {
  while (true) {
    std::vector<port::Task<model::Member>> greetings;
    greetings.reserve(node_.origin.members.voters.size());
    for (const model::Member& member : node_.origin.members.voters) {
      greetings.push_back(greet(member));
    }
    seen_.voters = co_await port::all(std::move(greetings));
    if (has_ended()) {
      co_return;
    }
    if (is_complete(seen_) && seen_.voters.front().id == node_.identity.node) {
      adopt(seen_);
      co_return;
    }
    co_await port::delay(kRoundPause);
  }
}

// A decisive answer takes effect at once, because another member may be slow to answer.
port::Task<model::Member> ClusterBootstrap::greet(model::Member member) {
  if (member.id == node_.identity.node) {
    co_return member;
  }
  const base::Result<cluster::JoinReply> answer =
      co_await call_peer(node_.parts.transport.get(), member.peer_address, PeerHandshake::of(node_),
                         node_.now() + kGreetLimit);
  if (answer.has_value() && !has_ended() && on_answer(member.id, *answer)) {
    if (const model::Member* reported = find(answer->members, member.id)) {
      member.incarnation = reported->incarnation;
    }
  }
  co_return member;
}

bool ClusterBootstrap::on_answer(model::NodeId member, const cluster::JoinReply& answer) {
  const wal::Identity& own = node_.identity;
  if (answer.cluster == own.cluster && answer.engine != node_.engine->number) {
    on_other_engine(member, answer);
  } else if (answer.error == static_cast<std::uint16_t>(base::ErrorCode::identity_mismatch)) {
    refuse_disk(node_, answer.text);
  } else if (answer.error == static_cast<std::uint16_t>(cluster::kRemoved) ||
             answer.error == static_cast<std::uint16_t>(base::ErrorCode::not_found)) {
    // The previous release answers `not_found` to a removed member.
    refuse_directory_of_removed(node_);
  } else if (answer.error != 0) {
    node_.log(LogLevel::warning, answer.text);
  } else if (answer.cluster == own.cluster && answer.node == member) {
    const model::Member* self = find(answer.members, own.node);
    if (!is_complete(answer.members) || self == nullptr) {
      return true;
    }
    if (self->incarnation == own.incarnation) {
      adopt(answer.members);
    } else {
      refuse_disk(node_, fmt::format("the cluster was formed with another disk of '{}'",
                                     node_.origin.name));
    }
  }
  return false;
}

// On an engine mismatch, an existing cluster wins, or else the lower id. The loser exits, and the
// winner waits for it to return.
void ClusterBootstrap::on_other_engine(model::NodeId member, const cluster::JoinReply& answer) {
  if (is_complete(answer.members) || member < node_.identity.node) {
    const model::Member* other = find(node_.origin.members, member);
    node_.fatal({base::ErrorCode::identity_mismatch,
                 cluster::other_engine(other == nullptr ? "the cluster" : "'" + other->name + "'",
                                       answer.engine, node_.engine->number)});
  }
}

// Makes the configuration durable before anything depends on it. Blocks, like all of startup.
void ClusterBootstrap::adopt(const model::Configuration& members) {
  OSTRAKA_ASSERT(is_complete(members), "the first configuration names the disk of every voter");
  node_.origin.members = members;
  base::Status done = cluster::write_origin(node_.environment.files, node_.origin);
  if (done.has_value()) {
    done = on_formed_();
  }
  if (!done.has_value()) {
    node_.fatal(done.error());
    return;
  }
  node_.log(LogLevel::info, "the cluster is formed");
}

void refuse_disk(NodeContext& node, const std::string& text) {
  node.fatal(
      base::Error{base::ErrorCode::identity_mismatch,
                  text + ": a wiped or replaced disk is a new member; run 'ostraka node remove' "
                         "for this name, then start with --join and a new, empty --data-dir"});
}

void refuse_directory_of_removed(NodeContext& node) {
  node.fatal(base::Error{
      base::ErrorCode::identity_mismatch,
      fmt::format(
          "'{}' was removed from its cluster, and this is the data directory of the removed "
          "member: to rejoin the cluster, start with --join and a new, empty --data-dir",
          node.origin.name)});
}

}  // namespace ostraka::node
