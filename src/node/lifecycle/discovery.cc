#include "node/lifecycle/discovery.h"

#include "base/assert.h"
#include "cluster/membership/engine_choice.h"
#include "cluster/membership/member_changes.h"
#include "cluster/membership/seeds.h"
#include "node/fork/fork_directory.h"
#include "node/peers/peer_call.h"
#include "node/recovery/contribution.h"
#include "port/task/combine.h"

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

bool is_not_leader(const base::Result<cluster::JoinReply>& reply) {
  return reply.has_value() &&
         reply->error == static_cast<std::uint16_t>(base::ErrorCode::not_leader);
}

std::unexpected<base::Error> another_round(std::string reason) {
  return base::fail(base::ErrorCode::busy, std::move(reason));
}

}  // namespace

Discovery::Discovery(NodeContext& node, OnDone on_done)
    : node_(node), on_done_(std::move(on_done)) {}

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
  is_listening_ = true;
  tasks_.spawn(run(), [this](const base::Status& status) {
    stop();  // frees the peer address
    on_done_(status);
  });
  return {};
}

void Discovery::stop() {
  tasks_.cancel();
  if (std::exchange(is_listening_, false)) {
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

port::Task<base::Status> Discovery::run() {
  co_await port::delay(base::Duration());  // after Node::start() has returned
  while (true) {
    const base::Status status = co_await run_round();
    if (status.has_value() || status.error().code != base::ErrorCode::busy) {
      co_return status;
    }
    if (node_.now() - node_.started_at >= kWarnAfter) {
      node_.log(LogLevel::warning, status.error().context);
    }
    co_await port::delay(kPausePerSeed * std::ssize(node_.options.discover));
  }
}

port::Task<base::Status> Discovery::run_round() {
  const std::vector<cluster::InitialMember> seeds = node_.options.discover;
  std::vector<port::Task<SeedAnswer>> questions;
  questions.reserve(seeds.size());
  for (const cluster::InitialMember& seed : seeds) {
    questions.push_back(ask_seed(seed));
  }
  const std::vector<SeedAnswer> answers = co_await port::all(std::move(questions));
  if (node_.failed) {  // a promise could not be stored
    co_return base::fail(base::ErrorCode::cancelled);
  }
  std::vector<cluster::JoinReply> members;
  std::string missing;
  for (std::size_t i = 0; i < seeds.size(); ++i) {
    if (answers[i].state == SeedAnswer::State::member) {
      members.push_back(answers[i].reply);
    } else if (answers[i].state == SeedAnswer::State::unknown) {
      missing += fmt::format("{}{} at {} ({})", missing.empty() ? "" : ", ", seeds[i].name,
                             seeds[i].address, answers[i].problem);
    }
  }
  if (!members.empty()) {
    co_return co_await enter(std::move(members));
  }
  if (!missing.empty()) {
    co_return another_round(
        "a new cluster forms only when all seeds answer that they have no state; waiting for " +
        missing);
  }
  if (seeds.front().name != node_.origin.name) {
    co_return another_round(
        fmt::format("no seed has state; waiting for {} to form the cluster", seeds.front().name));
  }
  co_return form(answers);
}

port::Task<SeedAnswer> Discovery::ask_seed(cluster::InitialMember seed) {
  base::Result<cluster::JoinReply> reply;
  if (seed.name == node_.origin.name) {
    reply = own_answer();
  } else {
    const cluster::AdminRequest request{
        .op = cluster::AdminOp::discover, .name = node_.origin.name, .incarnation = state_.own};
    reply =
        co_await call_peer(transport_.get(), seed.address, request, node_.now() + kSeedAnswerLimit);
  }
  co_return read_seed_answer(node_.options.discover, node_.engine->number, seed, std::move(reply));
}

port::Task<base::Status> Discovery::enter(std::vector<cluster::JoinReply> members) {
  const cluster::JoinReply& first = members.front();
  for (const cluster::JoinReply& member : members) {
    if (member.cluster != first.cluster) {
      co_return another_round(
          fmt::format("{} and {} belong to different clusters: stop the nodes of the wrong one",
                      first.text, member.text));
    }
  }
  if (!node_.options.engine.empty() && first.engine != node_.engine->number) {
    co_return base::fail(base::ErrorCode::identity_mismatch,
                         cluster::other_engine("the cluster", first.engine, node_.engine->number));
  }
  for (const cluster::JoinReply& member : members) {
    if (may_adopt(member)) {
      co_return adopt(member, /*joined=*/false);
    }
  }
  // Any one of them may be cut off from the leader.
  const cluster::JoinReply& asked = members[node_.prng.next() % members.size()];
  OSTRAKA_CO_ASSIGN(const cluster::JoinReply admission,
                    co_await ask_admission(asked.redirect, asked.cluster));
  co_return adopt(admission, /*joined=*/true);
}

// A founder other than the first seed has kept its own promise, so its word is enough.
bool Discovery::may_adopt(const cluster::JoinReply& member) const {
  const model::Member* self = cluster::find_name(member.members, node_.origin.name);
  const model::Member* sender = cluster::find_name(member.members, member.text);
  return self != nullptr && self->incarnation == state_.own && sender != nullptr &&
         (sender->name != node_.options.discover.front().name ||
          sender->incarnation == state_.promised);
}

port::Task<base::Result<cluster::JoinReply>> Discovery::ask_admission(std::string address,
                                                                      model::ClusterId cluster) {
  const cluster::AdminRequest request{.id = cluster.value(),
                                      .op = cluster::AdminOp::member_replace,
                                      .name = node_.origin.name,
                                      .address = node_.first_address(),
                                      .incarnation = state_.own};
  const auto ask = [&](const std::string& at) {
    return call_peer(transport_.get(), at, request, node_.now() + kAdmissionLimit);
  };
  base::Result<cluster::JoinReply> reply = co_await ask(address);
  if (is_not_leader(reply) && !reply->redirect.empty() && !node_.failed) {
    reply = co_await ask(reply->redirect);
  }
  if (node_.failed) {
    co_return base::fail(base::ErrorCode::cancelled);
  }
  if (!reply.has_value()) {
    co_return another_round("not admitted to the cluster yet: " + reply.error().to_string());
  }
  if (is_not_leader(reply)) {
    co_return another_round(
        "not admitted to the cluster yet: it has no leader; if a majority of its voters have "
        "lost their disks, see 'ostraka recover --help'");
  }
  if (reply->error != 0) {
    const auto code = base::error_code_from(reply->error).value_or(base::ErrorCode::unsupported);
    co_return another_round(
        fmt::format("not admitted to the cluster yet: {}",
                    reply->text.empty() ? std::string(base::text_of(code)) : reply->text));
  }
  co_return reply;
}

base::Status Discovery::form(const std::vector<SeedAnswer>& answers) {
  OSTRAKA_ASSERT(std::ranges::count(answers, SeedAnswer::State::empty, &SeedAnswer::state) ==
                     std::ssize(node_.options.discover),
                 "a cluster forms only if no seed has state");
  const std::vector<cluster::InitialMember>& seeds = node_.options.discover;
  // Random, so that a cluster that is created again from the same seeds rejects leftover nodes.
  cluster::JoinReply first{.cluster = model::ClusterId(node_.prng.next() | 1U),
                           .members = cluster::initial_configuration(cluster::founders_of(seeds)),
                           .engine = node_.engine->number};
  for (model::Member& voter : first.members.voters) {
    const auto seed = std::ranges::find(seeds, voter.name, &cluster::InitialMember::name);
    voter.incarnation = answers[static_cast<std::size_t>(seed - seeds.begin())].incarnation;
  }
  return adopt(first, /*joined=*/false);
}

base::Status Discovery::adopt(const cluster::JoinReply& membership, bool joined) {
  const model::Member* self = cluster::find_name(membership.members, node_.origin.name);
  if (self == nullptr || self->incarnation != state_.own) {
    return another_round("not admitted to the cluster yet: its membership changed meanwhile");
  }
  OSTRAKA_ASSIGN(node_.engine,
                 cluster::engine_of_directory(membership.engine, node_.options.engine));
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
  return inherit_fork(node_.environment.files, joined ? membership.text : "");
}

}  // namespace ostraka::node
