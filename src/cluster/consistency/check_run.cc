#include "cluster/consistency/check_run.h"

#include "base/assert.h"
#include "cluster/json_text.h"
#include "cluster/membership/members.h"
#include "model/membership.h"
#include "port/task/combine.h"
#include "port/task/wait.h"

#include <algorithm>
#include <string>
#include <tuple>
#include <utility>

namespace ostraka::cluster {
namespace {

constexpr base::Duration kFirstCheckPoll = base::Duration::milliseconds(5);
constexpr base::Duration kLongestCheckPoll = base::Duration::milliseconds(500);
// Time for the leader to accept the entry, and for a replica to apply it or to answer again.
constexpr base::Duration kCheckTimeout = base::Duration::seconds(10);

model::Configuration without_log_only(model::Configuration members) {
  for (auto* each : {&members.voters, &members.voters_outgoing, &members.learners}) {
    std::erase_if(*each, [](const model::Member& member) { return member.is_log_only; });
  }
  return members;
}

// Returns the shard's full replicas at the time of the proposal.
port::Task<base::Result<model::Configuration>> propose_check(CheckRequest request) {
  const base::Instant deadline = request.executor.now() + kCheckTimeout;
  for (base::Duration pause = kFirstCheckPoll;; pause = std::min(pause * 2, kLongestCheckPoll)) {
    replica::Replica* const replica = request.store.find(request.shard);
    if (replica == nullptr) {
      co_return base::fail(base::ErrorCode::not_found, "the replica has left this node");
    }
    const base::Status proposed = replica->request_checksums(request.check);
    if (proposed.has_value()) {
      co_return without_log_only(replica->protocol().configuration());
    }
    // A leader that was quiesced, or is under load, accepts the entry shortly afterwards. Other
    // retryable errors, such as not_leader, do not pass on this node.
    const base::ErrorCode code = proposed.error().code;
    const bool is_transient = code == base::ErrorCode::no_leader || code == base::ErrorCode::busy;
    if (!is_transient || request.executor.now() >= deadline) {
      co_return std::unexpected(proposed.error());
    }
    co_await port::delay(pause);
  }
}

port::Task<base::Result<std::string>> ask_replica(AdminService* admin, model::NodeId node,
                                                  std::string body) {
  co_return co_await port::completion<base::Result<std::string>>([&](const auto& done) {
    admin->request_check(node, AdminOp::checksum, std::move(body), done);
  });
}

port::Task<CheckedReplica> poll_checksum(CheckRequest request, model::NodeId node) {
  const std::string name = request.admin.name_of(node);
  CheckedReplica replica{.node = node,
                         .name = name.empty() ? "node " + std::to_string(node.value()) : name};
  const std::string body = to_text(nlohmann::ordered_json{{"shard", request.shard.value()},
                                                          {"check", request.check},
                                                          {"requested", request.requested}});
  base::Instant deadline = request.executor.now() + kCheckTimeout;
  base::Instant poll_at = request.executor.now() + kFirstCheckPoll;
  base::Duration pause = kFirstCheckPoll;
  while (!replica.checksum.has_value()) {
    co_await port::delay_until(poll_at);
    poll_at = request.executor.now() + pause;
    pause = std::min(pause * 2, kLongestCheckPoll);
    const base::Result<std::string> answer = co_await ask_replica(&request.admin, node, body);
    const base::Result<std::optional<ReplicaChecksum>> checksum =
        answer.has_value() ? decode_checksum(*answer) : std::unexpected(answer.error());
    if (checksum.has_value()) {
      replica.checksum = *checksum;  // none while the replica computes it
      deadline = request.executor.now() + kCheckTimeout;
      continue;
    }
    // A lagging replica may still apply the entry. Waiting for a node that is down would add the
    // full timeout to the check of every shard.
    const bool lags = checksum.error().code == base::ErrorCode::not_found;
    replica.problem = lags ? checksum.error().context : checksum.error().to_string();
    if (!lags || request.executor.now() >= deadline) {
      break;
    }
  }
  co_return replica;
}

port::Task<> announce_verdict(CheckRequest request, const CheckResult* result) {
  const CheckVerdict& verdict = result->verdict;
  OSTRAKA_ASSERT(verdict.replicas.size() == result->replicas.size(), "each replica has a verdict");
  const port::RetryPolicy policy{.on = port::RetryOn::any_error,
                                 .pause = kFirstCheckPoll,
                                 .pause_max = kLongestCheckPoll,
                                 .deadline = request.executor.now() + kCheckTimeout};
  std::vector<port::Task<base::Result<std::string>>> calls;
  for (std::size_t i = 0; i < result->replicas.size(); ++i) {
    if (verdict.replicas[i] == ReplicaVerdict::unchecked) {
      continue;
    }
    const nlohmann::ordered_json body{{"shard", request.shard.value()},
                                      {"check", request.check},
                                      {"verdict", verdict_name(verdict.replicas[i])},
                                      {"index", verdict.index.value()},
                                      {"text", verdict.text}};
    calls.push_back(port::retry(policy, [&request, node = result->replicas[i].node, body] {
      return ask_replica(&request.admin, node, to_text(body));
    }));
  }
  std::ignore = co_await port::all(std::move(calls));
}

}  // namespace

port::Task<CheckResult> run_check(CheckRequest request) {
  co_await port::yield();
  CheckResult result;
  const base::Result<model::Configuration> members = co_await propose_check(request);
  if (!members.has_value()) {
    result.verdict.text = "the check could not start: " + members.error().to_string();
    co_return result;
  }
  std::vector<port::Task<CheckedReplica>> polls;
  for (const model::Member& member : all_members(*members)) {
    polls.push_back(poll_checksum(request, member.id));
  }
  result.replicas = co_await port::all(std::move(polls));
  result.verdict = compare_checksums(*members, result.replicas);
  // An incomplete check is no reason to clear an earlier mismatch.
  if (result.verdict.outcome != CheckOutcome::incomplete) {
    co_await port::yield();  // the verdict may quarantine the local replica
    co_await announce_verdict(request, &result);
  }
  co_return result;
}

}  // namespace ostraka::cluster
