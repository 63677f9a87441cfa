#include "cluster/standby/roles/agent.h"

#include "cluster/standby/follow/drop_keyspaces.h"
#include "cluster/standby/parts.h"
#include "cluster/standby/roles/inventory.h"
#include "cluster/standby/roles/promotion.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ostraka::standby {
namespace {

constexpr base::Duration kFailedRunPause = base::Duration::milliseconds(250);
constexpr base::Duration kRunErrorShownFor = base::Duration::seconds(3);
// A change must not take effect long after its caller has given up.
constexpr base::Duration kQueuedChangeLimit = base::Duration::seconds(4);
constexpr std::size_t kQueuedChangesMax = 64;

RoleRecord role_record_in(const model::Directory& directory) {
  return decode_role_record(directory.standby).value_or(RoleRecord{.role = directory.standby.role});
}

bool needs_run(const RoleRecord& record) {
  return record.role != model::ClusterRole::primary || record.is_paired() ||
         record.state.is_opening || record.must_fence_old_primary();
}

bool is_same_standing(const RoleRecord& a, const RoleRecord& b) {
  return a.role == b.role && a.pairing.pair == b.pairing.pair;
}

std::unique_ptr<Duty> make_role_duty(Run& run, const model::Directory& directory) {
  switch (run.record.role) {
    case model::ClusterRole::primary:
      break;
    case model::ClusterRole::standby:
      return make_standby_duty(run);
    case model::ClusterRole::demoting:
      return make_demoting_duty(run, directory);
    case model::ClusterRole::promoting:
      return make_promoting_duty(run);
    case model::ClusterRole::fenced:
      return make_fenced_duty(run, directory);
  }
  return make_primary_role_duty(run, directory);
}

}  // namespace

Agent::Agent(const Host& host)
    : host_(host), timer_(host.executor.make_timer([this] { proceed(); })) {}

Agent::~Agent() = default;

void Agent::on_cluster_changed() {
  // The node may lead again before the timer fires, and another leader may have had runs meanwhile.
  must_end_run_ = must_end_run_ || (run_ != nullptr && !host_.leads_meta_shard());
  if (run_ != nullptr || has_work()) {
    wake();
  }
}

void Agent::stop() {
  is_stopped_ = true;
  timer_->disarm();
  if (is_changing_) {
    finish_first(base::fail(base::ErrorCode::unknown_outcome, "the node is shutting down"));
  }
  end_run();
  refuse_changes(base::Instant::never(), {base::ErrorCode::shutting_down, {}});
}

void Agent::change(Decide decide, Callback<RoleRecord> done) {
  if (is_stopped_) {
    done(base::fail(base::ErrorCode::shutting_down));
  } else if (host_.cluster_version() < model::kClusterVersionStandby) {
    done(base::fail(base::ErrorCode::unsupported,
                    "standby replication needs cluster version 5: upgrade every node, and see "
                    "--raise-version-after"));
  } else if (changes_.size() >= kQueuedChangesMax) {
    done(base::fail(base::ErrorCode::busy, "too many role changes are waiting"));
  } else {
    changes_.push_back({.decide = std::move(decide),
                        .done = std::move(done),
                        .deadline = host_.executor.now() + kQueuedChangeLimit});
    wake();
  }
}

bool Agent::is_starting() const { return must_end_run_ || (run() == nullptr && has_work()); }

RoleRecord Agent::record() const { return role_record_in(host_.router.map().directory()); }

Status Agent::describe(const model::Directory& directory) const {
  Status status{.record = role_record_in(directory)};
  if (status.record.is_paired() && status.record.role == model::ClusterRole::primary) {
    status.unfollowed = unfollowed_keyspaces(directory);
  }
  if (const std::optional<LostWrites>& lost = status.record.state.lost) {
    const std::vector<model::Member> members = host_.members();
    const auto member = std::ranges::find(members, lost->node, &model::Member::id);
    status.lost_writes_node = member == members.end() ? "" : member->name;
  }
  if (run() != nullptr && is_same_standing(run_->record, status.record)) {
    for (const std::unique_ptr<Duty>& duty : duties_) {
      duty->describe(status);
    }
  }
  if (host_.executor.now() < error_until_) {
    note_error(error_, status);
  }
  return status;
}

bool Agent::has_work() const {
  if (is_stopped_ || !host_.leads_meta_shard()) {
    return false;
  }
  // A record that cannot be decoded fails its run, which reports that.
  const base::Result<RoleRecord> stored =
      decode_role_record(host_.router.map().directory().standby);
  return !changes_.empty() || !stored.has_value() || needs_run(*stored);
}

bool Agent::is_run_outdated() const {
  return must_end_run_ || run_->store.failure().has_value() || !has_work();
}

void Agent::proceed() {
  if (is_stopped_ || is_changing_) {
    return;
  }
  if (run_ != nullptr && is_run_outdated()) {
    end_run();
  }
  const base::Instant now = host_.executor.now();
  if (!host_.leads_meta_shard()) {
    refuse_changes(base::Instant::never(), {base::ErrorCode::not_leader, {}});
    return;
  }
  refuse_changes(now, {base::ErrorCode::busy,
                       now < error_until_ ? error_ : "the meta shard is slow or unavailable"});
  if (run_ == nullptr && has_work()) {
    if (now < next_run_at_) {
      timer_->arm(next_run_at_);
    } else {
      start_run();
    }
    return;
  }
  for (const std::unique_ptr<Duty>& duty : duties_) {
    duty->on_cluster_changed();
  }
  if (run() != nullptr && !must_end_run_ && !changes_.empty()) {
    is_changing_ = true;
    read_directory(&Agent::decide_first);
  }
}

void Agent::start_run() {
  const auto commit = [this](Decide decide, port::Closure then) {
    auto done = [this, then = std::move(then)](const base::Result<RoleRecord>& result) mutable {
      if (!result.has_value()) {
        fail_run(result.error());
      } else if (then && !must_end_run_) {
        then();
      }
    };
    changes_.push_back({.decide = std::move(decide),
                        .done = std::move(done),
                        .deadline = base::Instant::never(),
                        .is_of_run = true});
    wake();
  };
  run_ = std::make_shared<Run>(host_, switchover_, commit, std::bind_front(&Agent::fail_run, this));
  run_->store.open([this](const base::Status& opened) {
    if (opened.has_value()) {
      read_directory(&Agent::start_duties);
    } else {
      fail_run(opened.error());
    }
  });
}

void Agent::read_directory(void (Agent::*then)(const cluster::ReadDirectory&)) {
  host_.directory.read([this, run = std::weak_ptr<Run>(run_),
                        then](const base::Result<cluster::ReadDirectory>& now) {
    if (run.expired()) {
      return;
    }
    if (now.has_value()) {
      (this->*then)(*now);
      return;
    }
    fail_run(now.error());
    is_changing_ = false;  // nothing was written, so the change waits for the next run
  });
}

void Agent::start_duties(const cluster::ReadDirectory& now) {
  base::Result<RoleRecord> record = decode_role_record(now.directory.standby);
  if (!record.has_value()) {
    fail_run(record.error());
    return;
  }
  host_.refresh_routes();
  run_->record = *std::move(record);
  // An older release has accepted such pairs.
  if (const base::Status usable = check_stores_are_external(now.directory, "this cluster");
      run_->record.is_paired() && !usable.has_value()) {
    host_.log.write(cluster::LogLevel::warning, usable.error().context);
  }
  duties_.push_back(make_role_duty(*run_, now.directory));
  if (run_->record.must_fence_old_primary()) {
    duties_.push_back(make_fencing_duty(*run_));
  }
  wake();
}

void Agent::fail_run(const base::Error& error) {
  if (!std::exchange(must_end_run_, true)) {
    error_ = error.to_string();
    error_until_ = host_.executor.now() + kRunErrorShownFor;
    next_run_at_ = host_.executor.now() + kFailedRunPause;
    host_.log.write(cluster::LogLevel::warning, "standby replication is retried: " + error_);
  }
  wake();
}

void Agent::end_run() {
  duties_.clear();
  run_.reset();
  must_end_run_ = false;
  std::erase_if(changes_, [](const Change& change) { return change.is_of_run; });
}

void Agent::refuse_changes(base::Instant up_to, const base::Error& error) {
  std::vector<Change> refused;
  for (Change& change : std::exchange(changes_, {})) {
    if (change.deadline <= up_to) {
      refused.push_back(std::move(change));
    } else {
      changes_.push_back(std::move(change));
    }
  }
  for (Change& change : refused) {
    change.done(std::unexpected(error));
  }
}

void Agent::decide_first(const cluster::ReadDirectory& now) {
  const base::Result<RoleRecord> before = decode_role_record(now.directory.standby);
  if (!before.has_value()) {
    finish_first(before);
    return;
  }
  if (!is_same_standing(*before, run_->record)) {
    must_end_run_ = true;  // another leader has had runs, so the progress record is outdated too
    is_changing_ = false;
    wake();
    return;
  }
  Draft draft{.directory = now.directory, .progress = run_->store.progress(), .record = *before};
  if (base::Status allowed = changes_.front().decide(draft); !allowed.has_value()) {
    finish_first(std::unexpected(std::move(allowed).error()));
    return;
  }
  const bool restarts = draft.restarts || !is_same_standing(draft.record, *before);
  const bool edits_directory = draft.record != *before || !draft.dropped.empty();
  if (!edits_directory && !draft.update) {
    on_written({}, draft.record, restarts);
    return;
  }
  std::string command;
  if (edits_directory) {
    cluster::DirectoryChange change;
    change.put(encode(draft.record));
    change.set_frees_space();  // a full disk must not prevent a detach, a promotion or fencing
    command = draft.dropped.empty()
                  ? cluster::change_command(now, change, host_.cluster_version())
                  : drop_keyspaces_command(now, draft.dropped, std::move(change), draft.cleanup);
  }
  run_->store.write(
      [update = std::move(draft.update)](Progress& progress) {
        if (update) {
          update(progress);
        }
      },
      std::move(command),
      [this, record = std::move(draft.record), restarts](const base::Status& status) {
        on_written(status, record, restarts);
      });
}

void Agent::on_written(const base::Status& status, const RoleRecord& record, bool restarts) {
  if (status.has_value()) {
    if (record.role != run_->record.role) {
      host_.log.write(cluster::LogLevel::info,
                      fmt::format("this cluster's role is now {}, in term {}", name_of(record.role),
                                  record.pairing.pair.term));
    }
    run_->record = record;
    host_.refresh_routes();
    if (restarts) {
      finish_first_and_run(record);
    } else {
      finish_first(record);
    }
  } else if (status.error().code == base::ErrorCode::stale_epoch &&
             !run_->store.failure().has_value()) {
    is_changing_ = false;  // the directory has changed, so decide again
    wake();
  } else {
    fail_run(status.error());
    finish_first(std::unexpected(status.error()));
  }
}

// The run ends at once, or a write that a duty has queued would follow the change of role.
void Agent::finish_first_and_run(RoleRecord record) {
  Change first = std::move(changes_.front());
  changes_.pop_front();
  is_changing_ = false;
  end_run();
  wake();
  if (!first.is_of_run) {
    first.done(std::move(record));
  }
}

void Agent::finish_first(base::Result<RoleRecord> result) {
  Change first = std::move(changes_.front());
  changes_.pop_front();
  is_changing_ = false;
  wake();
  first.done(std::move(result));
}

}  // namespace ostraka::standby
