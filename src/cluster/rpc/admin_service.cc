#include "cluster/rpc/admin_service.h"

#include "cluster/json_text.h"
#include "cluster/membership/engine_choice.h"
#include "cluster/membership/members.h"
#include "cluster/membership/wildcard_address.h"
#include "cluster/rpc/log_progress.h"
#include "model/cluster_version.h"
#include "port/task/wait.h"
#include "replication/replica/membership_target.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <utility>

namespace ostraka::cluster {

namespace {

constexpr std::size_t kWaitingMax = 256;
// Longer than a request for the progress of a log, which has the same operation.
constexpr std::string_view kReportPrefix = "report of ";
const base::Duration kStatusLimit = base::Duration::milliseconds(700);
const base::Duration kChangeLimit = base::Duration::seconds(10);
// A replica that needs longer to apply what the leader has applied is too far behind to lead.
const base::Duration kApplyLagMax = base::Duration::seconds(2);
const base::Duration kConfirmAgain = base::Duration::milliseconds(50);

JoinReply join_failure(base::ErrorCode code, std::string text) {
  return {.error = static_cast<std::uint16_t>(code), .text = std::move(text)};
}

}  // namespace

AdminService::AdminService(Parts parts, LocalStatus local_status)
    : parts_(parts),
      local_status_(std::move(local_status)),
      changes_(
          {parts.executor, parts.store, parts.shard, parts.self, shutdown_},
          [this](model::NodeId node) { return call(node, {.op = AdminOp::status}, kStatusLimit); },
          [this](const ShardStep& confirmation) { return request_confirmation(confirmation); }),
      // A late reply to the previous process must not be taken for the reply to a new request.
      next_id_(static_cast<std::uint64_t>(parts.executor.wall_now().as_milliseconds()) << 20U),
      timer_(parts.executor.make_timer([this] { expire(); })) {}

const model::Configuration* AdminService::configuration() const {
  const replica::Replica* replica = parts_.store.find(parts_.shard);
  return replica == nullptr ? nullptr : &replica->protocol().configuration();
}

std::string AdminService::name_of(model::NodeId node) const {
  const std::vector<model::Member>& members = parts_.store.members();
  const auto at = std::ranges::find(members, node, &model::Member::id);
  return at == members.end() ? std::string() : at->name;
}

std::string AdminService::leader_address() const {
  const replica::Replica* replica = parts_.store.find(parts_.shard);
  const std::vector<model::Member>& members = parts_.store.members();
  const auto at = replica == nullptr
                      ? members.end()
                      : std::ranges::find(members, replica->leader(), &model::Member::id);
  return at == members.end() ? std::string() : at->peer_address;
}

void AdminService::execute(AdminRequest request, OnReply on_reply) {
  if (request.op == AdminOp::status || changes_.leading() != nullptr) {
    run_here(request, std::move(on_reply));
    return;
  }
  const replica::Replica* replica = parts_.store.find(parts_.shard);
  const model::NodeId leader = replica == nullptr ? model::NodeId{} : replica->leader();
  if (leader.is_none() || leader == parts_.self) {
    on_reply(base::fail(base::ErrorCode::no_leader));
    return;
  }
  send_to(leader, std::move(request), kChangeLimit, std::move(on_reply));
}

void AdminService::request_status(model::NodeId node, std::string_view report, OnReply on_reply) {
  std::string name = report.empty() ? "" : std::string(kReportPrefix).append(report);
  send_to(node, AdminRequest{.op = AdminOp::status, .name = std::move(name)}, kStatusLimit,
          std::move(on_reply));
}

void AdminService::request_log_progress(model::NodeId leader, model::ShardId shard,
                                        OnReply on_reply) {
  AdminRequest request{.op = AdminOp::status, .name = log_progress_request(shard)};
  if (leader == parts_.self) {
    run_here(request, std::move(on_reply));
  } else {
    send_to(leader, std::move(request), kStatusLimit, std::move(on_reply));
  }
}

void AdminService::request_step(model::NodeId leader, const ShardStep& step, OnReply on_reply) {
  AdminRequest request{.op = AdminOp::shard_step, .name = encode(step)};
  if (leader == parts_.self) {
    run_here(request, std::move(on_reply));
  } else {
    send_to(leader, std::move(request), kChangeLimit, std::move(on_reply));
  }
}

void AdminService::query_replicas(model::NodeId node, std::string body, OnReply on_reply) {
  send_to(node, {.op = AdminOp::replicas, .name = std::move(body)}, kChangeLimit,
          std::move(on_reply));
}

void AdminService::request_check(model::NodeId node, AdminOp op, std::string body,
                                 OnReply on_reply) {
  AdminRequest request{.op = op, .name = std::move(body)};
  if (node == parts_.self) {
    run_here(request, std::move(on_reply));
  } else {
    send_to(node, std::move(request), kChangeLimit, std::move(on_reply));
  }
}

void AdminService::send_to(model::NodeId node, AdminRequest request, base::Duration limit,
                           OnReply on_reply) {
  if (waiting_.size() >= kWaitingMax) {
    on_reply(base::fail(base::ErrorCode::busy, "too many administrative requests"));
    return;
  }
  request.id = next_id_++;
  const std::string body = encode(request);
  if (!parts_.transport.send_frame(node, peer::Channel::control, peer::FrameType::admin_request,
                                   parts_.shard, body)) {
    on_reply(base::fail(base::ErrorCode::connection_refused, "the node cannot be reached"));
    return;
  }
  waiting_.emplace(request.id, Waiting{.asked = node,
                                       .deadline = parts_.executor.now() + limit,
                                       .on_reply = std::move(on_reply)});
  arm();
}

port::Task<AdminService::Reply> AdminService::call(model::NodeId node, AdminRequest request,
                                                   base::Duration limit) {
  co_return co_await port::completion<Reply>(
      [&](const auto& done) { send_to(node, std::move(request), limit, done); });
}

bool AdminService::on_frame(model::NodeId from, peer::FrameType type, base::ByteView body) {
  if (type == peer::FrameType::admin_request) {
    on_request(from, body);
    return true;
  }
  if (type == peer::FrameType::admin_reply) {
    on_reply(from, body);
    return true;
  }
  return false;
}

void AdminService::on_request(model::NodeId from, base::ByteView body) {
  const base::Result<AdminRequest> request = decode_admin_request(body);
  if (!request.has_value()) {
    return;  // the sender will time out
  }
  auto answer = [this, from, id = request->id](Reply result) {
    AdminReply reply{.id = id, .error = 0, .text = {}};
    if (result.has_value()) {
      reply.text = std::move(*result);
    } else {
      reply.error = static_cast<std::uint16_t>(result.error().code);
      reply.text = std::move(result.error().context);
    }
    static_cast<void>(parts_.transport.send_frame(
        from, peer::Channel::control, peer::FrameType::admin_reply, parts_.shard, encode(reply)));
  };
  run_here(*request, tasks_.guard(answer));
}

void AdminService::on_reply(model::NodeId from, base::ByteView body) {
  base::Result<AdminReply> reply = decode_admin_reply(body);
  if (!reply.has_value()) {
    return;
  }
  const auto at = waiting_.find(reply->id);
  if (at == waiting_.end() || at->second.asked != from) {
    return;
  }
  OnReply done = std::move(at->second.on_reply);
  waiting_.erase(at);
  if (reply->error == 0) {
    done(std::move(reply->text));
  } else {
    done(base::fail(base::error_code_from(reply->error).value_or(base::ErrorCode::unknown_outcome),
                    std::move(reply->text)));
  }
}

void AdminService::run_here(const AdminRequest& request, OnReply on_reply) {
  if (request.op == AdminOp::status) {
    const std::string_view name = request.name;
    if (name.empty() || name.starts_with(kReportPrefix)) {
      on_reply(local_status_(name.substr(std::min(name.size(), kReportPrefix.size()))));
    } else {
      on_reply(log_progress_reply(parts_.store, name));
    }
    return;
  }
  if (request.op == AdminOp::shard_step) {
    tasks_.spawn(run_step(request.name), std::move(on_reply));
    return;
  }
  if ((request.op == AdminOp::checksum || request.op == AdminOp::verify) && on_check_) {
    on_reply(on_check_(request.op, request.name));
    return;
  }
  if (request.op == AdminOp::replicas && on_replica_query_) {
    on_replica_query_(request.name, std::move(on_reply));
    return;
  }
  if (request.op == AdminOp::tables && on_table_request_) {
    on_table_request_(request.name, std::move(on_reply));
    return;
  }
  if (changes_.leading() == nullptr) {
    on_reply(base::fail(base::ErrorCode::not_leader));
    return;
  }
  switch (request.op) {
    case AdminOp::members:
      on_reply(members_json());
      break;
    case AdminOp::transfer:
      tasks_.spawn(transfer(request), std::move(on_reply));
      break;
    case AdminOp::member_add:
    case AdminOp::join:
    case AdminOp::member_promote:
    case AdminOp::member_remove:
      tasks_.spawn(change(request), std::move(on_reply));
      break;
    case AdminOp::keyspaces:
      on_keyspaces_(request.address, request.name, std::move(on_reply));
      break;
    case AdminOp::status:
    case AdminOp::greet:
    case AdminOp::discover:
    case AdminOp::member_replace:
    case AdminOp::shard_step:
    case AdminOp::replicas:
    case AdminOp::checksum:
    case AdminOp::verify:
    case AdminOp::tables:
      on_reply(base::fail(base::ErrorCode::unsupported));
      break;
  }
}

port::Task<AdminService::Reply> AdminService::run_step(std::string encoded) {
  OSTRAKA_CO_ASSIGN(ShardStep step, decode_shard_step(encoded));
  if (step.kind == ShardStepKind::merge) {
    co_return co_await run_merge_step(&parts_.store, &shutdown_, step);
  }
  if (const std::optional<ShardStep> promotion = promotion_for(parts_.store, step)) {
    OSTRAKA_CO_TRY(co_await port::completion<base::Status>(
        [&](const auto& done) { carry_out(parts_.store, *promotion, done); }));
    step.configuration = 0;  // the promotion has checked it, and changed it
  }
  OSTRAKA_CO_TRY(co_await wait_until_applied(confirmations_for(parts_.store, step)));
  OSTRAKA_CO_TRY(co_await port::completion<base::Status>(
      [&](const auto& done) { carry_out(parts_.store, step, done); }));
  co_return std::string();
}

// The replication engines report only what a replica has stored, so the leader asks the replicas
// what they have applied. One that lags answers snapshot_required.
port::Task<base::Status> AdminService::wait_until_applied(std::vector<ShardStep> confirmations) {
  const base::Instant deadline = parts_.executor.now() + kApplyLagMax;
  while (!confirmations.empty()) {
    const Reply reply = co_await request_confirmation(confirmations.back());
    if (reply.has_value()) {
      confirmations.pop_back();
      continue;
    }
    if (reply.error().code != base::ErrorCode::snapshot_required) {
      co_return std::unexpected(reply.error());
    }
    if (parts_.executor.now() >= deadline) {
      co_return base::fail(base::ErrorCode::invalid_argument,
                           "the target replica has not applied its log yet: try again later");
    }
    OSTRAKA_CO_TRY(co_await shutdown_.delay(kConfirmAgain));
  }
  co_return {};
}

port::Task<AdminService::Reply> AdminService::request_confirmation(const ShardStep& confirmation) {
  return call(confirmation.nodes.front().node,
              {.op = AdminOp::shard_step, .name = encode(confirmation)}, kApplyLagMax);
}

port::Task<AdminService::Reply> AdminService::transfer(AdminRequest request) {
  OSTRAKA_CO_TRY(co_await changes_.carry_out(request));
  co_return to_text(nlohmann::ordered_json{{"leader", request.name}});
}

port::Task<AdminService::Reply> AdminService::change(AdminRequest request) {
  const bool adds = request.op == AdminOp::member_add || request.op == AdminOp::join;
  if (adds && is_valid_address(request.address)) {
    std::vector<model::Member> members = all_members(*configuration());
    members.push_back(
        {.id = {}, .incarnation = {}, .name = request.name, .peer_address = request.address});
    if (std::string why = address_rejection_reason(members); !why.empty()) {
      co_return base::fail(base::ErrorCode::invalid_argument, std::move(why));
    }
  }
  OSTRAKA_CO_TRY(co_await changes_.carry_out(std::move(request)));
  co_return members_json();
}

void AdminService::on_join(base::ByteView body, const JoinCheck& objection,
                           std::move_only_function<void(std::string)> answer) {
  base::Result<AdminRequest> request = decode_admin_request(body);
  if (request.has_value() && request->op == AdminOp::greet) {
    answer(encode(greet(*request)));
    return;
  }
  if (!request.has_value() ||
      (request->op != AdminOp::join && request->op != AdminOp::member_replace)) {
    answer(encode(join_failure(base::ErrorCode::malformed, "request to join")));
    return;
  }
  if (const std::string text = objection(request->name, request->address); !text.empty()) {
    answer(encode(join_failure(base::ErrorCode::unauthenticated, text)));
    return;
  }
  if (changes_.leading() == nullptr) {
    answer(encode(JoinReply{.error = static_cast<std::uint16_t>(base::ErrorCode::not_leader),
                            .text = "the member that was asked is not the leader",
                            .redirect = leader_address()}));
    return;
  }
  if (request->engine != 0 && request->engine != parts_.engine.number) {
    answer(
        encode(JoinReply{.error = static_cast<std::uint16_t>(base::ErrorCode::identity_mismatch),
                         .text = other_engine("the cluster", parts_.engine.number, request->engine),
                         .engine = parts_.engine.number}));
    return;
  }
  tasks_.spawn(request->op == AdminOp::member_replace ? replace(*request) : admit(*request),
               [done = std::move(answer)](const JoinReply& reply) mutable { done(encode(reply)); });
}

// After the change the node asks again, as it would after a lost reply, and finds itself admitted.
port::Task<JoinReply> AdminService::replace(AdminRequest request) {
  if (request.id != parts_.cluster.value()) {
    co_return join_failure(base::ErrorCode::identity_mismatch,
                           "a node of another cluster answered");
  }
  if (request.incarnation.is_none() || !is_valid_address(request.address)) {
    co_return join_failure(base::ErrorCode::malformed, "request to replace a member");
  }
  const model::Member* old = find_name(*configuration(), request.name);
  if (old == nullptr || old->incarnation.is_none() || old->incarnation == request.incarnation) {
    request.op = AdminOp::join;
    co_return co_await admit(std::move(request));
  }
  // Not the cluster version itself: that cannot rise until the lost member has been removed.
  if (std::ranges::any_of(parts_.transport.status(), [](const peer::PeerConnectionStatus& peer) {
        return peer.connected && peer.knows < model::kClusterVersionSelfReplacement;
      })) {
    co_return join_failure(
        base::ErrorCode::unsupported,
        "a member with this name has another disk, and a node runs an older release: "
        "upgrade it, or run 'ostraka node remove " +
            request.name + "'");
  }
  const base::Status replaced = co_await changes_.carry_out(std::move(request));
  if (!replaced.has_value()) {
    co_return join_failure(replaced.error().code, replaced.error().context);
  }
  co_return join_failure(base::ErrorCode::membership_pending,
                         "the member with the lost disk has just been replaced");
}

port::Task<JoinReply> AdminService::admit(AdminRequest request) {
  const Reply added = co_await change(request);
  JoinReply reply;
  if (!added.has_value()) {
    reply = join_failure(added.error().code, added.error().context);
  } else if (configuration() != nullptr) {
    const model::Member* member = find_name(*configuration(), request.name);
    reply.cluster = parts_.cluster;
    reply.node = member == nullptr ? model::NodeId{} : member->id;
    reply.members = *configuration();
  }
  reply.engine = parts_.engine.number;
  co_return reply;
}

JoinReply AdminService::greet(const AdminRequest& request) {
  JoinReply reply;
  reply.cluster = parts_.cluster;
  reply.node = parts_.self;
  reply.engine = parts_.engine.number;
  if (!parts_.origin.joined) {
    reply.members = parts_.origin.members;
  }
  if (!parts_.store.members().empty()) {  // otherwise still bootstrapping, or no member is known
    judge(request, reply);
  }
  return reply;
}

// A node is rejected only by committed state, because entries in the local log may never commit.
void AdminService::judge(const AdminRequest& request, JoinReply& reply) {
  store::MemberStanding standing = store::MemberStanding::member;
  model::NodeId asker(static_cast<std::uint32_t>(request.id));
  if (request.id != 0 && request.id <= kNodeIdMax && is_valid_address(request.address)) {
    standing = parts_.store.introduce({.id = asker,
                                       .incarnation = request.incarnation,
                                       .name = request.name,
                                       .peer_address = request.address});
  } else {
    // An older binary does not send its node identifier.
    const auto& members = parts_.store.members();
    const auto known = std::ranges::find(members, request.name, &model::Member::name);
    if (known == members.end()) {
      reply.error = static_cast<std::uint16_t>(base::ErrorCode::not_found);
      reply.text = "'" + request.name + "' is not a member of the cluster";
      return;
    }
    asker = known->id;
    if (!known->incarnation.is_none() && known->incarnation != request.incarnation) {
      standing = store::MemberStanding::other_incarnation;
    }
  }
  if (standing == store::MemberStanding::removed) {
    reply.error = static_cast<std::uint16_t>(kRemoved);
    reply.text = "'" + request.name + "' was removed from the cluster";
  } else if (standing == store::MemberStanding::other_incarnation) {
    reply.error = static_cast<std::uint16_t>(base::ErrorCode::identity_mismatch);
    reply.text = "the cluster knows '" + request.name + "' with another disk";
  } else {
    reply_with_address(asker, reply);
  }
}

// A node cannot tell by itself whether the others can reach it.
void AdminService::reply_with_address(model::NodeId node, JoinReply& reply) const {
  for (const peer::PeerConnectionStatus& peer : parts_.transport.status()) {
    if (peer.id == node && peer.connected) {
      reply.redirect = peer.address;
    } else if (peer.id == node && !peer.failure.empty()) {
      reply.text = peer.address + " (" + peer.failure + ")";
    }
  }
}

std::string AdminService::members_json() const {
  nlohmann::ordered_json list = nlohmann::ordered_json::array();
  const model::Configuration* now = configuration();
  if (now != nullptr) {
    for (const model::Member& member : all_members(*now)) {
      const bool learner =
          std::ranges::find(now->learners, member.id, &model::Member::id) != now->learners.end();
      list.push_back({{"id", member.id.value()},
                      {"name", member.name},
                      {"role", learner ? "learner" : "voter"},
                      {"address", member.peer_address},
                      {"announced", !member.incarnation.is_none()}});
    }
  }
  return to_text(nlohmann::ordered_json{{"members", std::move(list)}});
}

void AdminService::on_disconnected(model::NodeId peer) {
  std::vector<OnReply> ended;
  for (auto at = waiting_.begin(); at != waiting_.end();) {
    if (at->second.asked == peer) {
      ended.push_back(std::move(at->second.on_reply));
      at = waiting_.erase(at);
    } else {
      ++at;
    }
  }
  for (OnReply& on_reply : ended) {
    on_reply(base::fail(base::ErrorCode::connection_closed, "the node that was asked"));
  }
}

void AdminService::expire() {
  const base::Instant now = parts_.executor.now();
  std::vector<OnReply> ended;
  for (auto at = waiting_.begin(); at != waiting_.end();) {
    if (at->second.deadline <= now) {
      ended.push_back(std::move(at->second.on_reply));
      at = waiting_.erase(at);
    } else {
      ++at;
    }
  }
  arm();
  for (OnReply& on_reply : ended) {
    on_reply(base::fail(base::ErrorCode::deadline_exceeded, "no answer from the leader"));
  }
}

void AdminService::arm() {
  base::Instant at = base::Instant::never();
  for (const auto& [id, waiting] : waiting_) {
    at = std::min(at, waiting.deadline);
  }
  timer_->arm(at);
}

void AdminService::stop() {
  timer_->disarm();
  shutdown_.raise();
  auto waiting = std::exchange(waiting_, {});
  for (auto& [id, each] : waiting) {
    each.on_reply(base::fail(base::ErrorCode::connection_closed, "this node is shutting down"));
  }
}

}  // namespace ostraka::cluster
