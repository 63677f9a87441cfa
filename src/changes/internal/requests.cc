#include "changes/internal/requests.h"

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
  return base::is_retryable(code) || code == base::ErrorCode::unknown_outcome ||
         code == base::ErrorCode::session_expired;
}

}  // namespace

Requests::Requests(port::Executor& executor, Shards& shards, model::KeyspaceId keyspace)
    : executor_(executor), shards_(shards), keyspace_(keyspace), timer_(executor.make_timer([this] {
        for (const std::uint64_t number : std::exchange(to_repeat_, {})) {
          ask(number);
        }
      })) {}

void Requests::send(const codec::Operation& operation, Shards::OnResults done) {
  Pending pending{.request = {},
                  .position = std::string(operation.key),
                  .sent_at = executor_.now(),
                  .done = std::move(done)};
  pending.request.add(operation);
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
      results.has_value() ? codec::change_log_error_of(*results) : results.error();
  if (error.has_value()) {
    // The shards of a resharded database would refuse the request forever.
    if (const base::Result<Keyspace> keyspace = shards_.keyspace(keyspace_);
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
  return Holdup{.shard = shards_.shard_at(keyspace_, oldest.position),
                .reason = oldest.last_error.has_value()
                              ? "does not answer (" + oldest.last_error->to_string() + ")"
                              : "does not answer"};
}

}  // namespace ostraka::changes
