#include "cluster/standby/roles/agent.h"

#include "base/assert.h"
#include "cluster/standby/follow/drop_keyspaces.h"
#include "cluster/standby/parts.h"
#include "cluster/standby/roles/inventory.h"
#include "cluster/standby/roles/primary_role.h"
#include "cluster/standby/roles/promotion.h"
#include "cluster/standby/roles/switchover.h"
#include "cluster/version_check.h"
#include "port/task/wait.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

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

// `directory` is the one that Run::record was read from.
void start_role(Run& run, const model::Directory& directory) {
  switch (run.record.role) {
    case model::ClusterRole::primary:
      start_primary_role(run, directory);
      break;
    case model::ClusterRole::standby:
      run.make_follower();
      run.follower->start(run.on_failure);
      run.tasks.spawn(run_switchovers(&run));
      break;
    case model::ClusterRole::demoting:
      run.tasks.spawn(run_demotion(&run, parts_of(directory)));
      break;
    case model::ClusterRole::promoting:
      run.tasks.spawn(run_promotion(&run));
      break;
    case model::ClusterRole::fenced:
      run.tasks.spawn(run_fenced_role(&run, directory));
      break;
  }
  if (run.record.must_fence_old_primary()) {
    run.tasks.spawn(fence_old_primary(&run));
  }
}

std::string role_change_command(const cluster::ReadDirectory& now, const Draft& draft,
                                model::ClusterVersion version) {
  cluster::DirectoryChange change;
  change.put(encode(draft.record));
  change.set_frees_space();  // a full disk must not prevent a detach, a promotion or fencing
  return draft.dropped.empty()
             ? cluster::change_command(now, change, version)
             : drop_keyspaces_command(now, draft.dropped, std::move(change), draft.cleanup);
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
  if (!changing_.empty()) {
    changing_.cancel();
    finish_first(
        Outcome{base::fail(base::ErrorCode::unknown_outcome, "the node is shutting down")});
  }
  end_run();
  refuse_changes(base::Instant::never(), {base::ErrorCode::shutting_down, {}});
}

port::Task<base::Result<RoleRecord>> Agent::change(Decide decide) {
  if (is_stopped_) {
    co_return base::fail(base::ErrorCode::shutting_down);
  }
  if (host_.cluster_version() < model::kClusterVersionStandby) {
    co_return cluster::version_error(model::kClusterVersionStandby, "standby replication needs");
  }
  if (changes_.size() >= kQueuedChangesMax) {
    co_return base::fail(base::ErrorCode::busy, "too many role changes are waiting");
  }
  const port::Completion<base::Result<RoleRecord>> committed;
  changes_.push_back({.decide = std::move(decide),
                      .done = committed.callback(),
                      .deadline = host_.executor.now() + kQueuedChangeLimit});
  wake();
  co_return co_await committed;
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
    run_->describe(status);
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
  if (is_stopped_ || !changing_.empty()) {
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
      return;
    }
    run_ = std::make_unique<Run>(host_, switchover_, std::bind_front(&Agent::commit_for_run, this),
                                 std::bind_front(&Agent::fail_run, this));
    run_->tasks.spawn(start_run(), [this](const base::Status& started) {
      started.has_value() ? wake() : fail_run(started.error());
    });
  } else if (has_started_role_) {
    run_->changed.notify_all();
    if (!must_end_run_ && !changes_.empty()) {
      changing_.spawn(commit_first(), std::bind_front(&Agent::finish_first, this));
    }
  }
}

port::Task<base::Status> Agent::start_run() {
  OSTRAKA_CO_TRY(co_await run_->store.open());
  OSTRAKA_CO_ASSIGN(const cluster::ReadDirectory now, co_await host_.directory.read());
  OSTRAKA_CO_ASSIGN(run_->record, decode_role_record(now.directory.standby));
  host_.refresh_routes();
  // An older release has accepted such pairs.
  if (const base::Status usable = check_stores_are_external(now.directory, "this cluster");
      run_->record.is_paired() && !usable.has_value()) {
    host_.log.write(cluster::LogLevel::warning, usable.error().context);
  }
  start_role(*run_, now.directory);
  has_started_role_ = true;
  co_return {};
}

port::Task<> Agent::commit_for_run(Decide decide) {
  const port::Completion<> continues;
  auto done = [this, resume = continues.callback()](const base::Result<RoleRecord>& result) {
    if (!result.has_value()) {
      fail_run(result.error());
    } else if (!must_end_run_) {
      resume();
    }
  };
  changes_.push_back({.decide = std::move(decide),
                      .done = std::move(done),
                      .deadline = base::Instant::never(),
                      .is_of_run = true});
  wake();
  co_await continues;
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
  OSTRAKA_ASSERT(changing_.empty(), "a run outlasts the change that it is writing");
  has_started_role_ = false;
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

port::Task<std::optional<Agent::Outcome>> Agent::commit_first() {
  const base::Result<cluster::ReadDirectory> now = co_await host_.directory.read();
  if (!now.has_value()) {
    fail_run(now.error());
    co_return std::nullopt;
  }
  const base::Result<RoleRecord> before = decode_role_record(now->directory.standby);
  if (!before.has_value()) {
    co_return Outcome{before};
  }
  if (!is_same_standing(*before, run_->record)) {
    must_end_run_ = true;  // another leader has had runs, so the progress record is outdated too
    co_return std::nullopt;
  }

  Draft draft{.directory = now->directory, .progress = run_->store.progress(), .record = *before};
  if (const base::Status allowed = changes_.front().decide(draft); !allowed.has_value()) {
    co_return Outcome{std::unexpected(allowed.error())};
  }

  const bool edits_directory = draft.record != *before || !draft.dropped.empty();
  if (edits_directory || draft.update) {
    std::string command =
        edits_directory ? role_change_command(*now, draft, host_.cluster_version()) : "";
    if (!draft.update) {
      draft.update = [](Progress& /*unchanged*/) {};
    }
    const base::Status written =
        co_await run_->store.write(std::move(draft.update), std::move(command));
    if (!written.has_value()) {
      if (written.error().code == base::ErrorCode::stale_epoch &&
          !run_->store.failure().has_value()) {
        co_return std::nullopt;  // the directory has changed, so decide again
      }
      fail_run(written.error());
      co_return Outcome{std::unexpected(written.error())};
    }
  }

  const RoleRecord& record = draft.record;
  if (record.role != run_->record.role) {
    host_.log.write(cluster::LogLevel::info,
                    fmt::format("this cluster's role is now {}, in term {}", name_of(record.role),
                                record.pairing.pair.term));
  }
  run_->record = record;
  host_.refresh_routes();
  co_return Outcome{.record = record,
                    .ends_run = draft.restarts || !is_same_standing(record, *before)};
}

void Agent::finish_first(std::optional<Outcome> outcome) {
  wake();
  if (!outcome.has_value()) {
    return;
  }
  Change first = std::move(changes_.front());
  changes_.pop_front();
  // The run ends at once, or a write that it has queued would follow the change of role.
  if (outcome->ends_run) {
    end_run();
  }
  first.done(std::move(outcome->record));
}

}  // namespace ostraka::standby
