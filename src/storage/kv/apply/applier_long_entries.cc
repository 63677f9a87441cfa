// The part of Applier that runs an entry of commands as long work (long_work.h).
#include "storage/kv/apply/applier.h"
#include "storage/kv/shared_storage.h"

#include <tuple>

namespace ostraka::kv {
namespace {

// A long entry that leaves more than this many batches of writes also writes them in slices.
constexpr std::size_t kBatchesOfLongWrite = 8;

base::Status suspended() { return base::fail(base::ErrorCode::busy, "a long entry is under way"); }

}  // namespace

base::Status Applier::begin_commands(const port::LogEntry& entry, const Commands& commands,
                                     ApplyListener& listener) {
  if (!listener.allows_yield()) {
    return run_commands(commands);
  }
  const std::size_t earlier = notifications_.size();
  if (const std::optional<base::Status> outcome = state_.work.begin_entry(
          [this, &commands](base::ByteView, std::string&) { return run_commands(commands); });
      outcome.has_value()) [[likely]] {
    return *outcome;
  }
  suspended_payload_ = entry.payload;
  deliver_results(earlier, listener);  // those entries count as applied
  return suspended();
}

base::Status Applier::resume_commands(ApplyListener& listener) {
  const std::optional<base::Status> outcome = state_.work.resume_entry();
  if (!outcome.has_value()) {
    return suspended();
  }
  suspended_payload_ = {};
  OSTRAKA_TRY(*outcome);
  if (state_.shared != nullptr) {
    OSTRAKA_TRY(state_.shared->engine().take_read_error());
  }
  is_inside_entry_ = false;
  deliver(listener);
  return {};
}

base::Status Applier::run_commands(Commands commands) {
  OSTRAKA_TRY(begin_entry(commands.header));
  OSTRAKA_TRY(apply_sections(commands.header, commands.reader, commands.index));
  OSTRAKA_TRY(end_commands());
  state_.meta.applied.index = commands.index;
  state_.meta.applied.term = commands.term;
  if (state_.work.has_entry() && state_.work.has_suspended()) [[unlikely]] {
    write_long_entry();
  }
  return {};
}

// Otherwise the next checkpoint would wait for the write on the reactor. After an error the writes
// stay buffered, and flush_if_full() reports it.
void Applier::write_long_entry() {
  const std::size_t limit = state_.options.write_behind_bytes;
  const auto await_write = [&buffer = state_.buffer] {
    while (buffer.is_writing() && LongWork::wait()) {
    }
    return !LongWork::is_stopping() && buffer.wait_for_write().has_value();
  };
  // Only what the engine does not have can be undone.
  const bool is_undone = state_.shared != nullptr && state_.shared->engine().has_read_error();
  if (limit != 0 && !is_undone && state_.buffer.waiting_bytes() / kBatchesOfLongWrite > limit &&
      await_write()) {
    state_.begin_write();
    std::ignore = await_write();
  }
}

}  // namespace ostraka::kv
