#include "cluster/standby/follow/change_applier.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "cluster/standby/follow/change_batch.h"
#include "cluster/standby/parts.h"
#include "codec/standby/steps.h"

#include <algorithm>
#include <map>
#include <ranges>
#include <utility>

namespace ostraka::standby {
namespace {

// Readers of its keys wait for a transaction, and one that misses its deadline would be repeated
// forever. The size therefore starts low, and grows only while transactions are quick.
constexpr std::size_t kTransactionChangesMin = 1'024;
constexpr base::Duration kQuickTransaction = base::Duration::milliseconds(250);
constexpr base::Duration kSlowTransaction = base::Duration::seconds(1);

}  // namespace

void ChangeApplier::set_puller(std::unique_ptr<Puller> puller) {
  puller_ = std::move(puller);
  stager_.reset();
  std::erase_if(last_changes_, [this](const auto& each) {
    return dependencies_.store.progress().find_part(part_of(each.first)) == nullptr;
  });
}

codec::Timestamp ChangeApplier::last_change_of(model::KeyspaceId source) const {
  const Progress& progress = dependencies_.store.progress();
  const auto last = last_changes_.find(source);
  const codec::Timestamp attempted = last == last_changes_.end() ? 0 : last->second;
  return std::min(
      progress.applied,
      std::max({applied_before_, progress.find_part(part_of(source))->copied_at, attempted}));
}

QueueHead ChangeApplier::head() const {
  const std::deque<Segment>& queue = puller_->queue();
  if (!queue.empty() && queue.front().timestamp == too_large_) {
    return {.kind = QueueHead::Kind::stage, .timestamp = too_large_};
  }
  return head_of(queue, puller_->finished(), std::max(changes_max_, kTransactionChangesMin));
}

bool ChangeApplier::has_work() {
  if (puller_ == nullptr || puller_->parts().empty()) {
    return false;
  }
  if (stager_.has_value()) {
    return stager_->has_pieces() || !puller_->queue().empty() ||
           puller_->finished() >= stager_->staged().timestamp;
  }
  const QueueHead next = head();
  if (next.kind != QueueHead::Kind::apply) {
    return next.kind == QueueHead::Kind::stage;
  }
  if (next.segments > 0 || dependencies_.store.progress().applied < puller_->significant()) {
    return true;
  }
  consume(next.timestamp);
  return false;
}

port::Task<base::Status> ChangeApplier::run() {
  const QueueHead next = head();
  if (!stager_.has_value() && next.kind == QueueHead::Kind::stage) {
    stager_.emplace(next.timestamp);
  }
  return stager_.has_value() ? stage() : apply(next);
}

base::Result<std::vector<std::string>> ChangeApplier::commands_of(const QueueHead& head) {
  const bool is_divided = planted(base::PlantedBug::standby_applies_by_keyspace);
  std::map<model::KeyspaceId, ChangeBatch> batches;
  for (const Segment& segment : puller_->queue() | std::views::take(head.segments)) {
    const model::KeyspaceId group = is_divided ? part_of(segment.keyspace) : kMetaPart;
    ChangeBatch& batch = batches.try_emplace(group, dependencies_.router.map()).first->second;
    OSTRAKA_TRY(batch.add(dependencies_.store.progress(), segment));
    last_changes_[segment.keyspace] = segment.timestamp;
  }
  std::vector<std::string> commands(1);
  for (ChangeBatch& batch : std::views::values(batches)) {
    if (!commands.back().empty()) {
      commands.emplace_back();
    }
    OSTRAKA_ASSIGN(commands.back(), batch.take_command());
  }
  return commands;
}

port::Task<base::Status> ChangeApplier::apply(QueueHead head) {
  OSTRAKA_ASSERT(head.kind == QueueHead::Kind::apply, "only whole timestamps are applied");
  ProgressStore& store = dependencies_.store;
  OSTRAKA_CO_ASSIGN(std::vector<std::string> commands, commands_of(head));
  last_attempted_ = head.segments == 0 ? 0 : puller_->queue().front().timestamp;
  const base::Instant began = dependencies_.executor.now();
  for (std::size_t i = 0; i + 1 < commands.size(); ++i) {
    OSTRAKA_CO_TRY(co_await store.write([](Progress& /*unchanged*/) {}, std::move(commands[i])));
  }
  OSTRAKA_CO_TRY(co_await store.write([head](Progress& record) { record.applied = head.timestamp; },
                                      std::move(commands.back())));
  const base::Duration taken = dependencies_.executor.now() - began;
  if (taken < kQuickTransaction) {
    changes_max_ = std::clamp(2 * head.changes, changes_max_, codec::kApplyChangesOperationsMax);
  } else if (taken > kSlowTransaction) {
    changes_max_ /= 2;
  }
  last_attempted_ = 0;
  applied_changes_ += head.changes;
  consume(head.timestamp);
  co_return {};
}

port::Task<base::Status> ChangeApplier::stage() {
  const codec::Timestamp timestamp = stager_->staged().timestamp;
  const auto has_more = [&] {
    return !puller_->queue().empty() && puller_->queue().front().timestamp == timestamp;
  };
  while (has_more() && !stager_->has_pieces()) {
    OSTRAKA_CO_TRY(stager_->add(dependencies_.store.progress(), puller_->queue().front()));
    applied_changes_ += puller_->queue().front().count;
    last_changes_[puller_->queue().front().keyspace] = timestamp;
    puller_->pop_front();
  }
  if (!has_more() && puller_->finished() >= timestamp) {
    stager_->end();
  }
  std::string command = stager_->take_command();
  auto update = [staged = stager_->staged()](Progress& record) { record.staged = staged; };
  OSTRAKA_CO_TRY(co_await dependencies_.store.write(std::move(update), std::move(command)));
  if (stager_->staged().is_complete) {
    stager_.reset();
  }
  co_return {};
}

// The queue no longer has the segments of a failed staging write, so they are pulled again.
void ChangeApplier::on_task_failed(const base::Error& error) {
  if (stager_.has_value()) {
    set_puller(nullptr);
  }
  if (const codec::Timestamp failed = std::exchange(last_attempted_, 0); failed != 0) {
    too_large_ = error.code == base::ErrorCode::too_large ? failed : too_large_;
    changes_max_ /= 2;
  }
}

void ChangeApplier::consume(codec::Timestamp timestamp) {
  if (const std::optional<base::Instant> complete = puller_->consume(timestamp)) {
    complete_at_ = std::max(complete_at_.value_or(*complete), *complete);
  }
}

}  // namespace ostraka::standby
