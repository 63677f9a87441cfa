// A stream's consumer group: its read position, its consumers, and the pending entries that were
// delivered but not acknowledged.
//
// Each of these is a separate row of the stream, so the cost of a delivery or acknowledgement does
// not depend on the number of pending entries. Format: docs/formats/state.md. Use one object per
// group at a time, within an edit of the stream, and call save() before the stream's commit().
// Errors and threads: as Collection.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/changes/change.h"
#include "codec/types/stream.h"
#include "storage/kv/types/stream/stream.h"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::kv {

inline constexpr std::int64_t kEntriesReadUnknown = -1;

// An entry that was delivered to a consumer and not acknowledged.
struct PendingEntry {
  std::uint64_t consumer = 0;
  std::int64_t delivered_ms = 0;
  std::uint64_t times = 0;  // delivery count

  [[nodiscard]] codec::StreamPendingState state(base::ByteView consumer_name) const {
    return {.consumer = consumer_name, .delivered_ms = delivered_ms, .deliveries = times};
  }
};

struct GroupConsumer {
  std::string name;
  std::int64_t seen_ms = 0;
  std::uint64_t pending = 0;
};

class StreamGroup {
 public:
  struct Head {
    std::uint64_t number = 0;                 // unique within the stream; never reused
    codec::StreamId last;                     // the last delivered ID
    std::int64_t read = kEntriesReadUnknown;  // entries ever added up to `last`
    std::uint64_t pending = 0;
    std::uint64_t consumers = 0;
    std::uint64_t last_consumer = 0;  // the highest consumer number assigned
    // Bounds on the pending IDs, so that a scan does not skip the tombstones of all acknowledged
    // entries.
    codec::StreamId oldest;
    codec::StreamId newest;
    std::uint64_t acknowledged = 0;  // since `oldest` was last updated

    [[nodiscard]] codec::StreamGroupState state() const { return {.last = last, .read = read}; }
  };

  StreamGroup(Stream& stream, base::ByteView name) : stream_(stream), name_(name) {}
  StreamGroup(const StreamGroup&) = delete;
  StreamGroup& operator=(const StreamGroup&) = delete;
  ~StreamGroup() = default;

  // Returns false if the group does not exist.
  [[nodiscard]] base::Result<bool> load();
  // Requires that the group does not exist.
  void create();
  // Later edits of the stream delete the group's rows incrementally: see sweep().
  [[nodiscard]] base::Status remove();
  // Writes what has changed.
  [[nodiscard]] base::Status save();
  // Deletes some rows of destroyed groups.
  [[nodiscard]] static base::Status sweep(Stream& stream);
  // The sorted names of all groups, truncated to kElementsMax + 1.
  [[nodiscard]] static base::Result<std::vector<std::string>> names(const Stream& stream);
  // As names(), without a limit: use name_at() on each row. A write invalidates the iterator.
  [[nodiscard]] static ElementIterator scan_groups(const Stream& stream);
  [[nodiscard]] static base::ByteView name_at(const ElementIterator& groups) {
    return name_in(groups.key());
  }

  // For readers that bring their own iterator: the ranges of the three scans, and their decoders.
  [[nodiscard]] static PartRange group_rows();
  [[nodiscard]] PartRange consumer_rows() const;
  [[nodiscard]] PartRange pending_rows(codec::StreamId first,
                                       std::optional<std::uint64_t> consumer) const;
  // Where group_rows() continues after this group.
  [[nodiscard]] std::string row_after() const;
  [[nodiscard]] static base::ByteView name_in(base::ByteView key) { return key.substr(1); }
  [[nodiscard]] static std::uint64_t number_in(base::ByteView value) {
    return base::Reader(value).varint();
  }
  // Errors: corruption.
  [[nodiscard]] static base::Result<PendingEntry> pending_in(base::ByteView value);

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] const Head& head() const { return head_; }
  [[nodiscard]] Head& change_head() {
    changed_ = true;
    return head_;
  }

  [[nodiscard]] base::Result<std::optional<std::uint64_t>> find_consumer(base::ByteView name);
  // Requires a number from find_consumer() or from a pending entry.
  [[nodiscard]] base::Result<const GroupConsumer*> consumer(std::uint64_t number);
  // As consumer(), but reads the stored row and does not cache it.
  [[nodiscard]] base::Result<GroupConsumer> read_consumer(std::uint64_t number);
  // The numbers of all consumers in name order, truncated to kElementsMax + 1.
  [[nodiscard]] base::Result<std::vector<std::uint64_t>> consumers() const;
  // As consumers(), without a limit: use number_at() on each row. A write invalidates the iterator.
  [[nodiscard]] ElementIterator scan_consumers() const;
  [[nodiscard]] static std::uint64_t number_at(const ElementIterator& consumers) {
    return number_in(consumers.value());
  }
  // Finds or creates the consumer and updates its seen time.
  [[nodiscard]] base::Result<std::uint64_t> touch_consumer(base::ByteView name,
                                                           std::int64_t now_ms);
  // Also removes its pending entries. Returns false if they exceed the limit of one operation.
  [[nodiscard]] base::Result<bool> remove_consumer(std::uint64_t number);

  [[nodiscard]] base::Result<std::optional<PendingEntry>> find_pending(codec::StreamId id);
  // `old` is the result of find_pending().
  [[nodiscard]] base::Status assign(codec::StreamId id, const std::optional<PendingEntry>& old,
                                    const PendingEntry& entry);
  [[nodiscard]] base::Status release(codec::StreamId id, const PendingEntry& entry);
  // Iterates over the pending IDs from `first` on, of one consumer or of all. A write invalidates
  // it.
  class Scan;
  [[nodiscard]] Scan iter(codec::StreamId first, std::optional<std::uint64_t> consumer) const;
  // Requires a pending entry.
  [[nodiscard]] base::Result<codec::StreamId> last_pending() const;

 private:
  struct Loaded {
    GroupConsumer consumer;
    bool changed = false;
  };
  [[nodiscard]] base::Result<Loaded*> load_consumer(std::uint64_t number);
  [[nodiscard]] base::Status change_pending(std::uint64_t consumer, bool gets_one);
  [[nodiscard]] base::Status put(const std::string& key, base::ByteView value);
  [[nodiscard]] base::Status erase(const std::string& key);
  // For the change log. An absent state means that there was none, or that there is none now.
  void record_group(const std::optional<codec::StreamGroupState>& state);
  void record_consumer(base::ByteView name, std::optional<std::int64_t> old_seen_ms,
                       std::optional<std::int64_t> seen_ms);
  // Call before the pending entry changes.
  [[nodiscard]] base::Status record_pending(codec::StreamId id,
                                            const std::optional<PendingEntry>& entry);

  Stream& stream_;
  std::string name_;
  Head head_;
  std::optional<codec::StreamGroupState> recorded_;  // none: the group is new to the change log
  bool changed_ = false;
  std::map<std::uint64_t, Loaded> consumers_;  // the consumers accessed so far
};

class StreamGroup::Scan {
 public:
  Scan(const Collection& rows, const PartRange& range) : iter_(rows, range) {}
  [[nodiscard]] bool valid() const { return iter_.valid(); }
  void next() { iter_.next(); }
  [[nodiscard]] codec::StreamId id() const {
    const base::ByteView key = iter_.key();
    return codec::decode_stream_id(key.substr(key.size() - codec::kStreamIdBytes));
  }
  // Only for a scan over all consumers. Errors: corruption.
  [[nodiscard]] base::Result<PendingEntry> entry() const;
  [[nodiscard]] base::Status status() const { return iter_.status(); }

 private:
  ElementIterator iter_;
};

}  // namespace ostraka::kv
