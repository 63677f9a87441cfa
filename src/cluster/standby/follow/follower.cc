#include "cluster/standby/follow/follower.h"

#include "base/assert.h"
#include "cluster/rate_limited_log.h"
#include "cluster/standby/follow/catalog_match.h"
#include "cluster/standby/follow/change_applier.h"
#include "cluster/standby/follow/confirmer.h"
#include "cluster/standby/follow/group_copier.h"
#include "cluster/standby/follow/keyspace_plan.h"
#include "cluster/standby/follow/part_copier.h"
#include "cluster/standby/follow/puller.h"
#include "cluster/standby/follow/settings_plan.h"
#include "cluster/standby/follow/staging.h"
#include "cluster/standby/parts.h"
#include "cluster/standby/shards/fence_round.h"
#include "port/task/task_group.h"
#include "port/task/wait.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

namespace ostraka::standby {
namespace {

constexpr base::Duration kShardWatchInterval = base::Duration::milliseconds(500);
constexpr const char* kPrimaryWentBack =
    "the primary no longer has the next changes, because it has gone back in time. To keep the "
    "standby's newer data, promote the standby. To discard that data";
// Longer than an election.
constexpr base::Duration kStalledAfter = base::Duration::seconds(3);
// How long a node of the primary may take to learn of a new pairing or term.
constexpr base::Duration kPairingSpread = base::Duration::seconds(2);
constexpr const char* kCopyAgainAdvice = ": copy again with 'standby follow --discard'";

using ShardsByPlace = std::map<std::pair<model::KeyspaceId, std::string>, model::ShardId>;

ShardsByPlace shards_by_place(const model::Directory& directory) {
  ShardsByPlace shards;
  for (const model::ShardRecord& shard : directory.shards) {
    if (!shard.expected && !shard.merged) {
      shards[{shard.bounds.keyspace, shard.bounds.lower}] = shard.id;
    }
  }
  return shards;
}

}  // namespace

// The follower runs one task at a time, and step() then chooses the next from the progress record.
// A task must not end while its write is in flight, or the next would start from an outdated
// record.
class Follower::Impl {
 public:
  using OnDone = std::move_only_function<void(base::Status)>;

  explicit Impl(FollowerDependencies dependencies)
      : dependencies_(std::move(dependencies)),
        log_(dependencies_.executor, dependencies_.log),
        applier_(dependencies_),
        timer_(dependencies_.executor.make_timer([this] { step(); })),
        watch_timer_(dependencies_.executor.make_timer([this] { watch_shards(); })) {}

  void start(std::move_only_function<void(base::Error)> on_failed) {
    on_failed_ = std::move(on_failed);
    confirmer_ = std::make_unique<Confirmer>(dependencies_.executor, dependencies_.link);
    watch_shards();
    wake();
  }

  void reach(codec::Timestamp timestamp, OnDone done) {
    awaited_ = timestamp;
    on_reached_ = std::move(done);
    is_catalog_fresh_ = false;
    if (applier_.puller() != nullptr) {
      applier_.puller()->hurry_to(timestamp);
    }
    wake();
  }

  void stop(OnDone done) {
    on_stopped_ = std::move(done);
    on_failed_ = nullptr;
    on_reached_ = nullptr;
    watch_timer_->disarm();
    confirmer_.reset();
    task_.cancel();
    applier_.set_puller(nullptr);
    retry_at_ = {};
    is_copying_ = false;
    // Writes keep their order, so this one ends after those of the abandoned task.
    begin_task(dependencies_.store.write([](Progress& /*unchanged*/) {}));
  }

  [[nodiscard]] FollowerStatus status() const;

 private:
  using Task = port::Task<base::Status>;

  [[nodiscard]] const Progress& progress() const { return dependencies_.store.progress(); }
  void wake() { timer_->arm(std::max(dependencies_.executor.now(), retry_at_)); }

  // Returns whether there is a task.
  bool begin_task(std::optional<Task> task);
  void end_task(const base::Status& status);
  void note_error(std::string& place, const base::Error& error);
  void watch_shards();
  void watch_records();

  void step();
  [[nodiscard]] std::optional<Task> next_local_task();
  [[nodiscard]] std::optional<Task> next_replication_task();
  Task store_fault();
  Task set_fences();
  // Without a catalog, it only reads the local pairing.
  Task match_catalog(std::optional<Catalog> catalog);
  Task copy(const PartProgress& part);
  Task reveal(std::vector<model::KeyspaceId> parts);
  port::Task<base::Result<FenceOutcome>> fence(FenceOrder order) {
    return run_fence_round(&dependencies_.router, &dependencies_.store, std::move(order),
                           &blocker_);
  }

  void keep_pulling();
  void on_pulled(Catalog catalog, std::string holdup, std::size_t bytes);
  [[nodiscard]] bool has_passed_drops() const;
  [[nodiscard]] std::string stall_advice() const;
  [[nodiscard]] bool is_ready_for_switchover() const;

  // Why following must end; not stored yet.
  struct Fault {
    std::string reason;
    bool is_damage = false;
  };

  const FollowerDependencies dependencies_;
  const base::Instant created_at_ = dependencies_.executor.now();
  cluster::RateLimitedLog log_;
  std::move_only_function<void(base::Error)> on_failed_;
  OnDone on_stopped_;
  OnDone on_reached_;
  codec::Timestamp awaited_ = 0;

  std::optional<Pairing> pairing_;  // of the local directory
  std::optional<Catalog> catalog_;  // of the latest pull
  bool is_catalog_matched_ = false;
  bool is_catalog_fresh_ = false;  // it was requested after reach()
  bool are_fences_set_ = false;    // those of the visible parts, or the task is setting them
  bool is_fencing_ = false;
  bool ends_drops_ = false;  // for the next match_catalog()
  ShardsByPlace shards_;
  std::optional<Fault> fault_;

  ChangeApplier applier_;
  GroupCopier groups_{dependencies_, applier_};
  std::unique_ptr<Confirmer> confirmer_;
  bool is_copying_ = false;  // the task changes only a hidden part
  base::Duration pause_;
  base::Instant retry_at_;
  base::Instant working_since_ = base::Instant::never();  // without a change of the record
  Progress watched_;
  std::pair<model::AccessRecord, std::vector<model::CacheRecord>> local_settings_;

  std::string task_error_;
  std::string blocker_;  // what the task's fence round is waiting for
  std::string pull_error_;
  bool is_connected_ = false;
  std::uint64_t received_bytes_ = 0;
  std::unique_ptr<port::Timer> timer_;
  std::unique_ptr<port::Timer> watch_timer_;
  port::TaskGroup task_{dependencies_.executor};
};

void Follower::Impl::note_error(std::string& place, const base::Error& error) {
  if (error.code == base::ErrorCode::identity_mismatch &&
      dependencies_.executor.now() < created_at_ + kPairingSpread) {
    return;
  }
  place = error.to_string();
  log_.write(cluster::LogLevel::warning, "standby: " + place);
}

bool Follower::Impl::begin_task(std::optional<Task> task) {
  if (!task.has_value()) {
    return false;
  }
  OSTRAKA_ASSERT(task_.empty(), "the follower runs one task at a time");
  working_since_ = std::min(working_since_, dependencies_.executor.now());
  blocker_.clear();
  task_.spawn(*std::move(task), [this](const base::Status& status) { end_task(status); });
  return true;
}

void Follower::Impl::end_task(const base::Status& status) {
  if (std::exchange(is_fencing_, false) && !status.has_value()) {
    are_fences_set_ = false;
  }
  const bool was_copying = std::exchange(is_copying_, false);
  if (status.has_value()) {
    task_error_.clear();
    pause_ = {};
    wake();
    return;
  }
  // `corruption` is repeated like other errors: it concerns one replica, which is then repaired.
  if (status.error().code == base::ErrorCode::history_diverged) {
    fault_ = {.reason = "the copy differs from the primary (" + status.error().context + ")",
              .is_damage = !was_copying};
  } else if (status.error().code != base::ErrorCode::stale_epoch || pause_ != base::Duration()) {
    note_error(task_error_, status.error());  // losing one race for the directory is normal
  }
  applier_.on_task_failed(status.error());
  if (was_copying) {  // the primary may have dropped the keyspace
    is_connected_ = false;
    catalog_.reset();
    applier_.set_puller(nullptr);
  }
  pause_ = next_retry_pause(pause_);
  retry_at_ = dependencies_.executor.now() + pause_;
  wake();
}

void Follower::Impl::watch_records() {
  watched_.fence_epoch = progress().fence_epoch;  // a repeated round is no progress
  if (std::exchange(watched_, progress()) != progress()) {
    working_since_ = std::max(working_since_, dependencies_.executor.now());
  }
  // A user or limit that was deleted here is copied again.
  const model::Directory& directory = dependencies_.router.map().directory();
  if (auto settings = std::pair(directory.access, directory.caches); settings != local_settings_) {
    local_settings_ = std::move(settings);
    is_catalog_matched_ = false;
    wake();
  }
}

// An unsafe recovery replaces a shard, and only a fence round finds out whether it has lost writes.
void Follower::Impl::watch_shards() {
  ShardsByPlace shards = shards_by_place(dependencies_.router.map().directory());
  const bool is_any_replaced = std::ranges::any_of(shards, [this](const auto& each) {
    const auto before = shards_.find(each.first);
    return before != shards_.end() && before->second != each.second;
  });
  shards_ = std::move(shards);
  watch_records();
  if (is_any_replaced) {
    are_fences_set_ = false;
    wake();
  }
  watch_timer_->arm(dependencies_.executor.now() + kShardWatchInterval);
}

void Follower::Impl::step() {
  if (!task_.empty()) {
    return;
  }
  if (const std::optional<base::Error> failure = dependencies_.store.failure()) {
    applier_.set_puller(nullptr);
    if (on_stopped_ != nullptr) {
      std::exchange(on_stopped_, nullptr)(std::unexpected(*failure));
    } else if (on_failed_ != nullptr) {
      std::exchange(on_failed_, nullptr)(*failure);
    }
    return;
  }
  if ((on_stopped_ == nullptr && on_failed_ == nullptr) || begin_task(next_local_task())) {
    return;
  }
  if (on_stopped_ != nullptr) {
    std::exchange(on_stopped_, nullptr)({});
    return;
  }
  confirmer_->update(progress(), pairing_->sync != SyncMode::off);
  if (!std::exchange(are_fences_set_, true) && !progress().visible_parts().empty()) {
    begin_task(set_fences());
    return;
  }
  if (!progress().stop_reason.empty()) {
    if (on_reached_ != nullptr) {
      std::exchange(on_reached_, nullptr)(base::fail(
          progress().is_damaged ? base::ErrorCode::corruption : base::ErrorCode::cursor_too_old,
          progress().stop_reason));
    }
    return;
  }
  keep_pulling();  // a new puller abandons a partly staged timestamp
  if (begin_task(next_local_task()) || begin_task(next_replication_task())) {
    return;
  }
  if (catalog_.has_value() || task_error_.empty()) {
    working_since_ = base::Instant::never();
  }
  if (on_reached_ != nullptr && catalog_.has_value() && is_catalog_fresh_ &&
      progress().applied >= awaited_ && is_ready_for_switchover()) {
    std::exchange(on_reached_, nullptr)({});
  }
}

// The work that needs no primary.
std::optional<Follower::Impl::Task> Follower::Impl::next_local_task() {
  if (!pairing_.has_value()) {
    return match_catalog(std::nullopt);
  }
  if (fault_.has_value()) {
    return store_fault();
  }
  const StagedTimestamp& staged = progress().staged;
  if (staged.is_complete && !progress().is_damaged) {
    are_fences_set_ = false;
    return apply_staged(&dependencies_, pairing_->retention_ms, &blocker_);
  }
  if (staged.timestamp != 0 && !applier_.is_staging()) {
    return dependencies_.store.write([](Progress& record) { record.staged = {}; },
                                     discard_staged_command(staged));
  }
  return std::nullopt;
}

// The work that follows from the primary's replies, by priority.
std::optional<Follower::Impl::Task> Follower::Impl::next_replication_task() {
  if (!catalog_.has_value()) {
    return std::nullopt;
  }
  if (!is_catalog_matched_) {
    return match_catalog(catalog_);
  }
  std::vector<model::KeyspaceId> caught_up;
  for (const PartProgress& part : progress().parts) {
    if (part.state < PartState::copied) {
      return copy(part);
    }
    if (part.state == PartState::copied && part.copied_at <= progress().applied) {
      caught_up.push_back(part.local);
    }
  }
  const bool has_drops = !progress().retired.empty();
  if (!caught_up.empty() && (!has_drops || has_passed_drops())) {
    return reveal(std::move(caught_up));
  }
  if (has_drops && has_passed_drops()) {
    ends_drops_ = true;
    return match_catalog(catalog_);
  }
  // If the last hidden part is dropped or excluded, no reveal marks the copy as consistent.
  if (!progress().is_consistent && progress().hidden_parts().empty() && has_passed_drops()) {
    return dependencies_.store.write([](Progress& record) { record.is_consistent = true; });
  }
  if (groups_.has_work(/*is_hurried=*/on_reached_ != nullptr && progress().applied >= awaited_)) {
    return groups_.run();
  }
  if (applier_.has_work()) {
    return applier_.run();
  }
  return std::nullopt;
}

port::Task<base::Status> Follower::Impl::store_fault() {
  applier_.set_puller(nullptr);
  auto update = [fault = *fault_](Progress& record) {
    record.stop_reason = fault.reason + kCopyAgainAdvice;
    record.is_damaged = record.is_damaged || fault.is_damage;
  };
  OSTRAKA_CO_TRY(co_await dependencies_.store.write(std::move(update)));
  log_.write(cluster::LogLevel::error, "standby: stopped, because " + progress().stop_reason);
  fault_.reset();
  are_fences_set_ = false;
  co_return {};
}

// A damaged copy is hidden, because it shows no state that the primary ever had.
port::Task<base::Status> Follower::Impl::set_fences() {
  FenceOrder order{
      .parts = progress().consistent_parts(),
      .mode = progress().is_damaged ? codec::StandbyMode::loading : codec::StandbyMode::read_only,
      .retention_ms = pairing_->retention_ms,
      .expects_copy = true};
  is_fencing_ = true;
  OSTRAKA_CO_ASSIGN(const FenceOutcome outcome, co_await fence(std::move(order)));
  co_return progress().is_damaged ? base::Status() : outcome.check_no_lost_writes();
}

port::Task<base::Status> Follower::Impl::match_catalog(std::optional<Catalog> catalog) {
  const bool ends_drops = std::exchange(ends_drops_, false);
  are_fences_set_ = are_fences_set_ && !ends_drops;  // the step reveals parts
  OSTRAKA_CO_ASSIGN(cluster::ReadDirectory now, co_await dependencies_.directory.read());
  OSTRAKA_CO_ASSIGN(Pairing pairing, decode_pairing(now.directory.standby.pairing));
  if (catalog.has_value()) {
    OSTRAKA_CO_ASSIGN(
        const bool has_changed,
        co_await step_towards_catalog(&dependencies_, std::move(now), &*catalog, ends_drops));
    if (has_changed) {
      co_return {};
    }
  }
  is_catalog_matched_ = catalog.has_value() && catalog_ == catalog;
  if (!pairing_.has_value() || pairing_->peer_addresses != pairing.peer_addresses) {
    dependencies_.link.set_addresses(pairing.peer_addresses);
  }
  are_fences_set_ = are_fences_set_ && pairing_->retention_ms == pairing.retention_ms;
  pairing_ = std::move(pairing);
  co_return {};
}

port::Task<base::Status> Follower::Impl::copy(const PartProgress& part) {
  is_copying_ = true;
  is_catalog_matched_ = progress().retired.empty();  // they are hidden after the last copy
  const auto on_reply = [this](std::size_t bytes) {
    is_connected_ = true;
    task_error_.clear();
    received_bytes_ += bytes;
  };
  return copy_part(&dependencies_, part, on_reply, &blocker_);
}

// The fences open in the next step. They drain first, so that a part's MVCC history begins after
// the last transaction of its copy.
port::Task<base::Status> Follower::Impl::reveal(std::vector<model::KeyspaceId> parts) {
  FenceOrder order{
      .parts = parts, .mode = codec::StandbyMode::loading, .expects_copy = true, .drains = true};
  OSTRAKA_CO_ASSIGN(const FenceOutcome outcome, co_await fence(std::move(order)));
  are_fences_set_ = false;
  is_catalog_matched_ = false;
  ends_drops_ = !progress().retired.empty() && outcome.lost_writes.empty();
  co_return co_await dependencies_.store.write([parts,
                                                lost = outcome.lost_writes](Progress& record) {
    for (PartProgress& part : record.parts) {
      if (lost.contains(part.local)) {
        part = {.source = part.source, .local = part.local};
      } else if (record.retired.empty() && std::ranges::find(parts, part.local) != parts.end()) {
        part.state = PartState::visible;
      }
    }
    record.is_consistent = record.is_consistent || record.hidden_parts().empty();
  });
}

void Follower::Impl::keep_pulling() {
  if (applier_.puller() != nullptr && applier_.puller()->parts() == pulled_parts(progress())) {
    return;
  }
  Puller::Listener listener{
      .on_reply =
          [this](Catalog catalog, std::string holdup, std::size_t bytes) {
            on_pulled(std::move(catalog), std::move(holdup), bytes);
          },
      .on_error =
          [this](const base::Error& error) {
            is_connected_ = false;
            if (error.code == base::ErrorCode::cursor_too_old) {
              fault_ =
                  fault_.value_or(Fault{.reason = "the primary no longer has the next changes"});
              wake();
            } else if (error.code == base::ErrorCode::history_diverged) {
              fault_ = fault_.value_or(Fault{.reason = kPrimaryWentBack});
              wake();
            } else {
              note_error(pull_error_,
                         {error.code, "cannot pull from the primary: " + error.context});
            }
          },
      .wants_settings =
          [this] {
            return dependencies_.cluster_version() >= model::kClusterVersionCompleteStandby;
          },
      .wants_parameters =
          [this] { return dependencies_.cluster_version() >= kClusterVersionStandbyParameters; }};
  applier_.set_puller(std::make_unique<Puller>(dependencies_.executor, dependencies_.link,
                                               progress(), std::move(listener),
                                               on_reached_ == nullptr ? 0 : awaited_));
}

void Follower::Impl::on_pulled(Catalog catalog, std::string holdup, std::size_t bytes) {
  is_connected_ = true;
  received_bytes_ += bytes;
  pull_error_ = holdup.empty() ? std::string() : "in the primary, " + std::move(holdup);
  if (catalog.next_keyspace < progress().source_next_keyspace) {
    fault_ = fault_.value_or(Fault{.reason = "the primary has lost keyspaces that it once had"});
  }
  is_catalog_fresh_ = true;
  std::erase_if(catalog.keyspaces, [this](const FollowedKeyspace& each) {
    return each.record.database >= router::kDefaultDatabases &&
           std::ranges::count(progress().excluded, each.record.name) > 0;
  });
  if (catalog_ != catalog) {
    catalog_ = std::move(catalog);
    is_catalog_matched_ = false;
  }
  wake();
}

// The puller was made after the latest drop, because a drop changes the pulled parts.
bool Follower::Impl::has_passed_drops() const {
  const std::optional<codec::Timestamp> end = applier_.puller()->backlog_end();
  return end.has_value() && *end <= progress().applied &&
         std::ranges::all_of(progress().parts, [this](const PartProgress& part) {
           return part.copied_at <= progress().applied;
         });
}

bool Follower::Impl::is_ready_for_switchover() const {
  const Progress& record = progress();
  return record.is_consistent && record.stop_reason.empty() && record.hidden_parts().empty() &&
         record.retired.empty() && record.staged.timestamp == 0 && are_fences_set_ &&
         !is_fencing_ && is_catalog_matched_;
}

// A transaction's error does not say which of its keyspaces has failed. Of the keyspaces with
// waiting changes, those with shared storage depend on more than this cluster.
std::string Follower::Impl::stall_advice() const {
  std::string advice;
  for (const PartProgress& part : progress().parts) {
    const model::KeyspaceRecord* const keyspace = dependencies_.router.map().keyspace(part.local);
    const bool is_waiting =
        part.state != PartState::visible || is_fencing_ ||
        std::ranges::count(progress().staged.keyspaces, part.local, &StagedChanges::keyspace) > 0 ||
        (applier_.puller() != nullptr &&
         std::ranges::count(applier_.puller()->queue(), part.source, &Segment::keyspace) > 0);
    if (is_waiting && keyspace != nullptr && !keyspace->store.empty()) {
      advice += fmt::format("; keyspace '{}' may be waiting for the store '{}'{}", keyspace->name,
                            keyspace->store, exclusion_advice(keyspace->name));
    }
  }
  return advice;
}

FollowerStatus Follower::Impl::status() const {
  const Progress& record = progress();
  FollowerStatus status{
      .state = record.is_consistent ? FollowerState::following : FollowerState::copying,
      .applied = record.applied,
      .is_connected = is_connected_,
      .is_ready_for_switchover = is_ready_for_switchover(),
      .applied_changes = applier_.applied_changes(),
      .received_bytes = received_bytes_};
  if (const std::optional<base::Instant> complete = applier_.complete_at()) {
    status.lag_ms =
        std::max<std::int64_t>((dependencies_.executor.now() - *complete).as_milliseconds(), 0);
  }
  for (const PartProgress& part : record.parts) {
    const model::KeyspaceRecord* const keyspace = dependencies_.router.map().keyspace(part.local);
    status.parts.push_back({.name = keyspace == nullptr ? std::string() : keyspace->name,
                            .state = part.state,
                            .copied_bytes = part.copied_bytes});
  }
  if (catalog_.has_value()) {
    status.unfollowed = catalog_->unfollowed;
  }
  std::ranges::copy(record.excluded, std::back_inserter(status.unfollowed));
  for (const std::string* const error :
       {&record.stop_reason, &task_error_, &blocker_, &pull_error_}) {
    status.error = status.error.empty() ? *error : status.error;
  }
  if (!record.stop_reason.empty()) {
    status.state = FollowerState::stopped;
  } else if (working_since_ <= dependencies_.executor.now() - kStalledAfter) {
    status.is_stalled = true;
    status.error = status.error.empty() ? "a shard of the standby does not answer" : status.error;
    status.error += is_catalog_matched_ || is_fencing_ ? stall_advice() : "";
  }
  return status;
}

Follower::Follower(FollowerDependencies dependencies)
    : impl_(std::make_unique<Impl>(std::move(dependencies))) {}

Follower::~Follower() = default;

void Follower::start(std::move_only_function<void(base::Error)> on_failed) {
  impl_->start(std::move(on_failed));
}

FollowerStatus Follower::status() const { return impl_->status(); }

port::Task<base::Status> Follower::reach(codec::Timestamp timestamp) {
  co_return co_await port::completion<base::Status>(
      [&](const auto& done) { impl_->reach(timestamp, done); });
}

port::Task<base::Status> Follower::stop() {
  co_return co_await port::completion<base::Status>([&](const auto& done) { impl_->stop(done); });
}

}  // namespace ostraka::standby
