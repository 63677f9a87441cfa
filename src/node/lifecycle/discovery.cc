#include "node/lifecycle/discovery.h"

#include "cluster/membership/engine_choice.h"
#include "cluster/membership/member_changes.h"
#include "cluster/membership/seeds.h"
#include "node/fork/fork_directory.h"
#include "node/recovery/contribution.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <utility>

namespace ostraka::node {
namespace {

const base::Duration kSeedAnswerLimit = base::Duration::seconds(2);
const base::Duration kAdmissionLimit = base::Duration::seconds(10);
// Every node asks every seed, so the pause grows with their number.
const base::Duration kPausePerSeed = base::Duration::milliseconds(100);
// Longer than a round, and than the pause between a member's attempts to reach a peer.
const base::Duration kQuietPeriod = base::Duration::seconds(3);
// A cluster that forms without trouble logs no warning.
const base::Duration kWarnAfter = base::Duration::seconds(6);

cluster::JoinReply failed_reply(base::ErrorCode code, std::string text) {
  return {.error = static_cast<std::uint16_t>(code), .text = std::move(text)};
}

}  // namespace

Discovery::Discovery(NodeContext& node, std::move_only_function<base::Status()> on_identity)
    : node_(node), on_identity_(std::move(on_identity)) {}

base::Status Discovery::begin() {
  port::FileSystem& files = node_.environment.files;
  OSTRAKA_ASSIGN(has_replicas_, files.exists(kContributionMarker));
  OSTRAKA_ASSIGN(const std::optional<DiscoveryState> stored, read_discovery_state(files));
  state_ = stored.value_or(DiscoveryState{.own = node_.identity.incarnation, .promised = {}});
  OSTRAKA_TRY(write_discovery_state(files, state_));
  node_.identity.incarnation = state_.own;
  unsure_until_ = node_.now() + kQuietPeriod;
  unsure_reason_ = "it has just started";

  peer::TransportOptions transport;
  transport.peer_secret = node_.options.peer_secret;
  transport.version_known = node_.options.version_known;
  transport.on_foreign_peer = [this] {
    unsure_until_ = node_.now() + kQuietPeriod;
    unsure_reason_ = "a running cluster expects a member there; add its nodes to --discover";
  };
  transport_ = peer::make_transport(node_.environment.executor, node_.environment.to_peers(),
                                    transport, node_.prng.next());
  OSTRAKA_TRY(transport_->start(node_.options.peer_listen, *this));
  node_.log(LogLevel::info,
            fmt::format("the data directory is empty: asking {} seeds for their "
                        "state, as {} at {}",
                        node_.options.discover.size(), node_.origin.name, node_.first_address()));
  pause_ = node_.environment.executor.make_timer([this] { ask_seeds(); });
  pause_->arm(node_.now());
  return {};
}

void Discovery::stop() {
  if (pause_ != nullptr && !std::exchange(is_stopped_, true)) {
    pause_->disarm();
    transport_->stop();
  }
}

void Discovery::on_frame(model::NodeId /*from*/, peer::FrameType type, model::ShardId call,
                         base::ByteView body) {
  const base::Result<cluster::AdminRequest> request = cluster::decode_admin_request(body);
  cluster::JoinReply reply;
  if (type != peer::FrameType::join_request || !request.has_value() ||
      request->op != cluster::AdminOp::discover) {
    reply = failed_reply(base::ErrorCode::no_leader, "the node that was asked has no cluster yet");
  } else if (request->name == node_.options.discover.front().name) {
    reply = answer_first_seed(request->incarnation);
  } else {
    reply = own_answer();
  }
  // If the caller has gone, it asks again.
  static_cast<void>(transport_->send_frame(model::NodeId(), peer::Channel::control,
                                           peer::FrameType::join_reply, call, encode(reply)));
}

cluster::JoinReply Discovery::own_answer() const {
  if (has_replicas_) {
    return failed_reply(base::ErrorCode::busy, "it holds replicas for a recovered cluster");
  }
  return node_.now() < unsure_until_ ? failed_reply(base::ErrorCode::busy, unsure_reason_)
                                     : answer_without_state(node_);
}

// Two disks of the first seed may each form a cluster. The quiet period makes all seeds see them in
// the same order, and the promise leaves only the later cluster with a majority (may_adopt).
cluster::JoinReply Discovery::answer_first_seed(model::Incarnation incarnation) {
  const model::Incarnation before = first_seed_.is_none() ? state_.promised : first_seed_;
  first_seed_ = incarnation;
  if (!before.is_none() && before != incarnation) {
    unsure_until_ = node_.now() + kQuietPeriod;
    unsure_reason_ = "it was asked by another disk of the first seed";
  }
  cluster::JoinReply reply = own_answer();
  if (reply.error == 0 && state_.promised != incarnation) {
    const DiscoveryState next{.own = state_.own, .promised = incarnation};
    if (const base::Status stored = write_discovery_state(node_.environment.files, next);
        !stored.has_value()) {
      node_.fatal(stored.error());
      return failed_reply(stored.error().code, stored.error().to_string());
    }
    state_ = next;
  }
  return reply;
}

void Discovery::call(const std::string& address, const cluster::AdminRequest& request,
                     OnAnswer on_answer) {
  const bool is_probe = request.op == cluster::AdminOp::discover;
  transport_->call_address(address, peer::FrameType::join_request, encode(request),
                           node_.now() + (is_probe ? kSeedAnswerLimit : kAdmissionLimit),
                           [this, alive = node_.alive(),
                            done = std::move(on_answer)](base::Result<base::Buffer> reply) mutable {
                             if (!alive.expired() && !is_stopped_ && !node_.failed) {
                               done(reply.has_value() ? cluster::decode_join_reply(reply->view())
                                                      : std::unexpected(std::move(reply).error()));
                             }
                           });
}

void Discovery::ask_seeds() {
  const std::vector<cluster::InitialMember>& seeds = node_.options.discover;
  answers_.assign(seeds.size(), {});
  waiting_ = seeds.size();
  for (std::size_t i = 0; i < seeds.size(); ++i) {
    auto on_answer = [this, i](base::Result<cluster::JoinReply> reply) {
      answers_[i] = read_seed_answer(node_.options.discover, node_.engine->number,
                                     node_.options.discover[i], std::move(reply));
      if (--waiting_ == 0) {
        end_round();
      }
    };
    if (seeds[i].name == node_.origin.name) {
      on_answer(own_answer());
    } else {
      call(seeds[i].address,
           {.op = cluster::AdminOp::discover, .name = node_.origin.name, .incarnation = state_.own},
           on_answer);
    }
  }
}

void Discovery::end_round() {
  const std::vector<cluster::InitialMember>& seeds = node_.options.discover;
  std::vector<const cluster::JoinReply*> members;
  std::string missing;
  for (std::size_t i = 0; i < seeds.size(); ++i) {
    if (answers_[i].state == SeedAnswer::State::member) {
      members.push_back(&answers_[i].reply);
    } else if (answers_[i].state == SeedAnswer::State::unknown) {
      missing += fmt::format("{}{} at {} ({})", missing.empty() ? "" : ", ", seeds[i].name,
                             seeds[i].address, answers_[i].problem);
    }
  }
  if (!members.empty()) {
    enter(members);
  } else if (!missing.empty()) {
    wait("a new cluster forms only when all seeds answer that they have no state; waiting for " +
         missing);
  } else if (seeds.front().name == node_.origin.name) {
    form();
  } else {
    wait(fmt::format("no seed has state; waiting for {} to form the cluster", seeds.front().name));
  }
}

void Discovery::enter(const std::vector<const cluster::JoinReply*>& members) {
  const cluster::JoinReply& first = *members.front();
  for (const cluster::JoinReply* member : members) {
    if (member->cluster != first.cluster) {
      wait(fmt::format("{} and {} belong to different clusters: stop the nodes of the wrong one",
                       first.text, member->text));
      return;
    }
  }
  if (!node_.options.engine.empty() && first.engine != node_.engine->number) {
    node_.fatal({base::ErrorCode::identity_mismatch,
                 cluster::other_engine("the cluster", first.engine, node_.engine->number)});
    return;
  }
  for (const cluster::JoinReply* member : members) {
    if (may_adopt(*member)) {
      finish(*member, /*joined=*/false);
      return;
    }
  }
  // Any one of them may be cut off from the leader.
  const cluster::JoinReply& asked = *members[node_.prng.next() % members.size()];
  ask_admission(asked.redirect, asked.cluster, /*may_redirect=*/true);
}

// A founder other than the first seed has kept its own promise, so its word is enough.
bool Discovery::may_adopt(const cluster::JoinReply& member) const {
  const model::Member* self = cluster::find_name(member.members, node_.origin.name);
  const model::Member* sender = cluster::find_name(member.members, member.text);
  return self != nullptr && self->incarnation == state_.own && sender != nullptr &&
         (sender->name != node_.options.discover.front().name ||
          sender->incarnation == state_.promised);
}

void Discovery::ask_admission(const std::string& address, model::ClusterId cluster,
                              bool may_redirect) {
  const cluster::AdminRequest request{.id = cluster.value(),
                                      .op = cluster::AdminOp::member_replace,
                                      .name = node_.origin.name,
                                      .address = node_.first_address(),
                                      .incarnation = state_.own};
  call(address, request, [this, cluster, may_redirect](base::Result<cluster::JoinReply> reply) {
    if (!reply.has_value()) {
      wait("not admitted to the cluster yet: " + reply.error().to_string());
    } else if (reply->error == 0) {
      finish(*reply, /*joined=*/true);
    } else if (reply->error != static_cast<std::uint16_t>(base::ErrorCode::not_leader)) {
      const auto code = base::error_code_from(reply->error).value_or(base::ErrorCode::unsupported);
      wait(fmt::format("not admitted to the cluster yet: {}",
                       reply->text.empty() ? std::string(base::text_of(code)) : reply->text));
    } else if (may_redirect && !reply->redirect.empty()) {
      ask_admission(reply->redirect, cluster, /*may_redirect=*/false);
    } else {
      wait(
          "not admitted to the cluster yet: it has no leader; if a majority of its voters have "
          "lost their disks, see 'ostraka recover --help'");
    }
  });
}

void Discovery::form() {
  const std::vector<cluster::InitialMember>& seeds = node_.options.discover;
  // Random, so that a cluster that is created again from the same seeds rejects leftover nodes.
  cluster::JoinReply first{.cluster = model::ClusterId(node_.prng.next() | 1U),
                           .members = cluster::initial_configuration(cluster::founders_of(seeds)),
                           .engine = node_.engine->number};
  for (model::Member& voter : first.members.voters) {
    const auto seed = std::ranges::find(seeds, voter.name, &cluster::InitialMember::name);
    voter.incarnation = answers_[static_cast<std::size_t>(seed - seeds.begin())].incarnation;
  }
  finish(first, /*joined=*/false);
}

void Discovery::finish(const cluster::JoinReply& membership, bool joined) {
  const model::Member* self = cluster::find_name(membership.members, node_.origin.name);
  if (self == nullptr || self->incarnation != state_.own) {
    wait("not admitted to the cluster yet: its membership changed meanwhile");
    return;
  }
  const base::Result<const protocol::Engine*> engine =
      cluster::engine_of_directory(membership.engine, node_.options.engine);
  if (!engine.has_value()) {
    node_.fatal(engine.error());
    return;
  }
  node_.engine = *engine;
  node_.identity.engine = node_.engine->number;
  node_.identity.cluster = membership.cluster;
  node_.identity.node = self->id;
  if (!joined) {
    node_.identity.bootstrap_version = node_.options.version_known;
  }
  node_.origin.members = membership.members;
  node_.origin.joined = joined;
  node_.log(LogLevel::info,
            fmt::format("{} cluster {:016x} as node {}", joined ? "joined" : "formed",
                        membership.cluster.value(), self->id.value()));
  const base::Status inherited =
      inherit_fork(node_.environment.files, joined ? membership.text : "");
  stop();  // frees the peer address
  if (const base::Status opened = inherited.has_value() ? on_identity_() : inherited;
      !opened.has_value()) {
    node_.fatal(opened.error());
  }
}

void Discovery::wait(const std::string& reason) {
  if (node_.now() - node_.started_at >= kWarnAfter) {
    node_.log(LogLevel::warning, reason);
  }
  const auto seeds = static_cast<std::int64_t>(node_.options.discover.size());
  pause_->arm(node_.now() + kPausePerSeed * seeds);
}

}  // namespace ostraka::node
