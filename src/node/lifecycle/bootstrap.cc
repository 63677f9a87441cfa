#include "node/lifecycle/bootstrap.h"

#include "cluster/membership/engine_choice.h"
#include "node/peers/peer_handshake.h"
#include "node/peers/peer_monitor.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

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
    : node_(node),
      on_formed_(std::move(on_formed)),
      pause_(node.environment.executor.make_timer([this] { ask_all(); })),
      notice_(node.environment.executor.make_timer([this] { log_missing_members(); })),
      notice_pause_(kNoticePause) {}

bool ClusterBootstrap::is_done(const cluster::Origin& origin) {
  return origin.joined || is_complete(origin.members);
}

void ClusterBootstrap::begin() {
  seen_ = node_.origin.members;
  notice_->arm(node_.now() + kNoticeFirst);
  ask_all();
}

void ClusterBootstrap::stop() {
  pause_->disarm();
  notice_->disarm();
}

void ClusterBootstrap::log_missing_members() {
  notice_->arm(node_.now() + notice_pause_);
  notice_pause_ = std::min(notice_pause_ * 2, kNoticePauseMax);
  node_.log(LogLevel::warning, describe_wait());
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

// One round: every other member is asked once.
void ClusterBootstrap::ask_all() {
  heard_ = node_.origin.members;
  waiting_ = node_.origin.members.voters.size() - 1;
  const cluster::AdminRequest request = PeerHandshake::of(node_);
  for (const model::Member& member : node_.origin.members.voters) {
    if (member.id == node_.identity.node) {
      continue;
    }
    node_.parts.transport->call_address(
        member.peer_address, peer::FrameType::join_request, cluster::encode(request),
        node_.now() + kGreetLimit,
        [this, alive = node_.alive(), id = member.id](base::Result<base::Buffer> reply) {
          if (!alive.expired()) {
            on_greeted(id, std::move(reply));
          }
        });
  }
}

void ClusterBootstrap::on_greeted(model::NodeId member, base::Result<base::Buffer> reply) {
  --waiting_;
  if (!node_.serving || node_.failed || node_.replica() != nullptr) {
    return;  // stopping, or another member's answer completed the bootstrap
  }
  const base::Result<cluster::JoinReply> answer = reply.has_value()
                                                      ? cluster::decode_join_reply(reply->view())
                                                      : std::unexpected(std::move(reply).error());
  const wal::Identity& own = node_.identity;
  if (answer.has_value() && answer->cluster == own.cluster &&
      answer->engine != node_.engine->number) {
    on_other_engine(member, *answer);
    return;
  }
  if (answer.has_value() && answer->error != 0) {
    if (answer->error == static_cast<std::uint16_t>(base::ErrorCode::identity_mismatch)) {
      refuse_disk(node_, answer->text);
      return;
    }
    // The previous release answers `not_found` to a removed member.
    if (answer->error == static_cast<std::uint16_t>(cluster::kRemoved) ||
        answer->error == static_cast<std::uint16_t>(base::ErrorCode::not_found)) {
      refuse_directory_of_removed(node_);
      return;
    }
    node_.log(LogLevel::warning, answer->text);
  } else if (answer.has_value() && answer->cluster == own.cluster && answer->node == member) {
    const model::Member* self = find(answer->members, own.node);
    const model::Member* other = find(answer->members, member);
    if (is_complete(answer->members) && self != nullptr) {
      if (self->incarnation == own.incarnation) {
        adopt(answer->members);
      } else {
        refuse_disk(node_, fmt::format("the cluster was formed with another disk of '{}'",
                                       node_.origin.name));
      }
      return;
    }
    for (model::Member& heard : heard_.voters) {
      if (heard.id == member && other != nullptr) {
        heard.incarnation = other->incarnation;
      }
    }
  }
  end_round();
}

// On an engine mismatch, an existing cluster wins, or else the lower id. The loser exits, and the
// winner waits for it to return.
void ClusterBootstrap::on_other_engine(model::NodeId member, const cluster::JoinReply& answer) {
  if (is_complete(answer.members) || member < node_.identity.node) {
    const model::Member* other = find(node_.origin.members, member);
    node_.fatal({base::ErrorCode::identity_mismatch,
                 cluster::other_engine(other == nullptr ? "the cluster" : "'" + other->name + "'",
                                       answer.engine, node_.engine->number)});
    return;
  }
  end_round();
}

void ClusterBootstrap::end_round() {
  if (waiting_ > 0) {
    return;
  }
  if (is_complete(heard_) && heard_.voters.front().id == node_.identity.node) {
    adopt(heard_);
    return;
  }
  seen_ = heard_;
  pause_->arm(node_.now() + kRoundPause);
}

// Makes the configuration durable before anything depends on it. Blocks, like all of startup.
void ClusterBootstrap::adopt(const model::Configuration& members) {
  node_.origin.members = members;
  base::Status done = cluster::write_origin(node_.environment.files, node_.origin);
  if (done.has_value()) {
    done = on_formed_();
  }
  if (!done.has_value()) {
    node_.fatal(done.error());
    return;
  }
  notice_->disarm();
  node_.log(LogLevel::info, "the cluster is formed");
}

void refuse_disk(NodeContext& node, const std::string& text) {
  node.fatal(
      base::Error{base::ErrorCode::identity_mismatch,
                  text + ": a wiped or replaced disk is a new member; run 'ostraka member remove' "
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
