#include "cluster/standby/lock/lock_seizure.h"

#include "port/task/combine.h"

#include <algorithm>
#include <optional>

namespace ostraka::standby {
namespace {

constexpr base::Duration kLockSeizureTime = base::Duration::seconds(3);
constexpr base::Duration kLockSeizurePause = base::Duration::milliseconds(100);

port::Task<base::Status> try_to_seize(LockStore* store, const Pairing* pairing) {
  while (true) {
    OSTRAKA_CO_ASSIGN(const LockView view, co_await store->read(std::nullopt));
    LockState taken = LockState::of(*pairing, LockPhase::taken);
    if (view.state.has_value() && view.state->supersedes(taken.term)) {
      if (view.holders == 0) {
        co_return {};
      }
      co_return base::fail(base::ErrorCode::busy,
                           "a node of the primary holds the lock until its lease ends");
    }
    if (view.state.has_value() && view.state->term == taken.term) {
      // The standby may have missed a change.
      taken.epoch = std::max(taken.epoch, view.state->epoch);
    }
    OSTRAKA_CO_TRY(co_await store->advance(view, taken));
  }
}

}  // namespace

port::Task<base::Status> seize_lock(HttpPorts ports, const Options* options, Pairing pairing) {
  LockStore store(ports, *options, pairing);
  base::Error last_error{base::ErrorCode::deadline_exceeded, "the lock's server"};
  const port::RetryPolicy policy{.on = port::RetryOn::any_error,
                                 .pause = kLockSeizurePause,
                                 .on_retry = [&](const base::Error& error) { last_error = error; }};
  const std::optional<base::Status> seized =
      co_await port::until(ports.executor.now() + kLockSeizureTime,
                           port::retry(policy, [&] { return try_to_seize(&store, &pairing); }));
  co_return seized.value_or(std::unexpected(last_error));
}

}  // namespace ostraka::standby
