#include "replication/replica/scripts/script_round.h"

#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "codec/command/store_failure.h"
#include "codec/txn/read_steps.h"
#include "codec/txn/transaction.h"
#include "model/shard.h"

#include <algorithm>
#include <utility>

namespace ostraka::replica {
namespace {

// Apply refuses commands after much larger results in their entry
// (storage/kv/apply/memory_limits.h). A dry run does not, so the round ends before a script could
// rely on such a command.
constexpr std::size_t kRoundResultBytesMax = std::size_t{32} << 20;
using Access = SuspendingDryRun::Access;

constexpr base::Duration kTurn = base::Duration::milliseconds(1);
// A round's replies leave together, so this bounds the wait for other clients' scripts.
constexpr base::Duration kRound = base::Duration::milliseconds(10);

// Whether a dry run would lack the command's effects.
bool has_no_dry_run(base::ByteView command) {
  codec::CommandReader reader(command);
  for (codec::Operation each; reader.next(each).value_or(false);) {
    if (each.code == codec::OpCode::apply_changes) {
      return true;
    }
  }
  return codec::changes_locks(command);
}

}  // namespace

ScriptRound::ScriptRound(const Environment& environment, std::unique_ptr<SuspendingDryRun> dry_run,
                         base::WallTime log_time)
    : env_(environment),
      dry_run_(std::move(dry_run)),
      log_time_(log_time),
      began_(environment.executor.now()) {}

void ScriptRound::add(std::unique_ptr<OpenEntry> asked) {
  scripts_left_ += asked->scripts;
  entries_.push_back({.asked = std::move(asked), .entry = nullptr});
}

bool ScriptRound::kill() {
  killed_ = run_ != nullptr;
  return killed_;
}

base::Result<bool> ScriptRound::advance() {
  if (is_fetching()) {
    return false;
  }
  const base::Instant end = env_.executor.now() + kTurn;
  do {
    const base::Result<bool> more = proceed();
    if (!more.has_value() && codec::is_store_error(more.error().code)) {
      // Only this command fails. The dry run may hold a part of it, so the round ends.
      run_.reset();
      view_.reset();
      put(codec::store_failure_command(more.error()));
      return true;
    }
    OSTRAKA_TRY(more);
    if (!*more) {
      return true;
    }
  } while (run_ == nullptr && !dry_run_->is_suspended() && env_.executor.now() < end);
  return false;
}

// Returns false when the round is over.
base::Result<bool> ScriptRound::proceed() {
  if (run_ != nullptr) {
    OSTRAKA_TRY(run_script());
  } else if (dry_run_->is_suspended()) {
    OSTRAKA_TRY(try_command(command_));
  } else {
    OSTRAKA_ASSIGN(const bool more, next_command());
    if (!more) {
      return false;
    }
  }
  return !over_;
}

bool ScriptRound::next_entry() {
  if (at_ == entries_.size() || (has_unknown_effects_ && entries_[at_].asked->scripts > 0)) {
    return false;
  }
  Ran& ran = entries_[at_++];
  const codec::EntryHeader& header = ran.asked->header;
  ran.asked->builder.finish();
  reader_.emplace(ran.asked->bytes);
  OSTRAKA_ASSERT(reader_->header().has_value(), "the entry was proposed by this replica");
  serial_ = header.first_serial;
  done_upto_ = dry_run_->begin_entry(header.session, serial_, header.command_count);
  ran.entry = std::make_unique<OpenEntry>();
  ran.entry->header = header;
  ran.entry->header.log_time = log_time_;
  ran.entry->header.command_count = 0;
  ran.entry->builder.begin(ran.entry->header);
  return true;
}

base::Result<bool> ScriptRound::next_command() {
  base::ByteView command;
  while (!reader_.has_value() || !reader_->next(command).value_or(false)) {
    if (!next_entry()) {
      return false;
    }
  }
  const bool executes = done_upto_.has_value() && serial_ > *done_upto_;
  serial_ = serial_.next();
  if (codec::is_only(command, codec::OpCode::run_script)) {
    if (has_unknown_effects_) {
      return false;
    }
    --scripts_left_;
    if (executes) {
      OSTRAKA_TRY(try_command(command));
    } else {
      put({.code = codec::OpCode::touch});  // the stored result is returned again
    }
    return true;
  }
  has_unknown_effects_ =
      has_unknown_effects_ || (executes && scripts_left_ > 0 && has_no_dry_run(command));
  if (executes && scripts_left_ > 0 && !has_unknown_effects_) {
    OSTRAKA_TRY(try_command(command));
  } else {
    put(command);
  }
  return true;
}

base::Status ScriptRound::try_command(base::ByteView command) {
  command_ = command;
  if (codec::is_only(command, codec::OpCode::run_script)) {
    return begin_script(command);
  }
  results_.clear();
  base::Status tried = dry_run_->execute(command, Access::may_write, results_);
  if (!tried.has_value() && tried.error().code != base::ErrorCode::malformed) {
    return tried;
  }
  if (!dry_run_->is_suspended()) {
    put(command);
    result_bytes_ += results_.size();
    over_ = over_ || result_bytes_ > kRoundResultBytesMax;
  }
  return {};
}

base::Status ScriptRound::begin_script(base::ByteView command) {
  codec::CommandReader reader(command);
  codec::Operation script;
  if (!reader.next(script).value_or(false)) {
    put(command);
    return {};
  }
  const bool is_sharded = model::is_partitioned(script.keyspace);
  OSTRAKA_ASSIGN(const bool admitted, is_sharded ? admit(script) : true);
  if (!admitted) {
    return {};
  }
  const Options& options = env_.options;
  view_ = std::make_unique<ScriptView>(
      *dry_run_, log_time_,
      options.request_bytes_max - std::min(options.entry_bytes_max, options.request_bytes_max / 2));
  run_ = env_.runner.begin(script.keyspace, script.value, *view_);
  writer_ = script.number;
  run_began_ = env_.executor.now();
  slices_ = 0;
  ++env_.counters.scripts;
  return run_script();
}

base::Result<bool> ScriptRound::admit(const codec::Operation& script) {
  // The keys may have moved to another shard. A read in the log then fails as any command would.
  const codec::Operation asks{
      .code = codec::OpCode::exists, .keyspace = script.keyspace, .key = script.key};
  results_.clear();
  OSTRAKA_TRY(dry_run_->execute(codec::command_of({&asks, 1}), Access::reads, results_));
  if (dry_run_->is_suspended()) {
    return false;
  }
  if (codec::is_sole_failure(results_, codec::Failure::wrong_shard)) {
    put(asks);
    return false;
  }
  if (codec::is_sole_failure(results_, codec::Failure::locked)) {
    put({.code = codec::OpCode::script_done,
         .flags = codec::kScriptLockConflict,
         .key = script.key});
    over_ = true;  // the dry run recorded the rejection differently than the entry will
    return false;
  }
  const auto step = codec::FollowsStep::embedded_in_script(script);
  if (!step.has_value()) {
    return true;
  }
  const codec::Operation follows = step->encode();
  results_.clear();
  OSTRAKA_TRY(dry_run_->execute(codec::command_of({&follows, 1}), Access::may_write, results_));
  if (codec::is_sole_failure(results_, codec::Failure::locked)) {
    put({.code = codec::OpCode::script_done, .flags = codec::kScriptFollows});
    has_unknown_effects_ = true;  // the entry rejects more than the dry run knows of
    return false;
  }
  return !dry_run_->is_suspended();
}

// The router runs the script again, on this shard or as a cross-shard transaction.
void ScriptRound::reject_script() {
  const std::optional<std::string> locked = view_->locked();
  run_.reset();
  view_.reset();
  put({.code = codec::OpCode::script_done,
       .flags = locked.has_value() ? codec::kScriptLockConflict : codec::kScriptCrossShard,
       .key = locked.has_value() ? base::ByteView(*locked) : base::ByteView()});
  over_ = true;  // the dry run holds the script's partial writes
}

base::Status ScriptRound::run_script() {
  if (std::exchange(killed_, false)) {
    end_script("it was killed");
    return {};
  }
  const bool has_ended = run_->advance();
  slices_ += dry_run_->is_suspended() ? 0 : 1;  // a fetch may take far less than a slice
  if (view_->error().has_value() && view_->error()->code == base::ErrorCode::conflict) {
    reject_script();
  } else if (!view_->fenced_command().empty()) {
    put(view_->fenced_command());  // on apply, the fence rejects it for the whole script
    run_.reset();
    view_.reset();
    over_ = true;
  } else if (has_ended) {
    return finish_script();
  } else if (is_late() && !dry_run_->is_continuing()) {  // a command that has begun may end
    end_script("it ran for too long");
  }
  return {};
}

// Also counts slices of about a millisecond, because simulated time stands still in a script.
bool ScriptRound::is_late() const {
  const base::Duration ran = std::max(env_.executor.now() - run_began_, kTurn * slices_);
  return ran >= (view_->has_written() ? env_.options.script_written_time_max
                                      : env_.options.script_time_max);
}

base::Status ScriptRound::finish_script() {
  if (const std::optional<base::Error>& error = view_->error(); error.has_value()) {
    if (error->code != base::ErrorCode::too_large) {
      return std::unexpected(*error);
    }
    if (entries_[at_ - 1].entry->header.command_count == 0) {
      end_script("it wrote more than an entry of the log takes");
      return {};
    }
    // Earlier commands may have used up the entry, so the next round runs the script again.
    run_.reset();
    view_.reset();
    over_ = true;
    return {};
  }
  const std::string answer = run_->take_answer();
  run_.reset();
  if (answer.size() + view_->effects().size() > env_.options.request_bytes_max) {
    end_script("its answer is too large");
    return {};
  }
  put({.code = codec::OpCode::script_done,
       .number = writer_,
       .key = answer,
       .value = view_->effects()});
  view_.reset();
  return {};
}

void ScriptRound::end_script(base::ByteView why) {
  ++env_.counters.scripts_ended;
  run_.reset();
  view_.reset();
  put({.code = codec::OpCode::script_done, .flags = codec::kScriptEnded, .key = why});
  over_ = true;
}

void ScriptRound::put(const codec::Operation& operation) {
  codec::CommandBuilder builder;
  builder.add(operation);
  put(builder.take());
}

void ScriptRound::put(base::ByteView command) {
  OpenEntry& entry = *entries_[at_ - 1].entry;
  entry.add(command);
  over_ = over_ || entry.bytes.size() >= env_.options.entry_bytes_max ||
          env_.executor.now() - began_ >= kRound;
}

}  // namespace ostraka::replica
