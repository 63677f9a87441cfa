#include "cluster/standby/follow/change_batch.h"

#include "base/planted_bug.h"
#include "cluster/standby/parts.h"
#include "codec/standby/steps.h"

#include <algorithm>
#include <span>
#include <utility>

namespace ostraka::standby {
namespace {

// A shard makes one edit of an operation's consecutive changes to a collection. Its change stream
// would then miss a collection that the edit creates and empties, and the intermediate states of a
// consumer group.
bool needs_new_operation(std::span<const codec::Change> changes, std::size_t next) {
  using codec::ChangeKind;
  const ChangeKind previous = changes[next - 1].kind;
  const codec::Change& change = changes[next];
  const bool may_empty = change.kind == ChangeKind::element && !change.new_value.has_value() &&
                         next + 1 < changes.size() &&
                         changes[next + 1].kind == ChangeKind::remove &&
                         changes[next + 1].key == change.key;
  return may_empty || previous == ChangeKind::stream_group ||
         previous == ChangeKind::stream_consumer;
}

void add_apply_steps(model::KeyspaceId keyspace, base::ByteView key,
                     std::span<const codec::Change> changes, codec::CommandBuilder& command) {
  std::string encoded;
  for (std::size_t i = 0; i < changes.size(); ++i) {
    codec::append_change(encoded, changes[i], /*repeats_key=*/!encoded.empty() && !key.empty());
    if (i + 1 == changes.size() || needs_new_operation(changes, i + 1)) {
      command.add(
          codec::ApplyChangesStep{.keyspace = keyspace, .key = key, .changes = encoded}.encode());
      encoded.clear();
    }
  }
}

void add_changes_by_key(model::KeyspaceId keyspace, const std::vector<codec::Change>& changes,
                        codec::CommandBuilder& command) {
  std::vector<std::pair<base::ByteView, std::size_t>> order;
  order.reserve(changes.size());
  for (const codec::Change& change : changes) {
    order.emplace_back(change.key, order.size());
  }
  std::ranges::sort(order);
  std::vector<codec::Change> of_key;
  for (std::size_t i = 0; i < order.size(); ++i) {
    const auto [key, index] = order[i];
    if (planted(base::PlantedBug::standby_coalesces_changes) &&
        changes[index].kind == codec::ChangeKind::put) {
      of_key.clear();
    }
    of_key.push_back(changes[index]);
    if (i + 1 == order.size() || order[i + 1].first != key) {
      add_apply_steps(keyspace, key, of_key, command);
      of_key.clear();
    }
  }
}

}  // namespace

base::Result<model::KeyspaceId> local_keyspace_of(const Progress& progress,
                                                  model::KeyspaceId source) {
  const PartProgress* const part = progress.find_part(part_of(source));
  if (part == nullptr) {
    return base::fail(base::ErrorCode::malformed,
                      "the primary sent changes of an unknown keyspace");
  }
  return model::is_partitioned(source) ? part->local : source;
}

model::KeyspaceId swap_partner_of(model::KeyspaceId keyspace, const codec::Change& change) {
  const model::KeyspaceId other(static_cast<std::uint32_t>(change.offset));
  return change.kind == codec::ChangeKind::swap && other != keyspace ? other : model::KeyspaceId();
}

base::Status ChangeBatch::add(model::KeyspaceId keyspace, const codec::Change& change) {
  if (model::is_partitioned(keyspace)) {
    const model::KeyspaceRecord* const record = map_.keyspace(keyspace);
    if (record == nullptr) {
      return base::fail(base::ErrorCode::stale_epoch, "this node does not know the keyspace yet");
    }
    if (record->api == model::KeyspaceApi::redis) {
      sharded_[keyspace].push_back(change);
      return {};
    }
  }
  std::deque<Run>& runs = runs_[keyspace];
  if (runs.empty() || !runs.back().swap.is_none()) {
    runs.emplace_back();
  }
  runs.back().swap = swap_partner_of(keyspace, change);
  if (runs.back().swap.is_none()) {
    runs.back().changes.push_back(change);
  }
  return {};
}

base::Status ChangeBatch::add(const Progress& progress, const Segment& segment) {
  OSTRAKA_ASSIGN(const model::KeyspaceId keyspace, local_keyspace_of(progress, segment.keyspace));
  codec::ChangeReader reader(segment.changes);
  for (codec::Change change; reader.next(change).value_or(false);) {
    OSTRAKA_TRY(add(keyspace, change));
  }
  return {};
}

// Returns false if the keyspace has ended, or waits at a swap for the other database.
bool ChangeBatch::add_next_run(model::KeyspaceId keyspace, codec::CommandBuilder& command) {
  std::deque<Run>& runs = runs_.at(keyspace);
  if (runs.empty()) {
    return false;
  }
  if (!runs.front().changes.empty()) {
    add_apply_steps(keyspace, {}, std::exchange(runs.front().changes, {}), command);
    return true;
  }
  if (const model::KeyspaceId partner = runs.front().swap; !partner.is_none()) {
    const auto other = runs_.find(partner);
    if (other == runs_.end() || other->second.empty() || other->second.front().swap != keyspace ||
        !other->second.front().changes.empty()) {
      return false;
    }
    other->second.pop_front();
    const codec::Change swap{.kind = codec::ChangeKind::swap, .offset = partner.value()};
    add_apply_steps(keyspace, {}, {&swap, 1}, command);
  }
  runs.pop_front();
  return true;
}

// Databases are independent between swaps. A swap is applied once, when both have reached it.
base::Status ChangeBatch::add_runs(codec::CommandBuilder& command) {
  for (bool has_advanced = true; std::exchange(has_advanced, false);) {
    for (const auto& [keyspace, runs] : runs_) {
      while (add_next_run(keyspace, command)) {
        has_advanced = true;
      }
    }
  }
  if (std::ranges::any_of(runs_, [](const auto& each) { return !each.second.empty(); })) {
    return base::fail(base::ErrorCode::history_diverged,
                      "only one of two swapped databases has the swap");
  }
  return {};
}

base::Result<std::string> ChangeBatch::take_command() {
  codec::CommandBuilder command;
  OSTRAKA_TRY(add_runs(command));
  for (const auto& [keyspace, changes] : std::exchange(sharded_, {})) {
    add_changes_by_key(keyspace, changes, command);
  }
  return command.operation_count() == 0 ? std::string() : command.take();
}

}  // namespace ostraka::standby
