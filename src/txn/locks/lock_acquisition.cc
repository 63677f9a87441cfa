#include "txn/locks/lock_acquisition.h"

#include "codec/command/result_value.h"
#include "codec/txn/steps.h"
#include "txn/commit/round.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::txn {
namespace {

// It points to `keys` and `id`.
RoundRequest request_for(const std::vector<codec::KeyName>& keys, base::ByteView id,
                         Claimant claimant, base::Instant deadline) {
  RoundRequest request{.deadline = deadline};
  for (const codec::KeyName& key : keys) {
    const codec::LockStep step{.keyspace = key.keyspace,
                               .key = key.key,
                               .id = id,
                               .rank = claimant.since,
                               .is_passing = claimant.is_passing};
    request.operations.push_back(step.encode());
  }
  return request;
}

class Claiming : public std::enable_shared_from_this<Claiming> {
 public:
  Claiming(Coordinator& coordinator, std::shared_ptr<Attempt> attempt,
           std::vector<codec::KeyName> keys, Claimant claimant,
           std::move_only_function<void(base::Status)> done)
      : coordinator_(coordinator),
        attempt_(std::move(attempt)),
        keys_(std::move(keys)),
        claimant_(claimant),
        done_(std::move(done)) {}

  void ask() {
    run_round(coordinator_, request_for(keys_, attempt_->id, claimant_, attempt_->deadline),
              [self = shared_from_this()](const RoundOutcome& outcome) { self->take(outcome); });
  }

 private:
  void take(const RoundOutcome& outcome) {
    if (outcome.error.has_value()) {
      done_(std::unexpected(*outcome.error));
      return;
    }
    waits_for_.clear();
    for (std::size_t i = 0; i < keys_.size(); ++i) {
      codec::ResultValue turn;
      if (!codec::ResultReader(outcome.answers[i]).take(turn) ||
          turn.kind != codec::ValueKind::integer) {
        done_(base::fail(base::ErrorCode::busy, "too many wait for the keys of a shard"));
        return;
      }
      if (turn.integer == 0) {
        waits_for_.push_back(i);
      }
    }
    renew_at_ = std::min(coordinator_.context.executor.now() + kClaimRenewal, attempt_->deadline);
    go_on();
  }

  void go_on() {
    const base::Instant now = coordinator_.context.executor.now();
    if (attempt_->is_abandoned) {
      done_(base::fail(base::ErrorCode::cancelled));
    } else if (waits_for_.empty() || now >= claimant_.waits_until) {
      done_({});
    } else if (const auto reason = coordinator_.errands.reason_to_end(attempt_->deadline)) {
      done_(std::unexpected(*reason));
    } else if (now >= renew_at_) {
      ask();
    } else {
      coordinator_.errands.wait_for_turn(keys_[waits_for_.back()], attempt_->id,
                                         std::min(renew_at_, claimant_.waits_until) - now,
                                         [self = shared_from_this()](bool has_turn) {
                                           if (has_turn) {
                                             self->waits_for_.pop_back();
                                           }
                                           self->go_on();
                                         });
    }
  }

  Coordinator& coordinator_;
  const std::shared_ptr<Attempt> attempt_;
  const std::vector<codec::KeyName> keys_;
  const Claimant claimant_;
  std::move_only_function<void(base::Status)> done_;
  std::vector<std::size_t> waits_for_;  // of the keys
  base::Instant renew_at_;
};

}  // namespace

void claim_keys(Coordinator& coordinator, std::shared_ptr<Attempt> attempt,
                const std::set<codec::KeyName>& keys, Claimant claimant,
                std::move_only_function<void(base::Status)> done) {
  std::vector<codec::KeyName> of_pieces;
  std::ranges::copy_if(keys, std::back_inserter(of_pieces), [](const codec::KeyName& key) {
    return model::is_partitioned(key.keyspace);
  });
  attempt->claimed.insert(of_pieces.begin(), of_pieces.end());
  std::make_shared<Claiming>(coordinator, std::move(attempt), std::move(of_pieces), claimant,
                             std::move(done))
      ->ask();
}

void renew_claims(Coordinator& coordinator, const Attempt& attempt, Claimant claimant,
                  port::Closure done) {
  struct Kept {
    std::string id;
    std::vector<codec::KeyName> keys;
  };
  auto kept = std::make_unique<Kept>(
      Kept{.id = attempt.id, .keys = {attempt.claimed.begin(), attempt.claimed.end()}});
  // Later it would be of no use, and could come behind the release.
  RoundRequest request = request_for(kept->keys, kept->id, claimant,
                                     coordinator.context.executor.now() + kClaimRenewal);
  run_round(
      coordinator, std::move(request),
      [held = std::move(kept), then = std::move(done)](const RoundOutcome&) mutable { then(); });
}

}  // namespace ostraka::txn
