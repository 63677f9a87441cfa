#include "gateway/resp/changes/tasks.h"

#include "base/assert.h"
#include "codec/types/stream_options.h"
#include "gateway/resp/changes/change_entry.h"
#include "gateway/resp/changes/group_state.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/types/stream/stream_arguments.h"

#include <algorithm>
#include <string>
#include <utility>

namespace ostraka::gateway::resp {
namespace {

constexpr std::size_t kChangesPerReplyMax = 10'000;

// A time is a valid cursor in any history. It has the rank 0, or a sequence beyond all ranks.
changes::Start resume_after(codec::StreamId id) {
  changes::Start start = start_after(id);
  if (start.id.rank != 0 && changes::tag_of(id).has_value()) {
    start.kind = changes::Start::Kind::resume;
  }
  return start;
}

port::Task<ChangeResult<>> read_changes(ChangeCommand* command) {
  OSTRAKA_CO_ASSIGN(const ChangeRead read, change_read_of(*command));
  OSTRAKA_CO_TRY(command->check_tag(read.after));
  const ChangeQuery query{.start = read.start == codec::StreamStart::newest
                                       ? changes::Start::now()
                                       : resume_after(read.after),
                          .limits = reply_limits(command->operation().number, kChangesPerReplyMax),
                          .block_until = read.block_until,
                          .accepts_part = true};
  OSTRAKA_CO_ASSIGN(const Collected collected, co_await command->collect(query));
  co_return read_results(command->key(), collected.batch.events);
}

port::Task<ChangeResult<>> read_change_range(ChangeCommand* command) {
  const codec::Operation& range = command->operation();
  std::string results;
  codec::ResultWriter out(results);
  if (range.number < 0) {  // COUNT 0
    out.nil();
    co_return results;
  }
  const codec::StreamId before =
      codec::previous_id(codec::decode_stream_id(range.key2)).value_or(codec::StreamId());
  const codec::StreamId last = codec::decode_stream_id(range.key2.substr(codec::kStreamIdBytes));
  OSTRAKA_CO_TRY(command->check_tag(before));
  OSTRAKA_CO_TRY(command->check_tag(last));
  ChangeQuery query{.start = resume_after(before),
                    .limits = reply_limits(range.number, kChangesPerReplyMax + 1)};
  query.limits.last = changes::from_stream_id(last);
  OSTRAKA_CO_ASSIGN(const Collected collected, co_await command->collect(query));
  // A shortened reply would look like the end of the range.
  if (collected.progress == changes::Progress::full &&
      std::cmp_not_equal(collected.batch.events.size(), range.number)) {
    co_return reject(failure_reply(codec::Failure::too_many_elements));
  }
  write_change_entries(collected.batch.events, out);
  co_return results;
}

// XINFO STREAM has exactly Redis' fields, because some clients reject others.
port::Task<ChangeResult<>> describe_changes(ChangeCommand* command) {
  if ((command->operation().flags & codec::kStreamFull) != 0) {
    co_return reject("ERR FULL does not work on a change stream: use XRANGE and XINFO GROUPS");
  }
  ChangeQuery query{.start = changes::Start::now(), .limits = {.changes = 0}};
  OSTRAKA_CO_ASSIGN(const Collected end, co_await command->collect(query));
  query = {.start = changes::Start::oldest(), .limits = {.changes = 1, .last = end.position}};
  OSTRAKA_CO_ASSIGN(const Collected oldest, co_await command->collect(query));
  OSTRAKA_CO_ASSIGN(const std::string groups,
                    co_await command->ask(GroupState(command->keyspace()).list_groups()));
  constexpr std::int64_t kNotCounted = -1;
  const std::vector<changes::Event>& first = oldest.batch.events;
  const auto id_text = [tag = command->keyspace().id_tag](changes::ChangeId id) {
    return codec::text_of(changes::to_stream_id(id, tag));
  };
  std::string results;
  codec::ResultWriter out(results);
  out.array(8);
  out.integer(kNotCounted);
  out.bytes(id_text(end.position));
  out.bytes(id_text(oldest.oldest_cursor));
  out.integer(kNotCounted);
  out.bytes(codec::text_of(first.empty() ? codec::StreamId() : first.front().stream_id()));
  out.integer(static_cast<std::int64_t>(GroupState::groups_in(groups).size()));
  first.empty() ? out.nil() : write_change_entry(first.front(), out);
  out.nil();
  co_return results;
}

}  // namespace

ChangeFunction change_function_of(CommandId id) {
  if (id == CommandId::xread) {
    return read_changes;
  }
  if (id == CommandId::xrange) {
    return read_change_range;
  }
  return id == CommandId::xinfo_stream ? describe_changes : group_function_of(id);
}

ChangeResult<ChangeRead> change_read_of(const ChangeCommand& command) {
  codec::CommandBuilder unused;
  Plan plan(unused);
  const std::optional<XreadOptions> options =
      parse_xread_options(command.id(), command.args(), plan);
  OSTRAKA_ASSERT(options.has_value(), "the encoder has accepted the arguments");
  base::ByteView mark;  // the last item of the list
  codec::ListReader items(command.operation().key2);
  for (base::ByteView item; items.next(item);) {
    mark = item;
  }
  if (options->claim_idle_ms.has_value() || mark == codec::kStreamStartAtLast) {
    return reject(mark == codec::kStreamStartAtLast
                      ? "ERR a change stream can only be read forwards: use $ instead of +"
                      : "ERR CLAIM does not work on a change stream: use XAUTOCLAIM");
  }
  ChangeRead read{.start = static_cast<codec::StreamStart>(mark.front()),
                  .group = options->group.value_or(""),
                  .consumer = options->consumer};
  if (read.start == codec::StreamStart::refusal) {
    return reject(mark.substr(1));
  }
  if (read.start == codec::StreamStart::behind) {
    read.after = codec::decode_stream_id(mark.substr(1));
  }
  if (options->block.has_value()) {
    const base::Instant now = command.now();
    const bool is_forever =
        *options->block == base::Duration() || *options->block >= base::Instant::never() - now;
    read.block_until = is_forever ? base::Instant::never() : now + *options->block;
  }
  return read;
}

std::string read_results(base::ByteView key, std::span<const changes::Event> events) {
  std::string results;
  codec::ResultWriter out(results);
  if (events.empty()) {
    out.nil();
  } else {
    out.array(2);
    out.bytes(key);
    write_change_entries(events, out);
  }
  return results;
}

changes::Start start_after(codec::StreamId id) {
  return id == codec::StreamId() ? changes::Start::oldest()
                                 : changes::Start::after(changes::from_stream_id(id));
}

changes::Start start_at(codec::StreamId id) {
  return start_after(codec::previous_id(id).value_or(codec::StreamId()));
}

changes::Limits reply_limits(std::int64_t count, std::size_t count_max) {
  return {.changes = count > 0 ? std::min(static_cast<std::size_t>(count), count_max) : count_max,
          .bytes = kChangeReplyBytes};
}

}  // namespace ostraka::gateway::resp
