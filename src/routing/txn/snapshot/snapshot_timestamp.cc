#include "routing/txn/snapshot/snapshot_timestamp.h"

#include "codec/scan/scan_page.h"
#include "codec/txn/mvcc.h"
#include "codec/txn/read_steps.h"
#include "codec/txn/steps.h"
#include "routing/txn/commit/round.h"
#include "routing/txn/commit/two_phase_commit.h"
#include "routing/txn/locks/shard_lock.h"
#include "routing/txn/snapshot/scan_timestamp.h"
#include "routing/txn/snapshot/shard_broadcast.h"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

namespace ostraka::txn {
namespace {

// Clients are blocked meanwhile, so a shard that has lost its leader must not stall the others.
constexpr base::Duration kShardLockTimeMin = base::Duration::milliseconds(500);
constexpr base::Duration kShardLockTimePerShard = base::Duration::milliseconds(1);
// The first shard, the other shards, a wait for write intents, and the meta shard.
constexpr std::int64_t kShardLockRounds = 4;
// Below the lease of a shard lock, and below the time limit of the commands that wait for it.
constexpr base::Duration kShardLockTimeMax = base::Duration::seconds(3);

// With a fixed limit, every attempt would fail in a cluster with distant nodes or slow disks.
base::Duration shard_lock_time(base::Duration round, std::int64_t shards) {
  return std::clamp(round * kShardLockRounds, kShardLockTimeMin, kShardLockTimeMax) +
         (kShardLockTimePerShard * shards);
}

class SnapshotTimestampRun : public std::enable_shared_from_this<SnapshotTimestampRun> {
 public:
  SnapshotTimestampRun(Coordinator& coordinator, std::shared_ptr<TxnAttempt> attempt,
                       std::vector<codec::Operation> operations, router::OnAnswer done)
      : coordinator_(coordinator),
        attempt_(std::move(attempt)),
        operations_(std::move(operations)),
        done_(std::move(done)),
        name_(make_shard_lock_meta(coordinator, *attempt_)),
        encoded_txn_meta_(codec::encode_txn_meta(name_)) {}

  void start() {
    std::vector<codec::Operation> holds;
    holds.reserve(operations_.size());
    for (const codec::Operation& each : operations_) {
      holds.push_back(codec::ChooseTimestampStep::decode(each).retention().encode());
    }
    broadcast_to_shards(coordinator_, std::move(holds), attempt_->deadline,
                        [self = shared_from_this()](const base::Result<MvccStatuses>& statuses) {
                          statuses.has_value() ? self->on_held(*statuses)
                                               : self->done_(std::unexpected(statuses.error()));
                        });
  }

 private:
  struct Clock {
    codec::Timestamp now = 0;
    model::KeyspaceId keyspace = {};
  };
  static constexpr codec::Timestamp kNoBound = std::numeric_limits<codec::Timestamp>::max() / 2;

  void on_held(const MvccStatuses& statuses) {
    ShardLockRequest request{.name = name_, .keyspaces = {}, .deadline = {}};
    std::int64_t shards = 0;
    for (std::size_t i = 0; i < operations_.size(); ++i) {
      since_.push_back(std::ranges::max(statuses[i], {}, &codec::MvccStatus::since).since);
      shards += static_cast<std::int64_t>(statuses[i].size());
      if (model::is_partitioned(operations_[i].keyspace)) {
        request.keyspaces.insert(operations_[i].keyspace);
      }
    }
    if (codec::ChooseTimestampStep::decode(operations_.front()).only_renews) {
      answer();
      return;
    }
    if (const base::Status clocks = check_clocks(statuses); !clocks.has_value()) {
      done_(std::unexpected(clocks.error()));
      return;
    }
    const base::Instant now = coordinator_.context.executor.now();
    unlock_at_ = std::min(attempt_->deadline, now + shard_lock_time(now - started_at_, shards));
    request.deadline = unlock_at_;
    lock_keyspaces(coordinator_, attempt_, std::move(request),
                   [self = shared_from_this()](base::Result<LockedShards> shard_locks) {
                     if (shard_locks.has_value()) {
                       self->on_shards_locked(*std::move(shard_locks));
                     } else {
                       self->give_up(shard_locks.error());
                     }
                   });
  }

  // A shard whose clock is pushed forward stays at that timestamp until its log time catches up.
  // Its history could not distinguish the writes of that period by time.
  base::Status check_clocks(const MvccStatuses& statuses) {
    if (codec::ChooseTimestampStep::decode(operations_.front()).ignores_clock_skew) {
      return {};
    }
    Clock latest{.now = 0};
    Clock earliest{.now = kNoBound};  // among the shards that retain history
    for (std::size_t i = 0; i < operations_.size(); ++i) {
      for (const codec::MvccStatus& status : statuses[i]) {
        const Clock clock{.now = status.now, .keyspace = operations_[i].keyspace};
        latest = clock.now > latest.now ? clock : latest;
        earliest = status.retention_ms != 0 && clock.now < earliest.now ? clock : earliest;
      }
    }
    timestamp_max_ = earliest.now + codec::kTimestampSkewMax;
    if (latest.now <= timestamp_max_) {
      return {};
    }
    const std::int64_t seconds = (latest.now - earliest.now) / codec::kTimestampsPerMs / 1000;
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

  void on_shards_locked(LockedShards shard_locks) {
    shards_ = std::move(shard_locks.shards);
    timestamp_ = shard_locks.timestamps.latest;
    if (timestamp_ > timestamp_max_) {  // a clock just jumped; the retry reports which
      coordinator_.resolve(name_, shards_, {});
      done_(base::fail(base::ErrorCode::conflict));
      return;
    }
    const auto meta_shard =
        std::ranges::find_if_not(operations_, model::is_partitioned, &codec::Operation::keyspace);
    if (meta_shard == operations_.end()) {
      unlock_shards();
      return;
    }
    auto step = codec::ChooseTimestampStep::decode(*meta_shard);
    step.at_least = timestamp_;
    const codec::Operation choose = step.encode();
    coordinator_.async_calls.ask({.shard = model::kMetaShard,
                                  .command = base::Buffer::take(codec::command_of({&choose, 1})),
                                  .deadline = unlock_at_},
                                 [self = shared_from_this()](const router::Answer& answer) {
                                   self->on_meta_shard_timestamp(answer);
                                 });
  }

  void on_meta_shard_timestamp(const router::Answer& answer) {
    const auto fixed = codec::read_snapshot_timestamp(router::view_of(answer).value_or(""));
    if (!fixed.has_value()) {
      coordinator_.resolve(name_, shards_, {});
      give_up(answer.has_value() ? base::Error{base::ErrorCode::conflict, {}} : answer.error());
      return;
    }
    timestamp_ = fixed->timestamp;
    unlock_shards();
  }

  // Fails if a lock has expired: that shard may have written at the timestamp after other shards
  // wrote above it.
  void unlock_shards() {
    RoundRequest request{.deadline = coordinator_.background_deadline(),
                         .is_background_cleanup = true};
    for (const codec::QualifiedKey& shard : shards_) {
      const codec::UnlockShardStep step{.keyspace = shard.keyspace,
                                        .position = shard.key,
                                        .name = encoded_txn_meta_,
                                        .resolution = {.timestamp = timestamp_}};
      request.operations.push_back(step.encode());
    }
    run_round(coordinator_, std::move(request),
              [self = shared_from_this()](const RoundOutcome& outcome) {
                const bool was_locked =
                    std::ranges::all_of(outcome.answers, [](const std::string& answer) {
                      return answer.starts_with(static_cast<char>(codec::ValueKind::ok));
                    });
                was_locked ? self->answer() : self->done_(base::fail(base::ErrorCode::conflict));
              });
  }

  // A failure caused by the short lock deadline becomes `conflict`, so that the caller retries.
  void give_up(const base::Error& error) {
    const bool is_late = coordinator_.context.executor.now() >= unlock_at_;
    done_(is_late ? base::fail(base::ErrorCode::conflict) : std::unexpected(not_committed(error)));
  }

  void answer() {
    std::string results;
    codec::ResultWriter out(results);
    for (const codec::Timestamp since : since_) {
      codec::write_snapshot_timestamp({.timestamp = timestamp_, .since = since}, out);
    }
    done_(std::move(results));
  }

  Coordinator& coordinator_;
  const std::shared_ptr<TxnAttempt> attempt_;
  const std::vector<codec::Operation> operations_;
  router::OnAnswer done_;
  const codec::TxnMeta name_;
  const std::string encoded_txn_meta_;
  const base::Instant started_at_ = coordinator_.context.executor.now();
  std::vector<codec::Timestamp> since_;      // one per operation
  std::vector<codec::QualifiedKey> shards_;  // the locked shards
  base::Instant unlock_at_;
  codec::Timestamp timestamp_ = 0;
  codec::Timestamp timestamp_max_ = kNoBound;
};

}  // namespace

bool only_chooses_snapshot_timestamp(const std::vector<codec::Operation>& operations) {
  return !operations.empty() && std::ranges::all_of(operations, [](const codec::Operation& each) {
    return each.code == codec::OpCode::choose_snapshot_timestamp;
  });
}

void choose_snapshot_timestamp(Coordinator& coordinator, std::shared_ptr<TxnAttempt> attempt,
                               std::vector<codec::Operation> operations, router::OnAnswer done) {
  if (operations.size() == 1 && codec::is_for_parallel_scan(operations.front())) {
    choose_scan_timestamp(coordinator, operations.front(), attempt->deadline, std::move(done));
    return;
  }
  std::make_shared<SnapshotTimestampRun>(coordinator, std::move(attempt), std::move(operations),
                                         std::move(done))
      ->start();
}

}  // namespace ostraka::txn
