// Runs scripts before their entries are proposed.
//
// A script's entry records its effects, so it is valid only at a log position whose state the
// script has seen. Proposing one entry at a time is always safe: all earlier entries are applied,
// and no engine moves an entry. The entries of one round depend on each other, so proposing several
// needs an engine that never keeps a later entry without the earlier ones.
#include "base/assert.h"
#include "base/planted_bug.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "model/cluster_version.h"
#include "replication/replica/proposals/proposal_queue.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace ostraka::replica {
namespace {

// Retry interval while the engine rejects a batch or the state is being replaced.
constexpr base::Duration kTryAgain = base::Duration::microseconds(500);

bool is_script(base::ByteView command) {
  return codec::is_only(command, codec::OpCode::run_script);
}

// Returns an open entry with the commands after the first `reached`.
std::unique_ptr<OpenEntry> rest_of(const OpenEntry& asked, std::uint32_t reached) {
  auto rest = std::make_unique<OpenEntry>();
  rest->header = asked.header;
  rest->header.first_serial = asked.header.first_serial + reached;
  rest->header.command_count = 0;
  rest->builder.begin(rest->header);
  codec::EntryReader reader(asked.bytes);
  OSTRAKA_ASSERT(reader.header().has_value(), "the entry was proposed by this replica");
  base::ByteView command;
  for (std::uint32_t n = 0; reader.next(command).value_or(false); ++n) {
    if (n >= reached) {
      rest->add(command);
      rest->scripts += is_script(command) ? 1 : 0;
    }
  }
  return rest;
}

// An entry that the round did not reach is still open and is moved, not copied. Otherwise a long
// pipeline would be copied once per round.
std::unique_ptr<OpenEntry> take_rest(ScriptRound::Ran& ran, std::uint32_t reached) {
  return ran.entry == nullptr ? std::move(ran.asked) : rest_of(*ran.asked, reached);
}

}  // namespace

base::Status ProposalQueue::hold_back(model::SessionId session, model::Serial first_serial,
                                      model::Serial acknowledged,
                                      std::span<const base::ByteView> commands) {
  const bool able = env_.scripts != nullptr && version_ahead() >= model::kClusterVersionCollections;
  if (!able && std::ranges::any_of(commands, is_script)) {
    return base::fail(base::ErrorCode::unsupported, "scripts");
  }
  Taken& taken = taken_[session];
  model::Serial serial = first_serial;
  for (const base::ByteView command : commands) {
    // Skip a command that was resent because its reply is slow, and is already held.
    if (serial <= taken.proposed || serial > taken.accepted) {
      Open* open = find_open(held_, session, serial, command.size());
      if (open == nullptr) {
        codec::EntryHeader header;
        header.session = session;
        header.first_serial = serial;
        header.acknowledged = acknowledged;
        open = &open_entry(held_, header);
      }
      open->add(command);
      open->scripts += is_script(command) ? 1 : 0;
      held_bytes_ += command.size();
      ++env_.counters.commands;
    }
    serial = serial.next();
  }
  share_.hold(bytes());
  taken.accepted = std::max(taken.accepted, serial.prev());
  flush_later_.post_end_of_turn();
  return {};
}

void ProposalQueue::stop_script(Read& read) {
  std::string answer;
  codec::ResultWriter(answer).integer(kill_script() ? 1 : 0);
  read.complete(base::ByteView(answer));
}

void ProposalQueue::resume_scripts() {
  if (round_ == nullptr) {
    if (!open_.empty()) {
      flush();
    }
    if (!is_holding() || !begin_round()) {
      return;
    }
  }
  if (script_step_.defer([this] { resume_scripts(); })) {
    return;
  }
  const base::Result<bool> over = round_->advance();
  if (!over.has_value()) {
    Entries asked;
    for (ScriptRound::Ran& ran : std::exchange(round_, nullptr)->take()) {
      asked.push_back(take_rest(ran, 0));
    }
    hold_again(std::move(asked));
    if (over.error().code == base::ErrorCode::corruption) {
      refuse_held(env_.driver.on_damage(over.error()));
    } else if (over.error().code != base::ErrorCode::stale_epoch) {
      refuse_held(base::ErrorCode::busy);
    }
    report_rejections();
    resume_later_->arm(env_.executor.now() + kTryAgain);
  } else if (*over) {
    end_round();
  } else if (!round_->is_fetching()) {
    resume_later_->arm(env_.executor.now());  // in the next turn, so that other work can run
  }
}

// If this returns false, on_applied() or the timer retries.
bool ProposalQueue::begin_round() {
  round_base_ = env_.state_machine.applied();
  const bool settled = logged_.empty() && env_.driver.last_index() == round_base_;
  if (!settled && !planted(base::PlantedBug::replica_script_unsettled)) {
    return false;
  }
  if (!env_.driver.can_read()) {
    resume_later_->arm(env_.executor.now() + kTryAgain);
    return false;
  }
  // A script must not overtake the entries that flush() has delayed.
  if (eviction_deadline_.has_value() && (!open_.empty() || is_delayed_by_eviction(*resume_later_)))
      [[unlikely]] {
    return false;
  }
  if (const auto until = throttled_until(); until.has_value()) [[unlikely]] {
    round_due_ = std::min(round_due_, *until);  // the first deadline stands, as for a batch
    if (env_.executor.now() < round_due_) {
      resume_later_->arm(round_due_);
      return false;
    }
  }
  round_due_ = base::Instant::never();
  const base::WallTime log_time = env_.clock.next(env_.driver.sample_clocks());
  base::Result<std::unique_ptr<kv::DryRun>> dry_run = env_.state_machine.begin_dry_run(log_time);
  if (!dry_run.has_value()) {
    resume_later_->arm(env_.executor.now() + kTryAgain);
    return false;
  }
  round_ = std::make_unique<ScriptRound>(
      ScriptRound::Environment{env_.executor, *env_.scripts, env_.counters, env_.options},
      std::make_unique<SuspendingDryRun>(*std::move(dry_run), env_.engine_cache,
                                         [this] { resume_later_->arm(env_.executor.now()); }),
      log_time);
  // Entries after the last script need no dry run.
  const auto last = std::find_if(held_.rbegin(), held_.rend(),
                                 [](const auto& entry) { return entry->scripts > 0; });
  auto end = last.base();
  const bool stands_alone =
      !env_.keeps_prefixes && !planted(base::PlantedBug::replica_scripts_stacked);
  if (stands_alone && end != held_.begin()) {
    end = std::next(held_.begin());
  }
  for (auto entry = held_.begin(); entry != end; ++entry) {
    round_->add(std::move(*entry));
  }
  held_.erase(held_.begin(), end);
  return true;
}

void ProposalQueue::end_round() {
  std::vector<ScriptRound::Ran> ran = std::exchange(round_, nullptr)->take();
  const std::uint64_t leaderships = leaderships_;
  model::LogIndex last = round_base_;
  bool follows = true;
  bool refused = false;
  Entries rest;
  for (ScriptRound::Ran& each : ran) {
    // If another entry has entered the log since the round began, the script runs again.
    follows =
        follows && each.entry != nullptr &&
        (env_.driver.last_index() == last || planted(base::PlantedBug::replica_script_unsettled));
    std::uint32_t reached = 0;
    if (follows) {
      reached = each.entry->header.command_count;
      const auto index = propose(*each.entry);
      refused = !index.has_value();
      follows = !refused;
      last = last.next();
      OSTRAKA_ASSERT(
          refused || index == last || planted(base::PlantedBug::replica_script_unsettled),
          "an entry has the log position at which its scripts ran");
    }
    if (reached < each.asked->header.command_count) {
      rest.push_back(take_rest(each, reached));
    }
  }
  hold_again(std::move(rest));
  if (refused || leaderships != leaderships_) {
    refuse_held(leaderships != leaderships_ ? base::ErrorCode::not_leader : base::ErrorCode::busy);
  }
  release();
  report_rejections();
  if (is_holding()) {
    resume_later_->arm(env_.executor.now());  // no pending event may be left to resume the scripts
  }
}

// Puts the entries before those that arrived later.
void ProposalQueue::hold_again(Entries entries) {
  held_.insert(held_.begin(), std::make_move_iterator(entries.begin()),
               std::make_move_iterator(entries.end()));
}

// Proposes the entries that wait for no script.
void ProposalQueue::release() {
  const auto script =
      std::ranges::find_if(held_, [](const auto& entry) { return entry->scripts > 0; });
  std::move(held_.begin(), script, std::back_inserter(open_));
  held_.erase(held_.begin(), script);
  std::ranges::move(std::exchange(later_, {}), std::back_inserter(open_));
  held_bytes_ = 0;
  for (const std::unique_ptr<Open>& entry : held_) {
    held_bytes_ += entry->bytes.size();
  }
  share_.hold(bytes());
  if (!open_.empty()) {
    flush();
  }
}

void ProposalQueue::refuse_held(base::ErrorCode code) {
  if (round_ != nullptr) {
    if (env_.main_reactor != nullptr) {
      env_.main_reactor->post([run = round_->take_run()] {});  // destroys it there
    }
    for (const ScriptRound::Ran& ran : std::exchange(round_, nullptr)->take()) {
      refuse(*ran.asked, code);
    }
  }
  for (Entries* const entries : {&held_, &later_}) {
    for (const std::unique_ptr<Open>& entry : std::exchange(*entries, {})) {
      refuse(*entry, code);
    }
  }
  held_bytes_ = 0;
  share_.hold(bytes());
  resume_later_->disarm();
}

}  // namespace ostraka::replica
