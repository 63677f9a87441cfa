// The commands of consumer groups on a change stream. group_state.h explains how they are stored.
#include "base/assert.h"
#include "gateway/resp/changes/change_entry.h"
#include "gateway/resp/changes/group_state.h"
#include "gateway/resp/changes/tasks.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/types/stream/stream_arguments.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

using codec::OpCode;
using codec::StreamId;

// Each delivered or claimed change costs several writes in one entry of the meta shard.
constexpr std::size_t kGroupChangesMax = 1'000;
// How soon a blocked consumer notices XGROUP SETID and XGROUP DESTROY.
constexpr base::Duration kGroupPollInterval = base::Duration::seconds(1);
// Pending changes that are at most this far apart are read together.
constexpr std::uint64_t kPendingRunMs = 100;
// After this long, a command answers with the pending changes that it has read so far.
constexpr base::Duration kPendingReadTime = base::Duration::seconds(1);

// The IDs in the array at the start of `result`, whose items are IDs or arrays that begin with one.
std::vector<StreamId> ids_in(base::ByteView result) {
  std::vector<StreamId> ids;
  codec::ResultReader header(result);
  codec::ResultValue value;
  if (!header.take(value) || value.kind != codec::ValueKind::array) {
    return ids;
  }
  result.remove_prefix(result.size() - header.remaining());
  while (!result.empty()) {
    codec::ResultReader item(codec::take_value(result).value_or(""));
    if (!item.take(value) || (value.kind == codec::ValueKind::array && !item.take(value))) {
      break;
    }
    ids.push_back(parse_stream_id(value.bytes).value_or(StreamId()));
  }
  return ids;
}

// The IDs in the result of stream_read_group for one stream.
std::vector<StreamId> delivered_ids_in(base::ByteView result) {
  codec::ResultReader in(result);
  codec::ResultValue value;
  return in.take(value) && in.take(value) ? ids_in(result.substr(result.size() - in.remaining()))
                                          : std::vector<StreamId>();
}

class GroupTask : public ChangeTask {
 public:
  explicit GroupTask(ChangeCommand& command) : command_(command), state_(command.keyspace()) {}

 protected:
  [[nodiscard]] ChangeCommand& command() const { return command_; }
  [[nodiscard]] const GroupState& state() const { return state_; }

  void reply_no_group(base::ByteView group) {
    std::string names;
    codec::append_item(names, command_.key());
    codec::append_item(names, group);
    std::string results;
    codec::ResultWriter(results).failure(codec::Failure::no_such_group, names);
    command_.reply(results);
  }

  // Returns false if the result is no failure. The reply must not name the internal key.
  [[nodiscard]] bool reply_if_failed(base::ByteView result, base::ByteView group) {
    const std::optional<codec::ResultValue> failure = codec::sole_failure(result);
    if (codec::is_sole_failure(result, codec::Failure::no_such_key) ||
        codec::is_sole_failure(result, codec::Failure::no_such_group)) {
      reply_no_group(group);
    } else if (failure.has_value()) {
      command_.reply(result);
    }
    return failure.has_value();
  }

 private:
  ChangeCommand& command_;
  const GroupState state_;
};

// XGROUP, XACK, XPENDING and XINFO CONSUMERS, which need no changes.
class ManageGroup final : public GroupTask {
 public:
  using GroupTask::GroupTask;

  void start() override {
    const codec::Operation& operation = command().operation();
    const bool sets_position =
        operation.code == OpCode::stream_group_create || operation.code == OpCode::stream_group_set;
    if (!sets_position || !operation.value.empty()) {
      apply(operation);
      return;
    }
    command().collect(
        {.start = changes::Start::now(), .limits = {.changes = 0}}, [this](const Collected& now) {
          const std::string id = codec::encode_stream_id(changes::to_stream_id(now.position));
          codec::Operation at_end = command().operation();
          at_end.value = id;
          apply(at_end);
        });
  }

 private:
  void apply(codec::Operation operation) {
    operation.flags |= operation.code == OpCode::stream_group_create ? codec::kStreamMake : 0;
    command().ask(state().apply(operation), [this](base::ByteView results) {
      const base::ByteView result = codec::take_value(results).value_or("");
      if (command().id() == CommandId::xgroup_destroy &&
          codec::is_sole_failure(result, codec::Failure::no_such_key)) {
        std::string none;
        codec::ResultWriter(none).integer(0);
        command().reply(none);
      } else if (!reply_if_failed(result, command().operation().key2)) {
        command().reply(result);
      }
    });
  }
};

class ListGroups final : public GroupTask {
 public:
  using GroupTask::GroupTask;

  void start() override {
    command().ask(state().list_groups(), [this](base::ByteView listed) {
      const std::vector<GroupState::Group> groups = GroupState::groups_in(listed);
      std::string results;
      codec::ResultWriter out(results);
      out.array(static_cast<std::uint32_t>(groups.size()));
      for (const GroupState::Group& group : groups) {
        out.array(6);
        out.bytes(group.name);
        out.integer(group.consumers);
        out.integer(group.pending);
        out.bytes(codec::text_of(group.last_delivered));
        out.nil();  // changes are not counted, so `entries-read` and `lag` are unknown
        out.nil();
      }
      command().reply(results);
    });
  }
};

// XREADGROUP with the ID `>`.
class DeliverNew final : public GroupTask {
 public:
  DeliverNew(ChangeCommand& command, const ChangeRead& read)
      : GroupTask(command),
        read_(read),
        count_(reply_limits(command.operation().number, kGroupChangesMax).changes),
        offered_(count_),
        gives_up_at_(command.now() + command.call_deadline()) {}

  void start() override {
    command().ask(state().list_groups(), [this](base::ByteView listed) {
      const std::vector<GroupState::Group> groups = GroupState::groups_in(listed);
      const auto group = std::ranges::find(groups, read_.group, &GroupState::Group::name);
      if (group == groups.end()) {
        reply_no_group(read_.group);
        return;
      }
      version_ = GroupState::version_in(listed);
      const ChangeQuery query{.start = start_after(group->last_delivered),
                              .limits = {.changes = offered_, .bytes = kChangeReplyBytes},
                              .block_until = read_.block_until.transform([this](base::Instant end) {
                                return std::min(end, command().now() + kGroupPollInterval);
                              }),
                              .accepts_part = true};
      command().collect(query, [this](Collected collected) { offer(std::move(collected.batch)); });
    });
  }

 private:
  [[nodiscard]] bool may_block() const {
    return read_.block_until.has_value() && command().now() < *read_.block_until;
  }

  void offer(changes::Batch batch) {
    batch_ = std::move(batch);
    if (batch_.events.empty()) {
      may_block() ? start() : reply({});
      return;
    }
    std::vector<StreamId> ids;
    ids.reserve(batch_.events.size());
    for (const changes::Event& event : batch_.events) {
      ids.push_back(changes::to_stream_id(event.id));
    }
    codec::Operation deliver = command().operation();
    deliver.number = static_cast<std::int64_t>(count_);
    command().ask(state().apply_with_entries(deliver, ids, version_),
                  [this](base::ByteView results) { on_offered(GroupState::result_in(results)); });
  }

  void on_offered(base::ByteView result) {
    if (reply_if_failed(result, read_.group)) {
      return;
    }
    const std::vector<StreamId> delivered = delivered_ids_in(result);
    if (!delivered.empty()) {
      const auto first = std::ranges::find(
          batch_.events, changes::from_stream_id(delivered.front()), &changes::Event::id);
      OSTRAKA_ASSERT(std::cmp_less_equal(delivered.size(), batch_.events.end() - first),
                     "a group delivers a run of the offered changes");
      reply(std::span(first, delivered.size()));
    } else if (may_block() || command().now() < gives_up_at_) {
      // Other consumers were faster. Offering more than they take keeps this one from starving.
      offered_ = std::min(2 * offered_, kGroupChangesMax);
      start();
    } else {
      reply({});
    }
  }

  void reply(std::span<const changes::Event> events) {
    std::string results;
    codec::ResultWriter out(results);
    if (events.empty()) {
      out.nil();
    } else {
      out.array(2);
      out.bytes(command().key());
      write_change_entries(events, out);
    }
    command().reply(results);
  }

  const ChangeRead read_;
  const std::size_t count_;
  std::size_t offered_;
  const base::Instant gives_up_at_;
  std::int64_t version_ = 0;
  changes::Batch batch_;
};

// The base of the commands that return pending changes, which are read from the stream again.
class PendingTask : public GroupTask {
 public:
  using GroupTask::GroupTask;

 protected:
  struct Selection {
    base::ByteView group;
    std::optional<base::ByteView> consumer = {};
    StreamId first = {};
    std::int64_t idle_ms = 0;
    std::size_t count = 0;
  };

  void look_up_pending(const Selection& selection) {
    std::string list;
    codec::append_item(list, codec::encode_stream_id(selection.first) +
                                 codec::encode_stream_id(codec::kStreamIdMax));
    if (selection.consumer.has_value()) {
      codec::append_item(list, *selection.consumer);
    }
    command().ask(state().apply({.code = OpCode::stream_pending,
                                 .number = static_cast<std::int64_t>(selection.count),
                                 .number2 = selection.idle_ms,
                                 .key2 = selection.group,
                                 .value = list}),
                  [this, group = selection.group](base::ByteView result) {
                    if (!reply_if_failed(result, group)) {
                      look_up(ids_in(result));
                    }
                  });
  }

  // Reads the changes with these ascending IDs, or at least the first of them, and then calls
  // on_looked_up().
  void look_up(std::vector<StreamId> ids) {
    wanted_ = std::move(ids);
    examined_ = 0;
    entries_.clear();
    entry_bytes_ = 0;
    stops_at_ = command().now() + kPendingReadTime;
    look_up_next();
  }
  virtual void on_looked_up() = 0;

  [[nodiscard]] std::size_t wanted_count() const { return wanted_.size(); }
  [[nodiscard]] std::span<const StreamId> examined() const {
    return std::span(wanted_).first(examined_);
  }
  [[nodiscard]] bool is_retained(StreamId id) const { return entries_.contains(id); }
  [[nodiscard]] std::vector<StreamId> retained() const {
    std::vector<StreamId> ids;
    ids.reserve(entries_.size());
    for (const auto& [id, entry] : entries_) {
      ids.push_back(id);
    }
    return ids;
  }
  // An expired change has no fields, like an entry that was deleted from a Redis stream.
  void write_entries(std::span<const StreamId> ids, codec::ResultWriter& out) const {
    out.array(static_cast<std::uint32_t>(ids.size()));
    for (const StreamId id : ids) {
      if (is_retained(id)) {
        out.raw(entries_.at(id));
      } else {
        out.array(2);
        out.bytes(codec::text_of(id));
        out.nil();
      }
    }
  }

 private:
  void look_up_next() {
    if (examined_ == wanted_.size() || entry_bytes_ >= kChangeReplyBytes ||
        (examined_ > 0 && command().now() >= stops_at_)) {
      on_looked_up();
      return;
    }
    const StreamId first = wanted_[examined_];
    std::size_t last = examined_;
    while (last + 1 < wanted_.size() && wanted_[last + 1].ms - first.ms <= kPendingRunMs) {
      ++last;
    }
    ChangeQuery query{.start = start_at(first), .limits = reply_limits(0, kGroupChangesMax)};
    query.limits.last = changes::from_stream_id(wanted_[last]);
    command().collect_if_retained(query, [this](const std::optional<Collected>& collected) {
      if (collected.has_value()) {
        keep_wanted(collected->batch);
      }
      const StreamId reached =
          collected.has_value() ? changes::to_stream_id(collected->position) : StreamId();
      if (collected.has_value() && reached < wanted_[examined_] &&
          collected->progress == changes::Progress::caught_up) {
        stop_at_frontier();
        return;
      }
      do {
        ++examined_;
      } while (examined_ < wanted_.size() && wanted_[examined_] <= reached);
      look_up_next();
    });
  }

  // Another node may have delivered a change that is beyond this node's frontier. It must not be
  // taken for an expired change.
  void stop_at_frontier() {
    if (examined_ == 0 && command().id() != CommandId::xclaim) {
      command().fail("TRYAGAIN this node has not reached the pending changes yet");
    } else {
      on_looked_up();
    }
  }

  void keep_wanted(const changes::Batch& batch) {
    for (const changes::Event& event : batch.events) {
      const StreamId id = changes::to_stream_id(event.id);
      if (std::ranges::binary_search(wanted_, id)) {
        codec::ResultWriter out(entries_[id]);
        write_change_entry(event, out);
        entry_bytes_ += out.size();
      }
    }
  }

  std::vector<StreamId> wanted_;
  std::size_t examined_ = 0;
  std::map<StreamId, std::string> entries_;
  std::size_t entry_bytes_ = 0;
  base::Instant stops_at_;
};

// XREADGROUP with an ID: the consumer's own pending changes.
class DeliverAgain final : public PendingTask {
 public:
  DeliverAgain(ChangeCommand& command, const ChangeRead& read)
      : PendingTask(command), read_(read) {}

  void start() override {
    look_up_pending(
        {.group = read_.group,
         .consumer = read_.consumer,
         .first = codec::next_id(read_.after).value_or(codec::kStreamIdMax),
         .count = reply_limits(command().operation().number, kGroupChangesMax).changes});
  }

 private:
  void on_looked_up() override {
    codec::Operation deliver = command().operation();
    deliver.number = std::max<std::int64_t>(std::ssize(examined()), 1);
    command().ask(state().apply_with_entries(deliver, retained()),
                  [this](base::ByteView results) { on_delivered(GroupState::result_in(results)); });
  }

  void on_delivered(base::ByteView result) {
    if (reply_if_failed(result, read_.group)) {
      return;
    }
    // An ID that has become pending meanwhile was not looked up, and must not appear as expired.
    std::vector<StreamId> ids = delivered_ids_in(result);
    const auto unexamined = std::ranges::find_if(
        ids, [this](StreamId id) { return !std::ranges::binary_search(examined(), id); });
    if (!ids.empty() && unexamined == ids.begin()) {
      start();
      return;
    }
    ids.erase(unexamined, ids.end());
    std::string results;
    codec::ResultWriter out(results);
    out.array(2);
    out.bytes(command().key());
    write_entries(ids, out);
    command().reply(results);
  }

  const ChangeRead read_;
};

// XCLAIM and XAUTOCLAIM. Like Redis, they drop the pending IDs whose entries are gone.
class ClaimPending final : public PendingTask {
 public:
  using PendingTask::PendingTask;

  void start() override {
    const codec::Operation& claim = command().operation();
    codec::ListReader names(claim.key2);
    base::ByteView id;
    const bool has_names = names.next(group_) && names.next(consumer_);
    OSTRAKA_ASSERT(has_names, "the encoder lists the group and the consumer");
    if (is_automatic() && names.next(id)) {
      count_ = reply_limits(claim.number2, kGroupChangesMax).changes;
      look_up_pending({.group = group_,
                       .first = codec::decode_stream_id(id),
                       .idle_ms = claim.number,
                       .count = count_});
      return;
    }
    std::vector<StreamId> ids;
    for (id = claim.value; !id.empty(); id.remove_prefix(codec::kStreamIdBytes)) {
      ids.push_back(codec::decode_stream_id(id));
    }
    if (ids.size() > kGroupChangesMax) {
      command().fail(failure_reply(codec::Failure::too_many_elements));
      return;
    }
    std::ranges::sort(ids);
    ids.erase(std::ranges::unique(ids).begin(), ids.end());
    look_up(std::move(ids));
  }

 private:
  [[nodiscard]] bool is_automatic() const { return command().id() == CommandId::xautoclaim; }

  void on_looked_up() override {
    codec::Operation claim = command().operation();
    std::string names;
    if (is_automatic()) {
      codec::append_item(names, group_);
      codec::append_item(names, consumer_);
      claim.code = OpCode::stream_claim;
      claim.key2 = names;
    }
    std::string ids;
    for (const StreamId id : examined()) {
      codec::append_stream_id(ids, id);
    }
    claim.value = ids;
    command().ask(state().apply_with_entries(claim, retained()),
                  [this](base::ByteView results) { on_claimed(GroupState::result_in(results)); });
  }

  void on_claimed(base::ByteView result) {
    if (reply_if_failed(result, group_)) {
      return;
    }
    std::string results;
    codec::ResultWriter out(results);
    if (is_automatic()) {
      const bool has_more = wanted_count() == count_ || examined().size() < wanted_count();
      out.array(3);
      out.bytes(codec::text_of(has_more ? codec::next_id(examined().back()).value_or(StreamId())
                                        : StreamId()));
    }
    const bool ids_only = (command().operation().flags & codec::kClaimIdsOnly) != 0;
    ids_only ? out.raw(result) : write_entries(ids_in(result), out);
    if (is_automatic()) {
      out.array(static_cast<std::uint32_t>(examined().size() - retained().size()));
      for (const StreamId id : examined()) {
        if (!is_retained(id)) {
          out.bytes(codec::text_of(id));
        }
      }
    }
    command().reply(results);
  }

  base::ByteView group_;
  base::ByteView consumer_;
  std::size_t count_ = 0;
};

class ReadGroup final : public ChangeTask {
 public:
  explicit ReadGroup(ChangeCommand& command) : command_(command) {}

  void start() override {
    const std::optional<ChangeRead> read = change_read_of(command_);
    if (!read.has_value()) {
      return;
    }
    if (read->start == codec::StreamStart::group) {
      delivery_ = std::make_unique<DeliverNew>(command_, *read);
    } else {
      delivery_ = std::make_unique<DeliverAgain>(command_, *read);
    }
    delivery_->start();
  }

 private:
  ChangeCommand& command_;
  std::unique_ptr<ChangeTask> delivery_;
};

}  // namespace

std::unique_ptr<ChangeTask> make_change_group_task(ChangeCommand& command) {
  const CommandId id = command.id();
  if (id == CommandId::xreadgroup) {
    return std::make_unique<ReadGroup>(command);
  }
  if (id == CommandId::xclaim || id == CommandId::xautoclaim) {
    return std::make_unique<ClaimPending>(command);
  }
  if (id == CommandId::xinfo_groups) {
    return std::make_unique<ListGroups>(command);
  }
  const bool manages = id == CommandId::xack || id == CommandId::xpending ||
                       id == CommandId::xinfo_consumers || spec_of(id).name.starts_with("xgroup|");
  return manages ? std::make_unique<ManageGroup>(command) : nullptr;
}

}  // namespace ostraka::gateway::resp
