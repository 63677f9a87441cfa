#include "routing/changes/internal/requests.h"

#include "codec/changes/change_log.h"

#include <algorithm>
#include <utility>

namespace ostraka::changes {
namespace {

constexpr base::Duration kRepeatPauseMin = base::Duration::milliseconds(20);
constexpr base::Duration kRepeatPauseMax = base::Duration::milliseconds(250);
constexpr base::Duration kOverdueAfter = base::Duration::milliseconds(250);

// An unknown outcome and an expired session are final for most writes, but not for idempotent ones.
bool may_pass(base::ErrorCode code) {
  // The cluster may have been replaced, which a consumer must not take for a quiet stream.
  if (code == base::ErrorCode::loading || code == base::ErrorCode::lock_not_held) {
    return false;
  }
  return base::is_retryable(code) || code == base::ErrorCode::unknown_outcome ||
         code == base::ErrorCode::session_expired;
}

// The first operation of a command can fail while the others succeed.
std::optional<base::Error> error_of_first(base::ByteView results) {
  const base::Result<base::ByteView> first = codec::take_value(results);
  return first.has_value() ? codec::change_log_error_of(*first) : first.error();
}

}  // namespace

Requests::Requests(port::Executor& executor, Shards& shards)
    : executor_(executor), shards_(shards), timer_(executor.make_timer([this] {
        for (const std::uint64_t number : std::exchange(to_repeat_, {})) {
          ask(number);
        }
      })) {}

void Requests::send(std::span<const codec::Operation> operations, Shards::OnResults done) {
  Pending pending{.request = {},
                  .keyspace = operations.front().keyspace,
                  .position = std::string(operations.front().key),
                  .sent_at = executor_.now(),
                  .done = std::move(done)};
  for (const codec::Operation& operation : operations) {
    pending.request.add(operation);
  }
  pending_.emplace(++sent_, std::move(pending));
  ask(sent_);
}

void Requests::ask(std::uint64_t number) {
  shards_.ask(pending_.at(number).request,
              [alive = std::weak_ptr(alive_), number](const base::Result<std::string>& results) {
                if (const std::shared_ptr<Requests*> self = alive.lock()) {
                  (*self)->on_results(number, results);
                }
              });
}

void Requests::on_results(std::uint64_t number, const base::Result<std::string>& results) {
  Pending& pending = pending_.at(number);
  std::optional<base::Error> error =
      results.has_value() ? error_of_first(*results) : results.error();
  if (error.has_value()) {
    // The shards of a resharded database would refuse the request forever.
    if (const base::Result<Keyspace> keyspace = shards_.keyspace(pending.keyspace);
        !keyspace.has_value()) {
      error = keyspace.error();
    }
  }
  if (error.has_value() && may_pass(error->code)) {
    pending.last_error = std::move(error);
    if (to_repeat_.empty()) {
      const base::Instant now = executor_.now();
      timer_->arm(now + std::clamp((now - pending.sent_at) / 4, kRepeatPauseMin, kRepeatPauseMax));
    }
    to_repeat_.push_back(number);
    return;
  }
  Shards::OnResults done = std::move(pending.done);
  pending_.erase(number);
  error.has_value() ? done(std::unexpected(*error)) : done(results);
}

std::optional<Holdup> Requests::holdup() const {
  if (pending_.empty() || executor_.now() - pending_.begin()->second.sent_at < kOverdueAfter) {
    return std::nullopt;
  }
  const Pending& oldest = pending_.begin()->second;
  return Holdup{.shard = shards_.shard_at(oldest.keyspace, oldest.position),
                .reason = oldest.last_error.has_value()
                              ? "does not answer (" + oldest.last_error->to_string() + ")"
                              : "does not answer"};
}

}  // namespace ostraka::changes
