#include "storage/kv/types/stream/stream_references.h"

#include "codec/types/stream_options.h"
#include "storage/kv/apply/limits.h"
#include "storage/kv/types/stream/stream_group.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::kv {
namespace {

using codec::EntryRemoval;
using codec::StreamId;

// How many entries one operation may look up in all groups.
std::uint64_t referenced_entries_max(const Stream& stream) {
  return kElementsMax / std::max<std::uint64_t>(stream.head().groups, 1);
}

// The consumer groups that an operation uses, each loaded once.
class ReferencingGroups {
 public:
  ReferencingGroups(Stream& stream, const codec::Operation& operation)
      : stream_(stream), operation_(operation) {}

  [[nodiscard]] base::Status load() {
    std::vector<std::string> names;
    if (has_option(operation_, codec::kStreamReferences)) {
      OSTRAKA_ASSIGN(names, StreamGroup::names(stream_));
    } else if (has_option(operation_, codec::kStreamAcknowledge)) {
      names.emplace_back(operation_.key2);
    }
    for (const std::string& name : names) {
      OSTRAKA_ASSIGN(const bool is_present, groups_.emplace_back(stream_, name).load());
      if (is_present) {
        delivered_to_all_ = std::min(delivered_to_all_, groups_.back().head().last);
      } else {
        groups_.pop_back();
      }
    }
    return {};
  }

  // Null if there is no such group.
  [[nodiscard]] StreamGroup* named(base::ByteView name) {
    const auto found = std::ranges::find_if(
        groups_, [name](const StreamGroup& group) { return group.name() == name; });
    return found == groups_.end() ? nullptr : &*found;
  }
  // No entry above this ID may be removed.
  [[nodiscard]] StreamId last_removable() const {
    return has_option(operation_, codec::kStreamOnlyAcknowledged) ? delivered_to_all_
                                                                  : codec::kStreamIdMax;
  }

  // Returns whether the entry was pending in the group.
  [[nodiscard]] base::Result<bool> acknowledge(StreamGroup& group, StreamId id) {
    OSTRAKA_ASSIGN(const auto entry, group.find_pending(id));
    if (entry.has_value()) {
      OSTRAKA_TRY(group.release(id, *entry));
      has_changed_ = true;
    }
    return entry.has_value();
  }

  // Applies ACKED or DELREF to an ID. Returns whether its entry may be removed.
  [[nodiscard]] base::Result<bool> release(StreamId id) {
    if (has_option(operation_, codec::kStreamOnlyAcknowledged)) {
      return is_acknowledged(id);
    }
    if (has_option(operation_, codec::kStreamDropPending)) {
      for (StreamGroup& group : groups_) {
        OSTRAKA_TRY(acknowledge(group, id));
      }
    }
    return true;
  }

  [[nodiscard]] bool has_changed() const { return has_changed_; }
  [[nodiscard]] base::Status save() {
    for (StreamGroup& group : groups_) {
      OSTRAKA_TRY(group.save());
    }
    return {};
  }

 private:
  base::Result<bool> is_acknowledged(StreamId id) {
    if (id > delivered_to_all_) {
      return false;
    }
    for (StreamGroup& group : groups_) {
      OSTRAKA_ASSIGN(const auto entry, group.find_pending(id));
      if (entry.has_value()) {
        return false;
      }
    }
    return true;
  }

  Stream& stream_;
  const codec::Operation& operation_;
  std::deque<StreamGroup> groups_;
  StreamId delivered_to_all_ = codec::kStreamIdMax;
  bool has_changed_ = false;
};

// `own` is the group of an XACKDEL, or null.
base::Result<EntryRemoval> remove_one_entry(Stream& stream, ReferencingGroups& groups,
                                            StreamGroup* own, StreamId id) {
  if (own != nullptr) {
    OSTRAKA_ASSIGN(const bool was_pending, groups.acknowledge(*own, id));
    if (!was_pending) {
      return EntryRemoval::not_found;
    }
  }
  OSTRAKA_ASSIGN(const bool is_released, groups.release(id));
  if (!is_released) {
    return EntryRemoval::still_referenced;
  }
  OSTRAKA_ASSIGN(const bool was_there, stream.remove(id));
  return was_there || own != nullptr ? EntryRemoval::removed : EntryRemoval::not_found;
}

// What the trimming options allow: up to `count` entries, none of them above `last`.
struct TrimTarget {
  std::uint64_t count = 0;
  StreamId last = codec::kStreamIdMax;
};

TrimTarget trim_target_of(std::uint64_t size, const codec::Operation& operation) {
  TrimTarget target;
  if (has_option(operation, codec::kStreamTrimLength)) {
    const auto length = static_cast<std::uint64_t>(std::max<std::int64_t>(operation.number, 0));
    target.count = size - std::min(size, length);
  } else if (has_option(operation, codec::kStreamTrimId)) {
    const std::optional<StreamId> last = codec::previous_id(codec::decode_stream_id(
        operation.key2.substr(operation.key2.size() - codec::kStreamIdBytes)));
    target = {.count = last.has_value() ? size : 0, .last = last.value_or(StreamId())};
  }
  if (has_option(operation, codec::kStreamTrimApproximate) && operation.number2 > 0) {
    target.count = std::min(target.count, static_cast<std::uint64_t>(operation.number2));
  }
  return target;
}

base::Result<std::vector<StreamId>> entry_ids_between(const Stream& stream, StreamId first,
                                                      StreamId last, std::uint64_t count) {
  std::vector<StreamId> ids;
  ElementIterator iter = stream.iter(first, last);
  for (; iter.valid() && ids.size() < count; iter.next()) {
    ids.push_back(codec::decode_stream_id(iter.key()));
  }
  OSTRAKA_TRY(iter.status());
  return ids;
}

}  // namespace

base::Status remove_each_entry(const StreamContext& context, const codec::Operation& operation,
                               codec::ResultWriter& out) {
  Stream stream(context.keys);
  OSTRAKA_ASSIGN(const Stream::Found found, stream.edit(operation.keyspace, operation.key));
  if (found == Stream::Found::other_type) {
    out.failure(codec::Failure::wrong_type);
    return {};
  }
  const std::size_t count = operation.value.size() / codec::kStreamIdBytes;
  const bool uses_all_groups = has_option(operation, codec::kStreamReferences);
  if (count > (uses_all_groups ? referenced_entries_max(stream) : kElementsMax)) {
    out.failure(codec::Failure::too_many_elements);
    return {};
  }
  ReferencingGroups groups(stream, operation);
  const bool is_present = found == Stream::Found::present;
  if (is_present) {
    OSTRAKA_TRY(groups.load());
  }
  const bool acknowledges = has_option(operation, codec::kStreamAcknowledge);
  StreamGroup* const own = acknowledges ? groups.named(operation.key2) : nullptr;
  const std::uint64_t size_before = stream.size();
  out.array(static_cast<std::uint32_t>(count));
  for (base::ByteView ids = operation.value; !ids.empty();
       ids.remove_prefix(codec::kStreamIdBytes)) {
    EntryRemoval removal = EntryRemoval::not_found;
    if (is_present && (!acknowledges || own != nullptr)) {
      OSTRAKA_ASSIGN(removal, remove_one_entry(stream, groups, own, codec::decode_stream_id(ids)));
    }
    out.integer(static_cast<std::int64_t>(removal));
  }
  const bool has_removed = stream.size() < size_before;
  context.keys.state().changes.note_trimmed(has_removed);
  if (!has_removed && !groups.has_changed()) {
    return {};
  }
  OSTRAKA_TRY(groups.save());
  return context.commit(stream);
}

base::Result<bool> exceeds_trim_limit(Stream& stream, const codec::Operation& operation) {
  const std::uint64_t added = operation.code == codec::OpCode::stream_add ? 1 : 0;
  const std::uint64_t limit = has_option(operation, codec::kStreamReferences)
                                  ? referenced_entries_max(stream)
                                  : kElementsMax;
  if (stream.size() + added <= limit || has_option(operation, codec::kStreamTrimApproximate)) {
    return false;
  }
  const TrimTarget target = trim_target_of(stream.size() + added, operation);
  const bool may_keep = has_option(operation, codec::kStreamOnlyAcknowledged);
  if (target.count == 0 || (!may_keep && has_option(operation, codec::kStreamTrimLength))) {
    return target.count > limit;
  }
  ReferencingGroups groups(stream, operation);
  if (may_keep) {
    OSTRAKA_TRY(groups.load());
  }
  std::uint64_t examined = added;  // the new entry may be trimmed too
  std::uint64_t removed = 0;
  ElementIterator iter = stream.iter({}, std::min(target.last, groups.last_removable()));
  for (; iter.valid() && removed < target.count; iter.next()) {
    if (++examined > limit) {
      return true;
    }
    // With ACKED, release() only reads.
    OSTRAKA_ASSIGN(const bool is_released,
                   may_keep ? groups.release(codec::decode_stream_id(iter.key())) : true);
    removed += is_released ? 1 : 0;
  }
  OSTRAKA_TRY(iter.status());
  return false;
}

base::Result<std::uint64_t> trim_with_references(Stream& stream,
                                                 const codec::Operation& operation) {
  // IDs are read in batches, because a removal invalidates the iterator.
  constexpr std::uint64_t kBatchMin = 16;
  constexpr std::uint64_t kBatchMax = 1024;
  const TrimTarget target = trim_target_of(stream.size(), operation);
  std::uint64_t lookups_left = referenced_entries_max(stream);
  std::uint64_t removed = 0;
  if (target.count == 0 || lookups_left == 0) {
    return removed;
  }
  ReferencingGroups groups(stream, operation);
  OSTRAKA_TRY(groups.load());
  const StreamId last = std::min(target.last, groups.last_removable());
  bool has_kept = false;
  for (std::optional<StreamId> from = StreamId(); from.has_value() && removed < target.count;) {
    const std::uint64_t batch =
        std::min(std::clamp(target.count - removed, kBatchMin, kBatchMax), lookups_left);
    OSTRAKA_ASSIGN(const std::vector<StreamId> ids, entry_ids_between(stream, *from, last, batch));
    lookups_left -= ids.size();
    for (auto id = ids.begin(); id != ids.end() && removed < target.count; ++id) {
      OSTRAKA_ASSIGN(const bool is_released, groups.release(*id));
      if (is_released) {
        // A gap must raise the highest deleted ID, on which the lag of a group relies.
        OSTRAKA_TRY(has_kept ? stream.remove(*id) : stream.erase(*id));
        ++removed;
      }
      has_kept = has_kept || !is_released;
    }
    from = ids.empty() || ids.size() < batch ? std::nullopt : codec::next_id(ids.back());
  }
  OSTRAKA_TRY(groups.save());
  return removed;
}

}  // namespace ostraka::kv
