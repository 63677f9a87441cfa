#include "txn/command_run.h"

#include "codec/types/collection.h"
#include "codec/command/result_value.h"
#include "txn/buffer/buffered_command.h"
#include "txn/buffer/txn_buffer.h"
#include "txn/commit/two_phase_commit.h"
#include "txn/locks/keyspace_flush.h"
#include "txn/locks/lock_acquisition.h"
#include "txn/snapshot/snapshot_timestamp.h"

#include <algorithm>
#include <utility>

namespace ostraka::txn {
namespace {

// Reads make no writer wait, unless they have been overtaken so often.
constexpr unsigned kReadsUnclaimed = 3;
// With its keys claimed it rarely fails again; what fails on must not do so as fast as it can.
constexpr unsigned kConflictsUnpaused = 4;
// About one release. Longer, and it might as well have its place in the queue.
constexpr base::Duration kStagedPatience = base::Duration::milliseconds(5);
// As long as a command may take.
constexpr base::Duration kReadPatienceMax = base::Duration::seconds(5);

}  // namespace

CommandRun::CommandRun(Coordinator& coordinator, const router::RoutedCall& routed,
                       router::OnAnswer done)
    : coordinator_(coordinator),
      command_(routed.call->command),
      read_only_(routed.call->read_only),
      deadline_(routed.call->deadline),
      began_(routed.began),
      spreads_(routed.spreads),
      done_(std::move(done)) {}

void CommandRun::start() {
  // Who looked for its shard has read all of it.
  operations_ = codec::operations_of(command_.view()).value_or(std::vector<codec::Operation>());
  coordinator_.errands.soon([self = shared_from_this()] { self->try_again(); });
}

void CommandRun::abandon() {
  done_ = nullptr;
  if (attempt_ != nullptr) {
    attempt_->is_abandoned = true;
  }
}

void CommandRun::note_named_keys() {
  for (const codec::Operation& operation : operations_) {
    if (operation.code == codec::OpCode::run_script) {
      for (codec::KeyName& key :
           codec::decode_key_names(operation.key2).value_or(std::vector<codec::KeyName>())) {
        keys_.insert(std::move(key));
      }
    } else if (!codec::has_no_key(operation.code) && !codec::is_about_many(operation.code)) {
      codec::visit_keys(operation, [this](model::KeyspaceId keyspace, base::ByteView key) {
        keys_.insert({.keyspace = keyspace, .key = std::string(key)});
        return true;
      });
    }
  }
}

void CommandRun::try_again() {
  router::ShardedContext& context = coordinator_.context;
  if (!done_) {
    return;
  }
  if (const auto reason = coordinator_.errands.reason_to_end(deadline_)) {
    end(std::unexpected(*reason));
    return;
  }
  const std::int64_t more_lease_ms = attempt_ == nullptr ? 0 : attempt_->more_lease_ms;
  attempt_ = coordinator_.begin_attempt(deadline_);
  attempt_->more_lease_ms = more_lease_ms;
  const base::Result<router::CommandRoute> route =
      context.finder.find(context.map(), command_.view());
  if (!route.has_value()) {
    on_tried(std::unexpected(route.error()));
    return;
  }
  only_shard_ = route->several || spreads_ ? std::nullopt : std::optional(route->shard);
  if (!only_shard_.has_value() && conflicts_ < (read_only_ ? kReadsUnclaimed : 1)) {
    run();
    return;
  }
  note_named_keys();
  if (!since_.has_value()) {
    since_ = coordinator_.next_rank();
  }
  Claimant claimant{.since = *since_, .is_passing = only_shard_.has_value()};
  if (read_only_) {
    claimant.waits_until = context.executor.now() + read_patience_;
    read_patience_ = std::min(read_patience_ * 2, kReadPatienceMax);
  }
  claim_keys(coordinator_, attempt_, keys_, claimant,
             [self = shared_from_this()](const base::Status& claimed) {
               if (claimed.has_value()) {
                 self->run();
               } else {
                 self->on_tried(std::unexpected(not_committed(claimed.error())));
               }
             });
}

void CommandRun::run() {
  if (only_shard_.has_value()) {
    run_in_one_shard(*only_shard_);
  } else if (only_empties(operations_)) {
    empty_keyspaces(
        coordinator_, attempt_, operations_,
        [self = shared_from_this()](router::Answer answer) { self->on_tried(std::move(answer)); });
  } else if (only_fixes_moment(operations_)) {
    fix_moment(
        coordinator_, attempt_, operations_,
        [self = shared_from_this()](router::Answer answer) { self->on_tried(std::move(answer)); });
  } else if (!read_only_ && std::ranges::all_of(operations_, router::can_be_committed)) {
    run_in_two_phases();
  } else {
    run_in_workspace();
  }
}

// As it is: its claims hold transactions off, and let it pass.
void CommandRun::run_in_one_shard(model::ShardId shard) {
  coordinator_.errands.ask(
      {.shard = shard, .command = command_, .read_only = read_only_, .deadline = deadline_},
      [self = shared_from_this()](router::Answer answer) {
        const base::ByteView results = answer.has_value() ? base::ByteView(*answer) : "";
        if (self->coordinator_.errands.has_moved(answer)) {
          answer = base::fail(base::ErrorCode::stale_epoch);
        } else if (auto refusal = codec::read_refusal(results)) {  // a script may not name it
          self->keys_.insert({.keyspace = self->operations_.front().keyspace, .key = refusal->key});
          answer = base::fail(base::ErrorCode::conflict);
        } else if (codec::is_sole_failure(results, codec::Failure::several_shards)) {
          self->spreads_ = true;
          answer = base::fail(base::ErrorCode::conflict);
        }
        self->on_tried(std::move(answer));
      });
}

// No operation needs what another key holds: the shards can be given them as they are.
void CommandRun::run_in_two_phases() {
  auto done = [self = shared_from_this()](base::Result<Committed> outcome) {
    self->on_tried(outcome.has_value() ? router::Answer(std::move(outcome->results))
                                       : std::unexpected(outcome.error()));
  };
  if (conflicts_ == 0) {
    coordinator_.bundles.commit(attempt_, command_.view(), operations_, std::move(done));
  } else {
    commit_in_two_phases(coordinator_, attempt_, operations_, std::move(done));
  }
}

void CommandRun::run_in_workspace() {
  const auto workspace = std::make_shared<Workspace>(
      coordinator_, attempt_,
      Workspace::Terms{.patience = kStagedPatience, .may_seal = true, .began = began_});
  // Also what has failed is committed, as nothing: its error is that of the workspace.
  execute_in_buffer(
      workspace, command_, [self = shared_from_this(), workspace](router::Answer answer) {
        if (answer.has_value() && codec::is_sole_failure(*answer, codec::Failure::script_ended)) {
          self->on_tried(std::move(answer));  // whatever it has read: it has done nothing
          return;
        }
        workspace->commit(
            [self, workspace, results = std::move(answer)](const base::Status& status) mutable {
              if (!status.has_value()) {
                workspace->add_keys_to(self->keys_);
                results = std::unexpected(status.error());
              }
              self->on_tried(std::move(results));
            });
      });
}

void CommandRun::on_tried(router::Answer answer) {
  coordinator_.release_claims(*attempt_);
  const auto is = [&answer](base::ErrorCode code) {
    return !answer.has_value() && answer.error().code == code;
  };
  auto again = [self = shared_from_this()] { self->try_again(); };
  if (is(base::ErrorCode::stale_epoch)) {
    coordinator_.errands.after(router::Errands::pause_after_moves(moves_++), std::move(again));
  } else if (!is(base::ErrorCode::conflict)) {
    end(std::move(answer));
  } else {
    ++coordinator_.context.counters.conflicts;
    if (++conflicts_ <= kConflictsUnpaused) {
      coordinator_.errands.soon(std::move(again));
    } else {
      coordinator_.errands.after(
          router::Errands::pause_after_moves(conflicts_ - kConflictsUnpaused - 1),
          std::move(again));
    }
  }
}

void CommandRun::end(router::Answer answer) {
  if (router::OnAnswer done = std::exchange(done_, nullptr)) {
    done(std::move(answer));
  }
}

}  // namespace ostraka::txn
