#include "node/lifecycle/cluster_join.h"

#include "cluster/membership/engine_choice.h"
#include "node/fork/fork_directory.h"
#include "node/peers/peer_call.h"
#include "port/task/wait.h"

#include <fmt/format.h>

#include <memory>
#include <string>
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

std::unique_ptr<peer::Transport> make_join_transport(NodeContext& node) {
  peer::TransportOptions transport;
  transport.peer_secret = node.options.peer_secret;
  transport.version_known = node.options.version_known;
  transport.log = [&node](std::string_view line) {
    node.log(LogLevel::warning, std::string(line));
  };
  return peer::make_transport(node.environment.executor, node.environment.to_peers(), transport,
                              node.prng.next());
}

// Uses the cluster's replication engine, unless the operator required a different one.
base::Status adopt_engine(NodeContext& node, const cluster::JoinReply& answer) {
  const std::string& asked = node.options.engine;
  const base::Result<const protocol::Engine*> engine =
      cluster::engine_of_directory(answer.engine, asked);
  if (!engine.has_value()) {
    return base::fail(
        engine.error().code,
        asked.empty() ? engine.error().context
                      : cluster::other_engine("the cluster", answer.engine, node.identity.engine));
  }
  node.engine = *engine;
  node.identity.engine = node.engine->number;
  return {};
}

base::Status adopt_identity(NodeContext& node, const base::Result<cluster::JoinReply>& answer) {
  if (!answer.has_value()) {
    return std::unexpected(with_port_advice(answer.error()));
  }
  if (answer->error != 0) {
    const auto code =
        base::error_code_from(answer->error).value_or(base::ErrorCode::unknown_outcome);
    // A final error means that the cluster rejects this node.
    return base::fail(may_ask_again(code) ? code : base::ErrorCode::identity_mismatch,
                      answer->text);
  }
  OSTRAKA_TRY(adopt_engine(node, *answer));
  node.identity.cluster = answer->cluster;
  node.identity.node = answer->node;
  node.origin.members = answer->members;
  node.origin.joined = true;
  return {};
}

}  // namespace

port::Task<base::Status> join_cluster(NodeContext* node) {
  const std::string join = node->options.join;
  const std::unique_ptr<peer::Transport> transport = make_join_transport(*node);
  const cluster::AdminRequest request{
      .op = cluster::AdminOp::join,
      .name = node->options.name,
      .address = node->first_address(),
      .incarnation = node->identity.incarnation,
      .engine = node->options.engine.empty() ? std::uint8_t{0} : node->engine->number};
  node->log(LogLevel::info, "asking " + join + " to be admitted");
  std::string address = join;
  for (int tries_left = kJoinTries - 1;; --tries_left) {
    const base::Result<cluster::JoinReply> answer =
        co_await call_peer(transport.get(), address, request, node->now() + kJoinLimit);
    co_await port::yield();  // the transport is on the stack, and cannot be destroyed yet
    const base::Status admitted = adopt_identity(*node, answer);
    if (admitted.has_value()) {
      co_return inherit_fork(node->environment.files, answer->text);
    }
    const base::Error& error = admitted.error();
    if (const bool retryable = may_ask_again(error.code); tries_left == 0 || !retryable) {
      co_return base::fail(
          error.code,
          fmt::format("--join {}: {}{}", join,
                      retryable ? fmt::format("given up after {} tries: ", kJoinTries) : "",
                      error.context.empty() ? error.to_string() : error.context));
    }
    address = answer.has_value() && !answer->redirect.empty() ? answer->redirect : join;
    if (tries_left % kTriesPerLine == kTriesPerLine - 1) {
      node->log(LogLevel::warning,
                fmt::format("--join {}: not admitted yet: {}; asking {} again, {} tries left", join,
                            error.to_string(), address, tries_left));
    }
    co_await port::delay(kHousekeeping);
  }
}

}  // namespace ostraka::node
