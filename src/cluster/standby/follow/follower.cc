#include "cluster/standby/follow/follower.h"

#include "cluster/rate_limited_log.h"
#include "cluster/standby/follow/catalog_match.h"
#include "cluster/standby/follow/change_applier.h"
#include "cluster/standby/follow/confirmer.h"
#include "cluster/standby/follow/follower_task.h"
#include "cluster/standby/follow/group_copier.h"
#include "cluster/standby/follow/part_copier.h"
#include "cluster/standby/follow/puller.h"
#include "cluster/standby/follow/staging.h"
#include "cluster/standby/parts.h"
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

class Follower::Impl {
 public:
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

  void await(codec::Timestamp timestamp, OnDone done) {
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
    task_.reset();
    applier_.set_puller(nullptr);
    retry_at_ = {};
    is_copying_ = false;
    // Writes keep their order, so this one ends after those of the abandoned task.
    begin_task().write([](Progress& /*unchanged*/) {});
  }

  [[nodiscard]] FollowerStatus status() const;

 private:
  [[nodiscard]] const Progress& progress() const { return dependencies_.store.progress(); }
  void wake() { timer_->arm(std::max(dependencies_.executor.now(), retry_at_)); }

  template <typename Task = FollowerTask, typename... Arguments>
  Task& begin_task(Arguments&&... arguments) {
    is_task_running_ = true;
    working_since_ = std::min(working_since_, dependencies_.executor.now());
    auto task = std::make_unique<Task>(dependencies_, std::forward<Arguments>(arguments)...,
                                       [this](const base::Status& status) { end_task(status); });
    Task& begun = *task;
    task_ = std::move(task);
    return begun;
  }

  void end_task(const base::Status& status);
  void note_error(std::string& place, const base::Error& error);
  void watch_shards();
  void watch_records();

  void step();
  // Each returns whether it has begun a task.
  [[nodiscard]] bool finish_local_work();
  [[nodiscard]] bool set_fences();
  [[nodiscard]] bool match_catalog();
  [[nodiscard]] bool copy_part();
  [[nodiscard]] bool reveal_parts();
  [[nodiscard]] bool end_first_copy();
  [[nodiscard]] bool copy_groups();
  [[nodiscard]] bool apply_changes();

  void read_directory(std::optional<Catalog> catalog);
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
  cluster::RateLimitedLog log_;
  std::move_only_function<void(base::Error)> on_failed_;
  OnDone on_stopped_;
  OnDone on_reached_;
  codec::Timestamp awaited_ = 0;

  std::optional<Pairing> pairing_;  // of the local directory
  std::optional<Catalog> catalog_;  // of the latest pull
  bool is_catalog_matched_ = false;
  bool is_catalog_fresh_ = false;  // it was requested after await()
  bool are_fences_set_ = false;    // those of the visible parts, or the task is setting them
  bool is_fencing_ = false;
  bool ends_drops_ = false;  // for the next CatalogMatch
  ShardsByPlace shards_;
  std::optional<Fault> fault_;

  ChangeApplier applier_;
  GroupCopier groups_{dependencies_, applier_};
  std::unique_ptr<Confirmer> confirmer_;
  std::unique_ptr<FollowerTask> task_;
  bool is_task_running_ = false;
  bool is_copying_ = false;  // the task changes only a hidden part
  base::Duration pause_;
  base::Instant retry_at_;
  base::Instant working_since_ = base::Instant::never();  // without a change of the record
  Progress watched_;
  std::pair<model::AccessRecord, std::vector<model::CacheRecord>> local_settings_;

  std::string task_error_;
  std::string pull_error_;
  bool is_connected_ = false;
  std::uint64_t received_bytes_ = 0;
  std::unique_ptr<port::Timer> timer_;
  std::unique_ptr<port::Timer> watch_timer_;
};

void Follower::Impl::note_error(std::string& place, const base::Error& error) {
  place = error.to_string();
  log_.write(cluster::LogLevel::warning, "standby: " + place);
}

void Follower::Impl::end_task(const base::Status& status) {
  is_task_running_ = false;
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
  if (is_task_running_) {
    return;
  }
  task_.reset();
  if (const std::optional<base::Error> failure = dependencies_.store.failure()) {
    applier_.set_puller(nullptr);
    if (on_stopped_ != nullptr) {
      std::exchange(on_stopped_, nullptr)(std::unexpected(*failure));
    } else if (on_failed_ != nullptr) {
      std::exchange(on_failed_, nullptr)(*failure);
    }
    return;
  }
  if ((on_stopped_ == nullptr && on_failed_ == nullptr) || finish_local_work()) {
    return;
  }
  if (on_stopped_ != nullptr) {
    std::exchange(on_stopped_, nullptr)({});
    return;
  }
  confirmer_->update(progress(), pairing_->sync != SyncMode::off);
  if (set_fences()) {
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
  if (finish_local_work() ||
      (catalog_.has_value() && (match_catalog() || copy_part() || reveal_parts() ||
                                end_first_copy() || copy_groups() || apply_changes()))) {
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
bool Follower::Impl::finish_local_work() {
  const StagedTimestamp& staged = progress().staged;
  if (!pairing_.has_value()) {
    read_directory(std::nullopt);
  } else if (fault_.has_value()) {
    applier_.set_puller(nullptr);
    FollowerTask& task = begin_task();
    auto update = [fault = *fault_](Progress& record) {
      record.stop_reason = fault.reason + kCopyAgainAdvice;
      record.is_damaged = record.is_damaged || fault.is_damage;
    };
    task.write(std::move(update), {}, [this, &task] {
      log_.write(cluster::LogLevel::error, "standby: stopped, because " + progress().stop_reason);
      fault_.reset();
      are_fences_set_ = false;
      task.finish({});
    });
  } else if (staged.is_complete && !progress().is_damaged) {
    are_fences_set_ = false;
    begin_task<StagedApply>(pairing_->retention_ms).start();
  } else if (staged.timestamp != 0 && !applier_.is_staging()) {
    begin_task().write([](Progress& record) { record.staged = {}; },
                       discard_staged_command(staged));
  }
  return is_task_running_;
}

// A damaged copy is hidden, because it shows no state that the primary ever had.
bool Follower::Impl::set_fences() {
  if (std::exchange(are_fences_set_, true) || progress().visible_parts().empty()) {
    return false;
  }
  FenceOrder order{
      .parts = progress().consistent_parts(),
      .mode = progress().is_damaged ? codec::StandbyMode::loading : codec::StandbyMode::read_only,
      .retention_ms = pairing_->retention_ms,
      .expects_copy = true};
  FollowerTask& task = begin_task();
  is_fencing_ = true;
  task.fence(std::move(order), [this, &task](const FenceOutcome& outcome) {
    const bool is_news = !outcome.lost_writes.empty() && !progress().is_damaged;
    task.finish(is_news ? std::unexpected(lost_writes_error()) : base::Status());
  });
  return true;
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
          }};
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

void Follower::Impl::read_directory(std::optional<Catalog> catalog) {
  are_fences_set_ = are_fences_set_ && !ends_drops_;  // the step reveals parts
  auto on_matched = [this, catalog](Pairing pairing) {
    is_catalog_matched_ = catalog.has_value() && catalog_ == catalog;
    if (!pairing_.has_value() || pairing_->peer_addresses != pairing.peer_addresses) {
      dependencies_.link.set_addresses(pairing.peer_addresses);
    }
    are_fences_set_ = are_fences_set_ && pairing_->retention_ms == pairing.retention_ms;
    pairing_ = std::move(pairing);
  };
  begin_task<CatalogMatch>(std::move(catalog), std::move(on_matched))
      .start(std::exchange(ends_drops_, false));
}

bool Follower::Impl::match_catalog() {
  if (!is_catalog_matched_) {
    read_directory(catalog_);
  }
  return is_task_running_;
}

bool Follower::Impl::copy_part() {
  const auto part = std::ranges::find_if(
      progress().parts, [](const PartProgress& each) { return each.state < PartState::copied; });
  if (part == progress().parts.end()) {
    return false;
  }
  is_copying_ = true;
  is_catalog_matched_ = progress().retired.empty();  // they are hidden after the last copy
  begin_task<PartCopier>(*part, [this](std::size_t bytes) {
    is_connected_ = true;
    task_error_.clear();
    received_bytes_ += bytes;
  }).start();
  return true;
}

// The puller was made after the latest drop, because a drop changes the pulled parts.
bool Follower::Impl::has_passed_drops() const {
  const std::optional<codec::Timestamp> end = applier_.puller()->backlog_end();
  return end.has_value() && *end <= progress().applied &&
         std::ranges::all_of(progress().parts, [this](const PartProgress& part) {
           return part.copied_at <= progress().applied;
         });
}

// The fences open in the next step. They drain first, so that a part's MVCC history begins after
// the last transaction of its copy.
bool Follower::Impl::reveal_parts() {
  FenceOrder order{.mode = codec::StandbyMode::loading, .expects_copy = true, .drains = true};
  for (const PartProgress& part : progress().parts) {
    if (part.state == PartState::copied && part.copied_at <= progress().applied) {
      order.parts.push_back(part.local);
    }
  }
  if (progress().retired.empty() ? order.parts.empty() : !has_passed_drops()) {
    return false;
  }
  if (order.parts.empty()) {
    ends_drops_ = true;
    read_directory(catalog_);
    return true;
  }
  FollowerTask& task = begin_task();
  task.fence(order, [this, &task, revealed = order.parts](const FenceOutcome& outcome) {
    are_fences_set_ = false;
    is_catalog_matched_ = false;
    ends_drops_ = !progress().retired.empty() && outcome.lost_writes.empty();
    task.write([revealed, lost = outcome.lost_writes](Progress& record) {
      for (PartProgress& part : record.parts) {
        if (lost.contains(part.local)) {
          part = {.source = part.source, .local = part.local};
        } else if (record.retired.empty() &&
                   std::ranges::find(revealed, part.local) != revealed.end()) {
          part.state = PartState::visible;
        }
      }
      record.is_consistent = record.is_consistent || record.hidden_parts().empty();
    });
  });
  return true;
}

// If the last hidden part is dropped or excluded, no reveal marks the copy as consistent.
bool Follower::Impl::end_first_copy() {
  if (progress().is_consistent || !progress().hidden_parts().empty() || !has_passed_drops()) {
    return false;
  }
  begin_task().write([](Progress& record) { record.is_consistent = true; });
  return true;
}

bool Follower::Impl::copy_groups() {
  if (!groups_.has_work(/*is_hurried=*/on_reached_ != nullptr && progress().applied >= awaited_)) {
    return false;
  }
  begin_task<GroupCopier::Task>(groups_).start();
  return true;
}

bool Follower::Impl::apply_changes() {
  if (!applier_.has_work()) {
    return false;
  }
  applier_.run(begin_task());
  return true;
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
  const std::string holdup = is_task_running_ ? task_->holdup() : std::string();
  for (const std::string* const error :
       {&record.stop_reason, &task_error_, &holdup, &pull_error_}) {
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

void Follower::await(codec::Timestamp timestamp, OnDone done) {
  impl_->await(timestamp, std::move(done));
}

void Follower::stop(OnDone done) { impl_->stop(std::move(done)); }

port::Task<base::Status> Follower::reach(codec::Timestamp timestamp) {
  co_return co_await port::completion<base::Status>(
      [&](auto done) { impl_->await(timestamp, done); });
}

port::Task<base::Status> Follower::stop() {
  co_return co_await port::completion<base::Status>([&](auto done) { impl_->stop(done); });
}

}  // namespace ostraka::standby
