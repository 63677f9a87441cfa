#include "cluster/standby/roles/peer_requests.h"

#include "base/assert.h"
#include "cluster/standby/roles/inventory.h"
#include "codec/command/result_value.h"
#include "gateway/resp/backup/backup_keys.h"

#include <utility>

namespace ostraka::standby {
namespace {

constexpr base::Duration kPeerWaitLimit = base::Duration::seconds(3);
constexpr base::Duration kCallBackLimit = base::Duration::seconds(2);

port::Task<base::Status> wait_for_shards(const Control* control, std::function<bool()> are_done) {
  if (co_await control->wait_for(kPeerWaitLimit, std::move(are_done))) {
    co_return {};
  }
  const std::string error = control->agent.describe().error;
  co_return base::fail(base::ErrorCode::deadline_exceeded,
                       error.empty() ? "its shards are slow" : error);
}

// The cluster's last change, if it has stopped writing in this role and attempt.
std::optional<codec::Timestamp> final_change_in(const Agent& agent, const RoleRecord& record) {
  const Run* const run = agent.run();
  const bool is_same = run != nullptr && run->record.role == record.role &&
                       run->record.pairing.pair == record.pairing.pair &&
                       run->record.state.attempt == record.state.attempt;
  return is_same ? run->final_change : std::nullopt;
}

// Commits a role that accepts no writes, and returns the cluster's last change.
port::Task<base::Result<codec::Timestamp>> stop_writes(Control* control, Decide decide) {
  OSTRAKA_CO_ASSIGN(const RoleRecord record, co_await control->agent.change(std::move(decide)));
  const auto has_stopped = [&] { return final_change_in(control->agent, record).has_value(); };
  OSTRAKA_CO_TRY(co_await wait_for_shards(control, has_stopped));
  co_return *final_change_in(control->agent, record);
}

port::Task<base::Result<ControlReply>> answer_hello(Control* control, ControlRequest request) {
  // A leader that has lost its quorum does not answer, and so counts as unreachable.
  OSTRAKA_CO_ASSIGN(const Status status, co_await control->current_status());
  OSTRAKA_CO_TRY(check_pair(status.record, request.pair));
  co_return ControlReply{.timestamp = status.applied.value_or(0),
                         .milliseconds = status.lag_ms.value_or(-1),
                         .text = status.error};
}

port::Task<base::Result<ControlReply>> answer_inventory(Control* control, ControlRequest request) {
  OSTRAKA_CO_ASSIGN(const Status status, co_await control->current_status());
  OSTRAKA_CO_TRY(check_pair(status.record, request.pair));
  const Run* const run = control->agent.run();
  if (run == nullptr) {
    co_return base::fail(base::ErrorCode::busy, "the standby is starting");
  }
  co_return ControlReply{
      .milliseconds = status.is_stalled || status.is_stopped ? 1 : 0,
      .text = inventory_text(control->host.router.map().directory(), run->store.progress())};
}

port::Task<base::Result<ControlReply>> answer_follow(Control* control, ControlRequest request) {
  const codec::Operation read_note{.code = codec::OpCode::get,
                                   .keyspace = gateway::resp::kBackupKeyspace,
                                   .key = gateway::resp::kRestoringKey};
  const base::Instant deadline = control->host.executor.now() + kPeerWaitLimit;
  OSTRAKA_CO_ASSIGN(const std::string note, co_await control->client.call(read_note, deadline));
  const bool is_restoring = !codec::begins_with_nil(note);
  const auto accept = [&](Draft& draft) { return accept_standby(draft, request, is_restoring); };
  OSTRAKA_CO_ASSIGN(const RoleRecord record, co_await control->agent.change(accept));
  co_return ControlReply{.pair = record.pairing.pair, .milliseconds = record.pairing.retention_ms};
}

port::Task<base::Result<ControlReply>> answer_demote(Control* control, ControlRequest request) {
  const RoleRecord record = control->agent.record();
  OSTRAKA_CO_TRY(check_pair(record, request.pair));
  const base::Instant arrived_at = control->host.executor.now();

  // After the switchover this cluster is the caller, so it must be able to log in to the other.
  const base::Result<ControlReply> greeted =
      co_await control->call(record.pairing.peer_addresses,
                             {.kind = ControlKind::hello, .pair = request.pair}, kCallBackLimit);
  if (!greeted.has_value()) {
    co_return base::fail(base::ErrorCode::invalid_argument,
                         "the primary cannot call this cluster, so it could not follow it (" +
                             reason_of(greeted.error()) +
                             "): check --advertise of 'ostraka standby follow', and the "
                             "primary's credentials for this cluster");
  }

  ControlReply reply;
  // A copy of the request may have stopped the writes already.
  if (control->agent.record().role == model::ClusterRole::primary) {
    reply.milliseconds = (control->host.executor.now() - arrived_at).as_milliseconds();
  }
  const auto accept = [&](Draft& draft) { return demote(draft, request); };
  OSTRAKA_CO_ASSIGN(reply.timestamp, co_await stop_writes(control, accept));
  co_return reply;
}

port::Task<base::Result<ControlReply>> answer_cancel(Control* control, ControlRequest request) {
  const auto accept = [&](Draft& draft) { return accept_cancel(draft, request); };
  OSTRAKA_CO_TRY(co_await control->agent.change(accept));
  const auto are_open = [&] { return !control->agent.record().state.is_opening; };
  OSTRAKA_CO_TRY(co_await wait_for_shards(control, are_open));
  co_return ControlReply();
}

port::Task<base::Result<ControlReply>> answer_handover(Control* control, ControlRequest request) {
  const auto accept = [&](Draft& draft) {
    return accept_handover(draft, request, final_change_in(control->agent, draft.record));
  };
  OSTRAKA_CO_TRY(co_await control->agent.change(accept));
  co_return ControlReply();
}

port::Task<base::Result<ControlReply>> answer_fence(Control* control, ControlRequest request) {
  const auto accept = [&](Draft& draft) { return accept_fence(draft, request); };
  OSTRAKA_CO_TRY(co_await stop_writes(control, accept));
  co_return ControlReply();
}

}  // namespace

port::Task<base::Result<ControlReply>> answer_peer(Control* control, ControlRequest request) {
  switch (request.kind) {
    case ControlKind::hello:
      return answer_hello(control, std::move(request));
    case ControlKind::inventory:
      return answer_inventory(control, std::move(request));
    case ControlKind::follow:
      return answer_follow(control, std::move(request));
    case ControlKind::demote:
      return answer_demote(control, std::move(request));
    case ControlKind::cancel:
      return answer_cancel(control, std::move(request));
    case ControlKind::handover:
      return answer_handover(control, std::move(request));
    case ControlKind::fence:
      return answer_fence(control, std::move(request));
  }
  OSTRAKA_UNREACHABLE("a decoded request has a known kind");
}

}  // namespace ostraka::standby
