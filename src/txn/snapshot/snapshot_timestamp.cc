#include "txn/snapshot/snapshot_timestamp.h"

#include "codec/txn/mvcc.h"
#include "codec/txn/steps.h"
#include "txn/commit/round.h"
#include "txn/commit/two_phase_commit.h"
#include "txn/locks/shard_lock.h"
#include "txn/snapshot/every_shard.h"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

namespace ostraka::txn {
namespace {

// Clients wait meanwhile: a shard that has just lost its leader must not hold up all others.
constexpr base::Duration kSealedAtMost = base::Duration::milliseconds(500);
constexpr base::Duration kSealedPerShard = base::Duration::milliseconds(1);

class MomentFixing : public std::enable_shared_from_this<MomentFixing> {
 public:
  MomentFixing(Coordinator& coordinator, std::shared_ptr<Attempt> attempt,
               std::vector<codec::Operation> operations, router::OnAnswer done)
      : coordinator_(coordinator),
        attempt_(std::move(attempt)),
        operations_(std::move(operations)),
        done_(std::move(done)),
        name_(sealing_name(coordinator, *attempt_)),
        encoded_name_(codec::encode_name(name_)) {}

  void start() {
    std::vector<codec::Operation> holds;
    holds.reserve(operations_.size());
    for (const codec::Operation& each : operations_) {
      const codec::RetainVersionsStep step{.keyspace = each.keyspace,
                                           .owner = each.key2,
                                           .duration_ms = each.number,
                                           .retain_from = each.number2};
      holds.push_back(step.encode());
    }
    ask_every_shard(coordinator_, std::move(holds), attempt_->deadline,
                    [self = shared_from_this()](const base::Result<PastStatuses>& statuses) {
                      statuses.has_value() ? self->on_held(*statuses)
                                           : self->done_(std::unexpected(statuses.error()));
                    });
  }

 private:
  struct Clock {
    codec::Moment now = 0;
    model::KeyspaceId keyspace = {};
  };
  static constexpr codec::Moment kNoBound = std::numeric_limits<codec::Moment>::max() / 2;

  void on_held(const PastStatuses& statuses) {
    SealRequest request{.name = name_, .keyspaces = {}, .deadline = {}};
    std::int64_t shards = 0;
    for (std::size_t i = 0; i < operations_.size(); ++i) {
      since_.push_back(std::ranges::max(statuses[i], {}, &codec::PastStatus::since).since);
      shards += static_cast<std::int64_t>(statuses[i].size());
      if (model::is_partitioned(operations_[i].keyspace)) {
        request.keyspaces.insert(operations_[i].keyspace);
      }
    }
    if ((operations_.front().flags & codec::kPastRenews) != 0) {
      answer();
      return;
    }
    if (const base::Status clocks = check_clocks(statuses); !clocks.has_value()) {
      done_(std::unexpected(clocks.error()));
      return;
    }
    unseal_at_ = std::min(attempt_->deadline, coordinator_.context.executor.now() + kSealedAtMost +
                                                  (kSealedPerShard * shards));
    request.deadline = unseal_at_;
    seal_keyspaces(coordinator_, attempt_, std::move(request),
                   [self = shared_from_this()](base::Result<Sealed> sealed) {
                     if (sealed.has_value()) {
                       self->on_sealed(*std::move(sealed));
                     } else {
                       self->give_up(sealed.error());
                     }
                   });
  }

  // A shard that is taken along stands at the moment until its log time has caught up: its history
  // would have no time for all that is written meanwhile.
  base::Status check_clocks(const PastStatuses& statuses) {
    if ((operations_.front().flags & codec::kPastAnyDistance) != 0) {
      return {};
    }
    Clock latest{.now = 0};
    Clock earliest{.now = kNoBound};  // of those with a history
    for (std::size_t i = 0; i < operations_.size(); ++i) {
      for (const codec::PastStatus& status : statuses[i]) {
        const Clock clock{.now = status.now, .keyspace = operations_[i].keyspace};
        latest = clock.now > latest.now ? clock : latest;
        earliest = status.policy_ms != 0 && clock.now < earliest.now ? clock : earliest;
      }
    }
    moment_max_ = earliest.now + codec::kMomentsApartMax;
    if (latest.now <= moment_max_) {
      return {};
    }
    const std::int64_t seconds = (latest.now - earliest.now) / codec::kMomentsPerMs / 1000;
    return base::fail(base::ErrorCode::clocks_differ,
                      shard_of(latest.keyspace) + " is " + std::to_string(seconds) +
                          " s ahead of " + shard_of(earliest.keyspace) + ", which keeps history");
  }

  [[nodiscard]] std::string shard_of(model::KeyspaceId keyspace) const {
    if (!model::is_partitioned(keyspace)) {
      return "the home shard";
    }
    const model::KeyspaceRecord* const record = coordinator_.context.map().keyspace(keyspace);
    return record == nullptr ? "a shard" : "a shard of keyspace '" + record->name + "'";
  }

  void on_sealed(Sealed sealed) {
    shards_ = std::move(sealed.shards);
    moment_ = sealed.moments.latest;
    if (moment_ > moment_max_) {  // a clock has jumped just now: the next try says which
      coordinator_.release(name_, shards_, {});
      done_(base::fail(base::ErrorCode::conflict));
      return;
    }
    const auto home =
        std::ranges::find_if_not(operations_, model::is_partitioned, &codec::Operation::keyspace);
    if (home == operations_.end()) {
      unseal();
      return;
    }
    codec::Operation fix = *home;
    fix.deadline_ms = moment_;
    coordinator_.errands.ask({.shard = model::kHomeShard,
                              .command = base::Buffer::take(codec::command_of({&fix, 1})),
                              .deadline = unseal_at_},
                             [self = shared_from_this()](const router::Answer& answer) {
                               self->on_fixed_at_home(answer);
                             });
  }

  void on_fixed_at_home(const router::Answer& answer) {
    const auto fixed = codec::read_fixed_moment(router::view_of(answer).value_or(""));
    if (!fixed.has_value()) {
      coordinator_.release(name_, shards_, {});
      give_up(answer.has_value() ? base::Error{base::ErrorCode::conflict, {}} : answer.error());
      return;
    }
    moment_ = fixed->moment;
    unseal();
  }

  // A shard whose seal was given up meanwhile may have written at that moment, behind others.
  void unseal() {
    RoundRequest request{.deadline = coordinator_.background_deadline(), .is_clearing_up = true};
    for (const codec::KeyName& shard : shards_) {
      const codec::UnlockShardStep step{.keyspace = shard.keyspace,
                                        .position = shard.key,
                                        .name = encoded_name_,
                                        .resolution = {.timestamp = moment_}};
      request.operations.push_back(step.encode());
    }
    run_round(coordinator_, std::move(request),
              [self = shared_from_this()](const RoundOutcome& outcome) {
                const bool was_sealed =
                    std::ranges::all_of(outcome.answers, [](const std::string& answer) {
                      return answer.starts_with(static_cast<char>(codec::ValueKind::ok));
                    });
                was_sealed ? self->answer() : self->done_(base::fail(base::ErrorCode::conflict));
              });
  }

  // What has failed for the short time that it had gets another try.
  void give_up(const base::Error& error) {
    const bool is_late = coordinator_.context.executor.now() >= unseal_at_;
    done_(is_late ? base::fail(base::ErrorCode::conflict) : std::unexpected(not_committed(error)));
  }

  void answer() {
    std::string results;
    codec::ResultWriter out(results);
    for (const codec::Moment since : since_) {
      codec::write_fixed_moment({.moment = moment_, .since = since}, out);
    }
    done_(std::move(results));
  }

  Coordinator& coordinator_;
  const std::shared_ptr<Attempt> attempt_;
  const std::vector<codec::Operation> operations_;
  router::OnAnswer done_;
  const codec::TransactionName name_;
  const std::string encoded_name_;
  std::vector<codec::Moment> since_;    // by operation
  std::vector<codec::KeyName> shards_;  // that are sealed
  base::Instant unseal_at_;
  codec::Moment moment_ = 0;
  codec::Moment moment_max_ = kNoBound;
};

}  // namespace

bool only_fixes_moment(const std::vector<codec::Operation>& operations) {
  return !operations.empty() && std::ranges::all_of(operations, [](const codec::Operation& each) {
    return each.code == codec::OpCode::fix_moment;
  });
}

void fix_moment(Coordinator& coordinator, std::shared_ptr<Attempt> attempt,
                std::vector<codec::Operation> operations, router::OnAnswer done) {
  std::make_shared<MomentFixing>(coordinator, std::move(attempt), std::move(operations),
                                 std::move(done))
      ->start();
}

}  // namespace ostraka::txn
