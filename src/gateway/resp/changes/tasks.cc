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
  if (start.id.rank != 0 && changes::to_stream_id(start.id) == id) {
    start.kind = changes::Start::Kind::resume;
  }
  return start;
}

class ReadChanges final : public ChangeTask {
 public:
  explicit ReadChanges(ChangeCommand& command) : command_(command) {}

  void start() override {
    const std::optional<ChangeRead> read = change_read_of(command_);
    if (!read.has_value()) {
      return;
    }
    const ChangeQuery query{
        .start = read->start == codec::StreamStart::newest ? changes::Start::now()
                                                           : resume_after(read->after),
        .limits = reply_limits(command_.operation().number, kChangesPerReplyMax),
        .block_until = read->block_until,
        .accepts_part = true};
    command_.collect(query, [this](const Collected& collected) {
      std::string results;
      codec::ResultWriter out(results);
      if (collected.batch.events.empty()) {
        out.nil();
      } else {
        out.array(2);
        out.bytes(command_.key());
        write_change_entries(collected.batch.events, out);
      }
      command_.reply(results);
    });
  }

 private:
  ChangeCommand& command_;
};

class ReadChangeRange final : public ChangeTask {
 public:
  explicit ReadChangeRange(ChangeCommand& command) : command_(command) {}

  void start() override {
    const codec::Operation& range = command_.operation();
    std::string none;
    if (range.number < 0) {  // COUNT 0
      codec::ResultWriter(none).nil();
      command_.reply(none);
      return;
    }
    const auto before = codec::previous_id(codec::decode_stream_id(range.key2));
    ChangeQuery query{.start = resume_after(before.value_or(codec::StreamId())),
                      .limits = reply_limits(range.number, kChangesPerReplyMax + 1)};
    query.limits.last =
        changes::from_stream_id(codec::decode_stream_id(range.key2.substr(codec::kStreamIdBytes)));
    command_.collect(query, [this](const Collected& collected) { on_collected(collected); });
  }

 private:
  // A shortened reply would look like the end of the range.
  void on_collected(const Collected& collected) {
    if (collected.progress == changes::Progress::full &&
        std::cmp_not_equal(collected.batch.events.size(), command_.operation().number)) {
      command_.fail(failure_reply(codec::Failure::too_many_elements));
      return;
    }
    std::string results;
    codec::ResultWriter out(results);
    write_change_entries(collected.batch.events, out);
    command_.reply(results);
  }

  ChangeCommand& command_;
};

// XINFO STREAM has exactly Redis' fields, because some clients reject others.
class DescribeChanges final : public ChangeTask {
 public:
  explicit DescribeChanges(ChangeCommand& command) : command_(command) {}

  void start() override {
    if ((command_.operation().flags & codec::kStreamFull) != 0) {
      command_.fail("ERR FULL does not work on a change stream: use XRANGE and XINFO GROUPS");
      return;
    }
    command_.collect({.start = changes::Start::now(), .limits = {.changes = 0}},
                     [this](const Collected& now) { read_first(now.position); });
  }

 private:
  void read_first(changes::ChangeId end) {
    end_ = end;
    command_.collect({.start = changes::Start::oldest(), .limits = {.changes = 1, .last = end}},
                     [this](Collected first) {
                       first_ = std::move(first);
                       command_.ask(GroupState(command_.keyspace()).list_groups(),
                                    [this](base::ByteView groups) { reply(groups); });
                     });
  }

  void reply(base::ByteView groups) {
    constexpr std::int64_t kNotCounted = -1;
    const std::vector<changes::Event>& first = first_.batch.events;
    const auto id_text = [](changes::ChangeId id) {
      return codec::text_of(changes::to_stream_id(id));
    };
    std::string results;
    codec::ResultWriter out(results);
    out.array(8);
    out.integer(kNotCounted);
    out.bytes(id_text(end_));
    out.bytes(id_text(first_.oldest_cursor));
    out.integer(kNotCounted);
    out.bytes(id_text(first.empty() ? changes::ChangeId() : first.front().id));
    out.integer(static_cast<std::int64_t>(GroupState::groups_in(groups).size()));
    first.empty() ? out.nil() : write_change_entry(first.front(), out);
    out.nil();
    command_.reply(results);
  }

  ChangeCommand& command_;
  changes::ChangeId end_;
  Collected first_;
};

}  // namespace

std::unique_ptr<ChangeTask> make_change_task(ChangeCommand& command) {
  if (command.id() == CommandId::xread) {
    return std::make_unique<ReadChanges>(command);
  }
  if (command.id() == CommandId::xrange) {
    return std::make_unique<ReadChangeRange>(command);
  }
  if (command.id() == CommandId::xinfo_stream) {
    return std::make_unique<DescribeChanges>(command);
  }
  return make_change_group_task(command);
}

std::optional<ChangeRead> change_read_of(ChangeCommand& command) {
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
    command.fail(mark == codec::kStreamStartAtLast
                     ? "ERR a change stream can only be read forwards: use $ instead of +"
                     : "ERR CLAIM does not work on a change stream: use XAUTOCLAIM");
    return std::nullopt;
  }
  ChangeRead read{.start = static_cast<codec::StreamStart>(mark.front()),
                  .group = options->group.value_or(""),
                  .consumer = options->consumer};
  if (read.start == codec::StreamStart::refusal) {
    command.fail(mark.substr(1));
    return std::nullopt;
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
