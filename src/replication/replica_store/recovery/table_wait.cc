#include "replication/replica_store/recovery/table_wait.h"

#include "codec/command/store_failure.h"
#include "replication/replica_store/recovery/salvage_entries.h"
#include "storage/tables/table_fetcher.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <tuple>
#include <utility>

namespace ostraka::store {
namespace {

constexpr std::ptrdiff_t kPrefetchedEntries = 32;

// A copy of an entry of commands, in which each command is replaced by `replace(command)`.
template <typename Replace>
std::string with_commands(base::ByteView entry, Replace replace) {
  codec::EntryReader reader(entry);
  codec::EntryHeader header = reader.header().value();
  std::string copy;
  do {
    std::string section;
    codec::EntryBuilder builder(copy.empty() ? copy : section);
    builder.begin(header);
    for (base::ByteView command; reader.next_in_section(command).value_or(false);) {
      builder.add_command(replace(command));
    }
    builder.finish();
    if (!section.empty()) {
      codec::append_section(copy, section);
    }
  } while (reader.next_section(header).value_or(false));
  return copy;
}

}  // namespace

bool TableWait::is_ready() const { return environment_.executor.now() >= ready_at_; }

base::Status TableWait::apply(LogTailReplay& replay, kv::StateMachine& state,
                              std::vector<port::LogEntry>& entries) {
  for (port::EngineMisses misses;; misses.clear()) {
    const port::EngineCache::TableMissScope scope(&misses);
    const model::LogIndex before = state.applied();
    base::Status applied = replay.apply(state, entries);
    if (state.applied() != before) {
      held_.clear();
    }
    if (applied.has_value() || applied.error().code != base::ErrorCode::not_in_memory ||
        misses.empty()) {
      obstacle_.reset();
      return applied;
    }
    const auto next = first_after(entries, state.applied());
    if (skips_unreadable_ && obstacle_.has_value() &&
        obstacle_->code == base::ErrorCode::object_damaged &&
        misses.front().lower == needed_.lower) {
      skip_commands(state, *next);
      continue;
    }
    // Only the first miss is certainly needed. A lost table among the others must not stop the
    // replay.
    needed_ = misses.front();
    ready_at_ = base::Instant::never();
    held_.push_back(environment_.tables->fetch({needed_}, 0, [this] { on_fetched(); }));
    if (!obstacle_.has_value()) {
      std::ignore = state.prefetch(
          std::span(next, next + std::min(kPrefetchedEntries, entries.end() - next)));
      ahead_ = environment_.tables->fetch(misses, 0, [] {});
    }
    return applied;
  }
}

void TableWait::on_fetched() {
  ready_at_ = environment_.executor.now();
  wake_.arm(ready_at_);
  obstacle_.reset();
  if (held_.back()->outcome() == port::EngineFetch::Outcome::fetched) {
    return;
  }
  held_.pop_back();
  // Outside a TableMissScope, a read reports why its block was not fetched.
  const auto read = environment_.tables->tables().read(
      *std::static_pointer_cast<const tables::BlockRequest>(needed_.snapshot));
  obstacle_ = !read.has_value() && codec::is_store_error(read.error().code)
                  ? read.error()
                  : base::Error{base::ErrorCode::store_unavailable, needed_.lower};
  if (!skips_unreadable_ || obstacle_->code != base::ErrorCode::object_damaged) {
    ready_at_ = ready_at_ + kRetry;
  }
}

// An entry has the commands of many clients. All of them are skipped only if the read that failed
// cannot be attributed to a command. A failure takes the place of each skipped command, because
// a session refuses the commands that follow a missing one.
void TableWait::skip_commands(kv::StateMachine& state, port::LogEntry& entry) const {
  codec::EntryReader reader(entry.payload.view());
  const base::Result<codec::EntryHeader> header = reader.header();
  const std::string failure = codec::store_failure_command(*obstacle_);
  std::vector<base::ByteView> commands;
  if (header.has_value() && header->type == codec::EntryType::commands) {
    for (base::ByteView command; reader.next(command).value_or(false);) {
      commands.push_back(command);
    }
  }
  if (std::ranges::all_of(commands, [&failure](base::ByteView each) { return each == failure; })) {
    entry = entry_of(protocol::EntryKind::noop, {}, entry.meta.index, entry.meta.term);
    return;
  }
  const auto unreadable = std::ranges::find_if(commands, [&](base::ByteView command) {
    port::EngineMisses misses;
    const port::EngineCache::TableMissScope scope(&misses);
    std::ignore = state.prefetch(command);
    return command != failure && !misses.empty() && misses.front().lower == needed_.lower;
  });
  std::string payload = with_commands(entry.payload.view(), [&](base::ByteView command) {
    const bool is_skipped = unreadable == commands.end() || unreadable->data() == command.data();
    return is_skipped ? base::ByteView(failure) : command;
  });
  entry =
      entry_of(protocol::EntryKind::data, std::move(payload), entry.meta.index, entry.meta.term);
}

}  // namespace ostraka::store
