#include "cluster/standby/roles/peer_requests.h"

#include "cluster/standby/roles/inventory.h"
#include "codec/command/result_value.h"
#include "gateway/resp/backup/backup_keys.h"

#include <utility>

namespace ostraka::standby {
namespace {

constexpr base::Duration kPeerWaitLimit = base::Duration::seconds(3);
constexpr base::Duration kCallBackLimit = base::Duration::seconds(2);

using Reply = Answer<ControlReply>;

// Replies with `reply()` once that has a value.
void reply_when(Control& control, const std::function<std::optional<ControlReply>()>& reply,
                const Reply& answer) {
  control.waiters.until([reply] { return reply().has_value(); }, kPeerWaitLimit,
                        [&control, reply, answer] {
                          if (std::optional<ControlReply> ready = reply()) {
                            answer(*std::move(ready));
                            return;
                          }
                          const std::string error = control.agent.describe().error;
                          answer(base::fail(base::ErrorCode::deadline_exceeded,
                                            error.empty() ? "its shards are slow" : error));
                        });
}

// The cluster's last change, if it has stopped writing in this role and attempt.
std::optional<codec::Timestamp> final_change_in(const Agent& agent, const RoleRecord& record) {
  const Run* const run = agent.run();
  const bool is_same = run != nullptr && run->record.role == record.role &&
                       run->record.pairing.pair == record.pairing.pair &&
                       run->record.state.attempt == record.state.attempt;
  return is_same ? run->final_change : std::nullopt;
}

base::Result<ControlReply> greeting_of(const base::Result<Status>& status, PairId pair) {
  OSTRAKA_ASSIGN(const Status now, status);
  OSTRAKA_TRY(check_pair(now.record, pair));
  return ControlReply{.timestamp = now.applied.value_or(0),
                      .milliseconds = now.lag_ms.value_or(-1),
                      .text = now.error};
}

void answer_hello(Control& control, const ControlRequest& request, const Reply& answer) {
  // A leader that has lost its quorum does not answer, and so counts as unreachable.
  control.current_status([pair = request.pair, answer](const base::Result<Status>& status) {
    answer(greeting_of(status, pair));
  });
}

void answer_inventory(Control& control, const ControlRequest& request, const Reply& answer) {
  control.current_status(
      [&control, pair = request.pair, answer](const base::Result<Status>& status) {
        base::Result<ControlReply> reply = greeting_of(status, pair);
        if (const Run* const run = control.agent.run(); reply.has_value() && run != nullptr) {
          reply = ControlReply{
              .milliseconds = status->is_stalled || status->is_stopped ? 1 : 0,
              .text = inventory_text(control.host.router.map().directory(), run->store.progress())};
        } else if (reply.has_value()) {
          reply = base::fail(base::ErrorCode::busy, "the standby is starting");
        }
        answer(std::move(reply));
      });
}

void answer_follow(Control& control, const ControlRequest& request, const Reply& answer) {
  codec::CommandBuilder read_note;
  read_note.add({.code = codec::OpCode::get,
                 .keyspace = gateway::resp::kBackupKeyspace,
                 .key = gateway::resp::kRestoringKey});
  control.client.ask(std::move(read_note), control.host.executor.now() + kPeerWaitLimit,
                     [&control, request, answer](const base::Result<std::string>& note) {
                       if (!note.has_value()) {
                         answer(std::unexpected(note.error()));
                         return;
                       }
                       control.change(
                           [request, is_restoring = !codec::begins_with_nil(*note)](Draft& draft) {
                             return accept_standby(draft, request, is_restoring);
                           },
                           answer,
                           [answer](const RoleRecord& record) {
                             answer(ControlReply{.pair = record.pairing.pair,
                                                 .milliseconds = record.pairing.retention_ms});
                           });
                     });
}

void stop_writes(Control& control, const ControlRequest& request, std::int64_t checked_ms,
                 const Reply& answer) {
  control.change([request](Draft& draft) { return demote(draft, request); }, answer,
                 [&control, checked_ms, answer](const RoleRecord& record) {
                   const auto reply = [&control, checked_ms, record] {
                     return final_change_in(control.agent, record)
                         .transform([checked_ms](codec::Timestamp last) {
                           return ControlReply{.timestamp = last, .milliseconds = checked_ms};
                         });
                   };
                   reply_when(control, reply, answer);
                 });
}

// After the switchover this cluster is the caller, so it must be able to log in to the other.
void answer_demote(Control& control, const ControlRequest& request, const Reply& answer) {
  const RoleRecord record = control.agent.record();
  if (base::Status paired = check_pair(record, request.pair); !paired.has_value()) {
    answer(std::unexpected(std::move(paired).error()));
    return;
  }
  const base::Instant arrived_at = control.host.executor.now();
  control.call(
      record.pairing.peer_addresses, {.kind = ControlKind::hello, .pair = request.pair},
      kCallBackLimit,
      [&control, request, arrived_at, answer](const base::Result<ControlReply>& greeted) {
        if (!greeted.has_value()) {
          answer(base::fail(base::ErrorCode::invalid_argument,
                            "the primary cannot call this cluster, so it could not follow it (" +
                                reason_of(greeted.error()) +
                                "): check --advertise of 'ostraka standby follow', and the "
                                "primary's credentials for this cluster"));
          return;
        }
        // A copy of the request may have stopped the writes already.
        const bool accepts_writes = control.agent.record().role == model::ClusterRole::primary;
        stop_writes(
            control, request,
            accepts_writes ? (control.host.executor.now() - arrived_at).as_milliseconds() : 0,
            answer);
      });
}

void answer_cancel(Control& control, const ControlRequest& request, const Reply& answer) {
  const auto reply = [&control] {
    return control.agent.record().state.is_opening ? std::nullopt : std::optional(ControlReply());
  };
  control.change(
      [request](Draft& draft) { return accept_cancel(draft, request); }, answer,
      [&control, reply, answer](const RoleRecord&) { reply_when(control, reply, answer); });
}

void answer_handover(Control& control, const ControlRequest& request, const Reply& answer) {
  control.change(
      [&agent = control.agent, request](Draft& draft) {
        return accept_handover(draft, request, final_change_in(agent, draft.record));
      },
      answer, [answer](const RoleRecord&) { answer(ControlReply()); });
}

void answer_fence(Control& control, const ControlRequest& request, const Reply& answer) {
  // NOLINTNEXTLINE(clang-analyzer-cplusplus.NewDeleteLeaks): the closure owns its std::function
  control.change([request](Draft& draft) { return accept_fence(draft, request); }, answer,
                 [&control, answer](const RoleRecord& record) {
                   const auto reply = [&control, record] {
                     return final_change_in(control.agent, record).transform([](codec::Timestamp) {
                       return ControlReply();
                     });
                   };
                   reply_when(control, reply, answer);
                 });
}

}  // namespace

void answer_peer(Control& control, const ControlRequest& request, const Reply& answer) {
  switch (request.kind) {
    case ControlKind::hello:
      answer_hello(control, request, answer);
      break;
    case ControlKind::inventory:
      answer_inventory(control, request, answer);
      break;
    case ControlKind::follow:
      answer_follow(control, request, answer);
      break;
    case ControlKind::demote:
      answer_demote(control, request, answer);
      break;
    case ControlKind::cancel:
      answer_cancel(control, request, answer);
      break;
    case ControlKind::handover:
      answer_handover(control, request, answer);
      break;
    case ControlKind::fence:
      answer_fence(control, request, answer);
      break;
  }
}

}  // namespace ostraka::standby
