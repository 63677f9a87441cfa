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

std::string no_group_results(const ChangeCommand* command, base::ByteView group) {
  std::string names;
  codec::append_item(names, command->key());
  codec::append_item(names, group);
  std::string results;
  codec::ResultWriter(results).failure(codec::Failure::no_such_group, names);
  return results;
}

// The command's results if `result` is a failure. They must not name the internal key.
std::optional<std::string> group_failure(const ChangeCommand* command, base::ByteView result,
                                         base::ByteView group) {
  if (codec::is_sole_failure(result, codec::Failure::no_such_key) ||
      codec::is_sole_failure(result, codec::Failure::no_such_group)) {
    return no_group_results(command, group);
  }
  return codec::sole_failure(result).has_value() ? std::optional<std::string>(result)
                                                 : std::nullopt;
}

// XGROUP, XACK, XPENDING and XINFO CONSUMERS, which need no changes.
port::Task<ChangeResult<>> manage_group(ChangeCommand* command) {
  codec::Operation operation = command->operation();
  const bool sets_position =
      operation.code == OpCode::stream_group_create || operation.code == OpCode::stream_group_set;
  std::string end_id;
  if (sets_position && operation.value.empty()) {
    const ChangeQuery query{.start = changes::Start::now(), .limits = {.changes = 0}};
    OSTRAKA_CO_ASSIGN(const Collected end, co_await command->collect(query));
    end_id =
        codec::encode_stream_id(changes::to_stream_id(end.position, command->keyspace().id_tag));
    operation.value = end_id;
  } else if (sets_position) {
    OSTRAKA_CO_TRY(command->check_tag(codec::decode_stream_id(operation.value)));
  }
  operation.flags |= operation.code == OpCode::stream_group_create ? codec::kStreamMake : 0;
  OSTRAKA_CO_ASSIGN(const std::string applied,
                    co_await command->ask(GroupState(command->keyspace()).apply(operation)));
  base::ByteView results = applied;
  const base::ByteView result = codec::take_value(results).value_or("");
  if (command->id() == CommandId::xgroup_destroy &&
      codec::is_sole_failure(result, codec::Failure::no_such_key)) {
    std::string none;
    codec::ResultWriter(none).integer(0);
    co_return none;
  }
  co_return group_failure(command, result, operation.key2).value_or(std::string(result));
}

port::Task<ChangeResult<>> list_change_groups(ChangeCommand* command) {
  OSTRAKA_CO_ASSIGN(const std::string listed,
                    co_await command->ask(GroupState(command->keyspace()).list_groups()));
  const std::vector<GroupState::Group> groups = GroupState::groups_in(listed);
  std::string results;
  codec::ResultWriter out(results);
  out.array(static_cast<std::uint32_t>(groups.size()));
  for (const GroupState::Group& group : groups) {
    out.array(6);
    out.bytes(group.name);
    out.integer(group.consumers);
    out.integer(group.pending);
    // A copied position has no tag.
    out.bytes(
        codec::text_of(changes::tag_of(group.last_delivered).has_value()
                           ? changes::to_stream_id(changes::from_stream_id(group.last_delivered),
                                                   command->keyspace().id_tag)
                           : group.last_delivered));
    out.nil();  // changes are not counted, so `entries-read` and `lag` are unknown
    out.nil();
  }
  co_return results;
}

// XREADGROUP with the ID `>`.
port::Task<ChangeResult<>> deliver_new(ChangeCommand* command, ChangeRead read) {
  const GroupState state(command->keyspace());
  const std::size_t count = reply_limits(command->operation().number, kGroupChangesMax).changes;
  const base::Instant gives_up_at = command->now() + command->call_deadline();
  const auto may_block = [&] {
    return read.block_until.has_value() && command->now() < *read.block_until;
  };
  std::size_t offered = count;
  while (true) {
    OSTRAKA_CO_ASSIGN(const std::string listed, co_await command->ask(state.list_groups()));
    const std::vector<GroupState::Group> groups = GroupState::groups_in(listed);
    const auto group = std::ranges::find(groups, read.group, &GroupState::Group::name);
    if (group == groups.end()) {
      co_return no_group_results(command, read.group);
    }
    const base::Instant poll_at = command->now() + kGroupPollInterval;
    const bool is_poll = poll_at < read.block_until.value_or(poll_at);
    const ChangeQuery query{.start = start_after(group->last_delivered),
                            .limits = {.changes = offered, .bytes = kChangeReplyBytes},
                            .block_until = is_poll ? poll_at : read.block_until,
                            .is_poll = is_poll,
                            .accepts_part = true};
    OSTRAKA_CO_ASSIGN(const Collected collected, co_await command->collect(query));
    const std::vector<changes::Event>& events = collected.batch.events;
    if (events.empty()) {
      if (is_poll) {
        continue;
      }
      co_return read_results(command->key(), {});
    }
    std::vector<StreamId> ids;
    ids.reserve(events.size());
    for (const changes::Event& event : events) {
      ids.push_back(event.stream_id());
    }
    codec::Operation deliver = command->operation();
    deliver.number = static_cast<std::int64_t>(count);
    const std::int64_t version = GroupState::version_in(listed);
    OSTRAKA_CO_ASSIGN(const std::string applied,
                      co_await command->ask(state.apply_with_entries(deliver, ids, version)));
    const base::ByteView result = GroupState::result_in(applied);
    if (const auto failure = group_failure(command, result, read.group)) {
      co_return *failure;
    }
    const std::vector<StreamId> delivered = delivered_ids_in(result);
    if (!delivered.empty()) {
      const auto first = std::ranges::find(events, changes::from_stream_id(delivered.front()),
                                           &changes::Event::id);
      OSTRAKA_ASSERT(std::cmp_less_equal(delivered.size(), events.end() - first),
                     "a group delivers a run of the offered changes");
      co_return read_results(command->key(), std::span(first, delivered.size()));
    }
    if (!may_block() && command->now() >= gives_up_at) {
      co_return read_results(command->key(), {});
    }
    // Other consumers were faster. Offering more than they take keeps this one from starving.
    offered = std::min(2 * offered, kGroupChangesMax);
  }
}

struct PendingSelection {
  base::ByteView group;
  std::optional<base::ByteView> consumer = {};
  StreamId first = {};
  std::int64_t idle_ms = 0;
  std::size_t count = 0;
};

codec::CommandBuilder list_pending(const GroupState& state, const PendingSelection& selection) {
  std::string list;
  codec::append_item(list, codec::encode_stream_id(selection.first) +
                               codec::encode_stream_id(codec::kStreamIdMax));
  if (selection.consumer.has_value()) {
    codec::append_item(list, *selection.consumer);
  }
  return state.apply({.code = OpCode::stream_pending,
                      .number = static_cast<std::int64_t>(selection.count),
                      .number2 = selection.idle_ms,
                      .key2 = selection.group,
                      .value = list});
}

// Pending changes that have been read from the stream again.
struct PendingChanges {
  [[nodiscard]] bool is_retained(StreamId id) const { return entries.contains(id); }
  [[nodiscard]] std::vector<StreamId> retained() const {
    std::vector<StreamId> ids;
    ids.reserve(entries.size());
    for (const auto& [id, entry] : entries) {
      ids.push_back(id);
    }
    return ids;
  }
  // An expired change has no fields, like an entry that was deleted from a Redis stream.
  void write_entries(std::span<const StreamId> ids, codec::ResultWriter& out) const {
    out.array(static_cast<std::uint32_t>(ids.size()));
    for (const StreamId id : ids) {
      if (is_retained(id)) {
        out.raw(entries.at(id));
      } else {
        out.array(2);
        out.bytes(codec::text_of(id));
        out.nil();
      }
    }
  }

  std::vector<StreamId> examined;  // ascending
  std::map<StreamId, std::string> entries;
};

// Reads the changes with these ascending IDs, or at least the first of them.
port::Task<ChangeResult<PendingChanges>> read_pending(ChangeCommand* command,
                                                      std::vector<StreamId> wanted) {
  const base::Instant stops_at = command->now() + kPendingReadTime;
  std::map<StreamId, std::string> entries;
  std::size_t entry_bytes = 0;
  std::size_t examined = 0;
  while (examined < wanted.size() && entry_bytes < kChangeReplyBytes &&
         (examined == 0 || command->now() < stops_at)) {
    const StreamId first = wanted[examined];
    std::size_t last = examined;
    while (last + 1 < wanted.size() && wanted[last + 1].ms - first.ms <= kPendingRunMs) {
      ++last;
    }
    ChangeQuery query{.start = start_at(first), .limits = reply_limits(0, kGroupChangesMax)};
    query.limits.last = changes::from_stream_id(wanted[last]);
    OSTRAKA_CO_ASSIGN(const auto collected, co_await command->collect_if_retained(query));
    if (!collected.has_value()) {
      ++examined;
      continue;
    }
    for (changes::Event event : collected->batch.events) {
      // A standby may have delivered the change before it got its tag.
      event.id_tag = std::ranges::binary_search(wanted, event.stream_id()) ? event.id_tag : 0;
      if (std::ranges::binary_search(wanted, event.stream_id())) {
        codec::ResultWriter out(entries[event.stream_id()]);
        write_change_entry(event, out);
        entry_bytes += out.size();
      }
    }
    const auto is_reached = [&collected](StreamId id) {
      return changes::from_stream_id(id) <= collected->position;
    };
    // Another node may have delivered a change that is beyond this node's frontier. It must not be
    // taken for an expired change.
    if (!is_reached(first) && collected->progress == changes::Progress::caught_up) {
      if (examined == 0 && command->id() != CommandId::xclaim) {
        co_return reject("TRYAGAIN this node has not reached the pending changes yet");
      }
      break;
    }
    do {
      ++examined;
    } while (examined < wanted.size() && is_reached(wanted[examined]));
  }
  wanted.resize(examined);
  co_return PendingChanges{.examined = std::move(wanted), .entries = std::move(entries)};
}

// XREADGROUP with an ID: the consumer's own pending changes.
port::Task<ChangeResult<>> deliver_again(ChangeCommand* command, ChangeRead read) {
  const GroupState state(command->keyspace());
  const PendingSelection selection{
      .group = read.group,
      .consumer = read.consumer,
      .first = codec::next_id(read.after).value_or(codec::kStreamIdMax),
      .count = reply_limits(command->operation().number, kGroupChangesMax).changes};
  while (true) {
    OSTRAKA_CO_ASSIGN(const std::string listed,
                      co_await command->ask(list_pending(state, selection)));
    if (const auto failure = group_failure(command, listed, read.group)) {
      co_return *failure;
    }
    OSTRAKA_CO_ASSIGN(const PendingChanges pending, co_await read_pending(command, ids_in(listed)));
    codec::Operation deliver = command->operation();
    deliver.number = std::max<std::int64_t>(std::ssize(pending.examined), 1);
    OSTRAKA_CO_ASSIGN(const std::string applied,
                      co_await command->ask(state.apply_with_entries(deliver, pending.retained())));
    const base::ByteView result = GroupState::result_in(applied);
    if (const auto failure = group_failure(command, result, read.group)) {
      co_return *failure;
    }
    // An ID that has become pending meanwhile was not looked up, and must not appear as expired.
    std::vector<StreamId> ids = delivered_ids_in(result);
    const auto unexamined = std::ranges::find_if(
        ids, [&](StreamId id) { return !std::ranges::binary_search(pending.examined, id); });
    if (!ids.empty() && unexamined == ids.begin()) {
      continue;
    }
    ids.erase(unexamined, ids.end());
    std::string results;
    codec::ResultWriter out(results);
    out.array(2);
    out.bytes(command->key());
    pending.write_entries(ids, out);
    co_return results;
  }
}

port::Task<ChangeResult<>> read_change_group(ChangeCommand* command) {
  OSTRAKA_CO_ASSIGN(const ChangeRead read, change_read_of(*command));
  const auto deliver = read.start == codec::StreamStart::group ? deliver_new : deliver_again;
  co_return co_await deliver(command, read);
}

// Returns the result of stream_claim. Like Redis, it drops the pending IDs whose entries are gone.
port::Task<ChangeResult<>> claim_examined(ChangeCommand* command, codec::Operation claim,
                                          const PendingChanges* pending) {
  std::string ids;
  for (const StreamId id : pending->examined) {
    codec::append_stream_id(ids, id);
  }
  claim.value = ids;
  const GroupState state(command->keyspace());
  OSTRAKA_CO_ASSIGN(const std::string applied,
                    co_await command->ask(state.apply_with_entries(claim, pending->retained())));
  co_return std::string(GroupState::result_in(applied));
}

void write_claimed(const codec::Operation& claim, base::ByteView result,
                   const PendingChanges& pending, codec::ResultWriter& out) {
  const bool ids_only = (claim.flags & codec::kClaimIdsOnly) != 0;
  ids_only ? out.raw(result) : pending.write_entries(ids_in(result), out);
}

// XCLAIM.
port::Task<ChangeResult<>> claim_changes(ChangeCommand* command) {
  const codec::Operation& claim = command->operation();
  base::ByteView group;
  const bool has_group = codec::ListReader(claim.key2).next(group);
  OSTRAKA_ASSERT(has_group, "the encoder lists the group");
  std::vector<StreamId> ids;
  for (base::ByteView id = claim.value; !id.empty(); id.remove_prefix(codec::kStreamIdBytes)) {
    ids.push_back(codec::decode_stream_id(id));
  }
  if (ids.size() > kGroupChangesMax) {
    co_return reject(failure_reply(codec::Failure::too_many_elements));
  }
  std::ranges::sort(ids);
  ids.erase(std::ranges::unique(ids).begin(), ids.end());
  OSTRAKA_CO_ASSIGN(const PendingChanges pending, co_await read_pending(command, std::move(ids)));
  OSTRAKA_CO_ASSIGN(const std::string result, co_await claim_examined(command, claim, &pending));
  if (const auto failure = group_failure(command, result, group)) {
    co_return *failure;
  }
  std::string results;
  codec::ResultWriter out(results);
  write_claimed(claim, result, pending, out);
  co_return results;
}

// XAUTOCLAIM.
port::Task<ChangeResult<>> autoclaim_changes(ChangeCommand* command) {
  codec::Operation claim = command->operation();
  base::ByteView group;
  base::ByteView consumer;
  base::ByteView first;
  codec::ListReader items(claim.key2);
  const bool has_items = items.next(group) && items.next(consumer) && items.next(first);
  OSTRAKA_ASSERT(has_items, "the encoder lists the group, the consumer and the first ID");
  const PendingSelection selection{.group = group,
                                   .first = codec::decode_stream_id(first),
                                   .idle_ms = claim.number,
                                   .count = reply_limits(claim.number2, kGroupChangesMax).changes};
  const GroupState state(command->keyspace());
  OSTRAKA_CO_ASSIGN(const std::string listed,
                    co_await command->ask(list_pending(state, selection)));
  if (const auto failure = group_failure(command, listed, group)) {
    co_return *failure;
  }
  const std::vector<StreamId> wanted = ids_in(listed);
  OSTRAKA_CO_ASSIGN(const PendingChanges pending, co_await read_pending(command, wanted));
  std::string names;
  codec::append_item(names, group);
  codec::append_item(names, consumer);
  claim.code = OpCode::stream_claim;
  claim.key2 = names;
  OSTRAKA_CO_ASSIGN(const std::string result, co_await claim_examined(command, claim, &pending));
  if (const auto failure = group_failure(command, result, group)) {
    co_return *failure;
  }
  std::string results;
  codec::ResultWriter out(results);
  const bool has_more = wanted.size() == selection.count || pending.examined.size() < wanted.size();
  out.array(3);
  out.bytes(codec::text_of(has_more ? codec::next_id(pending.examined.back()).value_or(StreamId())
                                    : StreamId()));
  write_claimed(claim, result, pending, out);
  out.array(static_cast<std::uint32_t>(pending.examined.size() - pending.entries.size()));
  for (const StreamId id : pending.examined) {
    if (!pending.is_retained(id)) {
      out.bytes(codec::text_of(id));
    }
  }
  co_return results;
}

}  // namespace

ChangeFunction group_function_of(CommandId id) {
  if (id == CommandId::xreadgroup) {
    return read_change_group;
  }
  if (id == CommandId::xclaim || id == CommandId::xautoclaim) {
    return id == CommandId::xclaim ? claim_changes : autoclaim_changes;
  }
  if (id == CommandId::xinfo_groups) {
    return list_change_groups;
  }
  const bool manages = id == CommandId::xack || id == CommandId::xpending ||
                       id == CommandId::xinfo_consumers || spec_of(id).name.starts_with("xgroup|");
  return manages ? manage_group : nullptr;
}

}  // namespace ostraka::gateway::resp
