#include "routing/leaderless/requests/client_session.h"

#include "base/assert.h"
#include "base/hash.h"
#include "base/planted_bug.h"
#include "codec/command/result_value.h"
#include "routing/leaderless/requests/key_scan.h"
#include "routing/leaderless/requests/scan_pipeline.h"

#include <algorithm>
#include <utility>

namespace ostraka::leaderless {
namespace {

constexpr std::size_t kPartsAtOnceMax = 128;
constexpr std::size_t kResultBytesMax = 256U << 20;

router::ConsistencyLevel level_of(const router::Consistency& wanted) {
  return wanted.mark == nullptr || planted(base::PlantedBug::leaderless_session_ignored)
             ? wanted.replicas
             : level_in_session(wanted.replicas);
}

// Explains a failure for which the keyspace's quorum, or the client's level, might have sufficed.
base::Error explained(base::Error error, const router::Consistency& wanted) {
  if (error.code == base::ErrorCode::no_quorum &&
      level_of(wanted) == router::ConsistencyLevel::session) {
    error.context = "a session needs a majority of the key's owners at least";
  }
  return error;
}

}  // namespace

ClientSession::~ClientSession() {
  *alive_ = false;
  for (const Pending& pending : std::exchange(calls_, {})) {
    pending.call->complete(base::fail(base::ErrorCode::cancelled));
  }
}

void ClientSession::submit(router::Call& call) {
  Pending pending{.call = &call};
  codec::CommandReader command(call.command.view());
  for (codec::Operation operation; command.next(operation).value_or(false);) {
    pending.parts.push_back({.operation = operation});
  }
  if (pending.parts.empty() || pending.parts.size() != command.operation_count()) {
    call.complete(base::fail(base::ErrorCode::malformed, "command"));
    return;
  }
  call.reached = {};
  waiting_.push_back(calls_.insert(calls_.end(), std::move(pending)));
  begin_next_batch();
}

// A part may complete synchronously, and its client may then destroy the session.
void ClientSession::begin_next_batch() {
  if (std::exchange(is_beginning_, true)) {
    return;
  }
  const std::shared_ptr<bool> alive = alive_;
  while (*alive && !waiting_.empty() && busy_keys_.size() < kPartsAtOnceMax) {
    const Calls::iterator pending = waiting_.front();
    const codec::Operation& operation = pending->parts[pending->begun].operation;
    const std::uint64_t key = base::hash64(operation.key);
    if (is_scan(operation) ? !busy_keys_.empty()
                           : std::ranges::find(busy_keys_, key) != busy_keys_.end()) {
      break;
    }
    begin_next(pending, key);
  }
  if (*alive) {
    is_beginning_ = false;
  }
}

void ClientSession::begin_next(Calls::iterator pending, std::uint64_t key) {
  const std::size_t index = pending->begun++;
  if (pending->begun == pending->parts.size()) {
    waiting_.pop_front();
  }
  const codec::Operation& operation = pending->parts[index].operation;
  if (pending->error.has_value() || operation.code == codec::OpCode::log_time) {
    std::string now;
    codec::ResultWriter(now).integer(context_.wall_ms());
    on_done(pending, index, std::move(now), {});
    return;
  }
  busy_keys_.push_back(key);
  const router::Call& call = *pending->call;
  Request request{.command = call.command,
                  .operation = operation,
                  .level = level_of(call.consistency),
                  .deadline = call.deadline};
  auto on_ended = [this, alive = alive_, pending, index, key](base::Result<std::string> results,
                                                              router::QuorumAcks reached) {
    if (*alive) {
      std::erase(busy_keys_, key);
      pending->has_partial_effect = pending->has_partial_effect || results.has_value();
      on_done(pending, index, std::move(results), reached);
    }
    if (*alive) {
      begin_next_batch();
    }
  };
  if (is_scan(operation)) {
    start_scan(context_, coordinator_, std::move(request), std::move(on_ended));
  } else {
    coordinator_.start(std::move(request), std::move(on_ended));
  }
}

void ClientSession::on_done(Calls::iterator pending, std::size_t index,
                            base::Result<std::string> results, router::QuorumAcks reached) {
  router::Call& call = *pending->call;
  OSTRAKA_ASSERT(pending->ended < pending->begun, "each part of a command ends once");
  pending->result_bytes += results.has_value() ? results->size() : 0;
  if (results.has_value() && pending->result_bytes > kResultBytesMax) {
    results = base::fail(base::ErrorCode::too_large, "the reply");
  }
  if (results.has_value()) {
    pending->parts[index].results = *std::move(results);
  } else if (!pending->error.has_value() ||
             base::certainty_of(results.error().code) == base::Certainty::indefinite) {
    pending->error = explained(results.error(), call.consistency);
  }
  if (reached != router::QuorumAcks() &&
      (call.reached == router::QuorumAcks() || reached.owners < call.reached.owners)) {
    call.reached = reached;
  }
  if (++pending->ended < pending->parts.size()) {
    return;
  }
  Pending whole = std::move(*pending);
  calls_.erase(pending);
  if (whole.error.has_value()) {
    call.complete(whole.has_partial_effect && !call.read_only
                      ? base::fail(base::ErrorCode::unknown_outcome,
                                   "for some of the keys: " + whole.error->to_string())
                      : std::unexpected(*whole.error));
    return;
  }
  std::string& all = whole.parts.front().results;
  for (std::size_t i = 1; i < whole.parts.size(); ++i) {
    all += whole.parts[i].results;
  }
  call.complete(base::ByteView(all));
}

}  // namespace ostraka::leaderless
