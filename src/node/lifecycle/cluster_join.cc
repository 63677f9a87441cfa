#include "node/lifecycle/cluster_join.h"

#include "cluster/membership/engine_choice.h"
#include "node/fork/fork_directory.h"

#include <fmt/format.h>

#include <utility>

namespace ostraka::node {

namespace {

const base::Duration kJoinLimit = base::Duration::seconds(10);
constexpr int kJoinTries = 30;
constexpr int kTriesPerLine = 5;

// Joining is idempotent, so a request with an unknown outcome can be retried.
bool may_ask_again(base::ErrorCode code) {
  return base::is_retryable(code) || base::certainty_of(code) == base::Certainty::indefinite;
}

// A Redis or HTTP port accepts the connection and then waits, closes it or answers nonsense.
base::Error with_port_advice(base::Error error) {
  const bool is_silent =
      error.code == base::ErrorCode::deadline_exceeded && error.context.starts_with("calling ");
  if (is_silent || error.code == base::ErrorCode::connection_closed ||
      error.code == base::ErrorCode::malformed) {
    error.context +=
        " (no node answered there: --join takes a member's --peer address, not its Redis or HTTP "
        "address)";
  }
  return error;
}

}  // namespace

ClusterJoin::ClusterJoin(NodeContext& node, std::move_only_function<base::Status()> on_admitted)
    : node_(node),
      on_admitted_(std::move(on_admitted)),
      retry_(node.environment.executor.make_timer([this] { ask(next_); })) {}

void ClusterJoin::begin() {
  peer::TransportOptions transport;
  transport.peer_secret = node_.options.peer_secret;
  transport.version_known = node_.options.version_known;
  transport.log = [this](std::string_view line) {
    node_.log(LogLevel::warning, std::string(line));
  };
  transport_ = peer::make_transport(node_.environment.executor, node_.environment.to_peers(),
                                    transport, node_.prng.next());
  node_.log(LogLevel::info, "asking " + node_.options.join + " to be admitted");
  tries_left_ = kJoinTries;
  ask(node_.options.join);
}

void ClusterJoin::ask(const std::string& address) {
  const cluster::AdminRequest request{
      .id = 0,
      .op = cluster::AdminOp::join,
      .name = node_.options.name,
      .address = node_.first_address(),
      .incarnation = node_.identity.incarnation,
      .engine = node_.options.engine.empty() ? std::uint8_t{0} : node_.engine->number};
  transport_->call_address(address, peer::FrameType::join_request, cluster::encode(request),
                           node_.now() + kJoinLimit,
                           [this, alive = node_.alive()](base::Result<base::Buffer> reply) {
                             if (!alive.expired()) {
                               --tries_left_;
                               on_reply(std::move(reply));
                             }
                           });
}

void ClusterJoin::on_reply(base::Result<base::Buffer> reply) {
  base::Result<cluster::JoinReply> answer = reply.has_value()
                                                ? cluster::decode_join_reply(reply->view())
                                                : std::unexpected(std::move(reply).error());
  if (!answer.has_value()) {
    refused(with_port_advice(std::move(answer).error()), {});
    return;
  }
  if (answer->error != 0) {
    base::Error error{
        base::error_code_from(answer->error).value_or(base::ErrorCode::unknown_outcome),
        answer->text};
    if (!may_ask_again(error.code)) {
      error.code = base::ErrorCode::identity_mismatch;  // the cluster rejects this node
    }
    refused(std::move(error), answer->redirect);
    return;
  }
  if (base::Status engine = adopt_engine(*answer); !engine.has_value()) {
    refused(std::move(engine).error(), {});
    return;
  }
  admitted(*answer);
}

// Uses the cluster's replication engine, unless the operator required a different one.
base::Status ClusterJoin::adopt_engine(const cluster::JoinReply& answer) {
  const std::string& asked = node_.options.engine;
  const base::Result<const protocol::Engine*> engine =
      cluster::engine_of_directory(answer.engine, asked);
  if (!engine.has_value()) {
    return base::fail(
        engine.error().code,
        asked.empty() ? engine.error().context
                      : cluster::other_engine("the cluster", answer.engine, node_.identity.engine));
  }
  node_.engine = *engine;
  node_.identity.engine = node_.engine->number;
  return {};
}

void ClusterJoin::admitted(const cluster::JoinReply& answer) {
  node_.identity.cluster = answer.cluster;
  node_.identity.node = answer.node;
  node_.origin.members = answer.members;
  node_.origin.joined = true;
  transport_->stop();
  const base::Status inherited = inherit_fork(node_.environment.files, answer.text);
  if (const base::Status opened = inherited.has_value() ? on_admitted_() : inherited;
      !opened.has_value()) {
    node_.fatal(opened.error());
  }
}

void ClusterJoin::refused(base::Error error, const std::string& redirect) {
  const std::string& join = node_.options.join;
  next_ = redirect.empty() ? join : redirect;
  const bool retryable = may_ask_again(error.code);
  if (tries_left_ <= 0 || !retryable) {
    error.context =
        fmt::format("--join {}: {}{}", join,
                    retryable ? fmt::format("given up after {} tries: ", kJoinTries) : "",
                    error.context.empty() ? error.to_string() : error.context);
    node_.fatal(error);
    return;
  }
  if (tries_left_ % kTriesPerLine == kTriesPerLine - 1) {
    node_.log(LogLevel::warning, fmt::format("--join {}: not admitted yet: {}; asking {} again, {} "
                                             "tries left",
                                             join, error.to_string(), next_, tries_left_));
  }
  retry_->arm(node_.now() + kHousekeeping);
}

}  // namespace ostraka::node
