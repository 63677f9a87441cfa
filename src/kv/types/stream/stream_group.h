// A group of consumers that share the entries of a stream: what it has read, who is in it, and
// which entries somebody has got and not yet acknowledged.
//
// Everything is a row of its own beside the entries, so an entry that is handed out or acknowledged
// costs the same however many are pending: docs/formats/state.md. One object at a time for a group,
// within a change of its stream; save() before the stream's commit(). Errors and threads: as
// Collection.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/types/stream.h"
#include "kv/types/stream/stream.h"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::kv {

inline constexpr std::int64_t kEntriesReadUnknown = -1;

// An entry that a consumer has.
struct PendingEntry {
  std::uint64_t consumer = 0;
  std::int64_t delivered_ms = 0;
  std::uint64_t times = 0;  // that it was delivered
};

struct GroupConsumer {
  std::string name;
  std::int64_t seen_ms = 0;
  std::uint64_t pending = 0;
};

class StreamGroup {
 public:
  struct Head {
    std::uint64_t number = 0;                 // within the stream; never used again
    codec::StreamId last;                     // behind it is what nobody has got
    std::int64_t read = kEntriesReadUnknown;  // how many entries there ever were up to `last`
    std::uint64_t pending = 0;
    std::uint64_t consumers = 0;
    std::uint64_t last_consumer = 0;  // the highest number that one got
    // Pending entries lie between these; so a walk does not pass over all that were acknowledged.
    codec::StreamId oldest;
    codec::StreamId newest;
    std::uint64_t acknowledged = 0;  // since `oldest` was looked for
  };

  StreamGroup(Stream& stream, base::ByteView name) : stream_(stream), name_(name) {}
  StreamGroup(const StreamGroup&) = delete;
  StreamGroup& operator=(const StreamGroup&) = delete;
  ~StreamGroup() = default;

  // False: there is none.
  [[nodiscard]] base::Result<bool> load();
  // Requires that there is none.
  void create();
  // Its rows go little by little, with later changes of the stream: see sweep().
  [[nodiscard]] base::Status remove();
  // Writes what has changed.
  [[nodiscard]] base::Status save();
  // Removes some rows of groups that are gone.
  [[nodiscard]] static base::Status sweep(Stream& stream);
  // Names of all groups, in order; it ends with one more than kElementsMax.
  [[nodiscard]] static base::Result<std::vector<std::string>> names(const Stream& stream);
  // The same however many there are: name_at() of each row. Writing ends it.
  [[nodiscard]] static ElementIterator scan_groups(const Stream& stream);
  [[nodiscard]] static base::ByteView name_at(const ElementIterator& groups) {
    return groups.key().substr(1);
  }

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] const Head& head() const { return head_; }
  [[nodiscard]] Head& change_head() {
    changed_ = true;
    return head_;
  }

  [[nodiscard]] base::Result<std::optional<std::uint64_t>> find_consumer(base::ByteView name);
  // Of a number that find_consumer() or an entry has given.
  [[nodiscard]] base::Result<const GroupConsumer*> consumer(std::uint64_t number);
  // The same as it is stored, and without keeping it.
  [[nodiscard]] base::Result<GroupConsumer> read_consumer(std::uint64_t number);
  // Numbers of all, in the order of their names; it ends with one more than kElementsMax.
  [[nodiscard]] base::Result<std::vector<std::uint64_t>> consumers() const;
  // The same however many there are: number_at() of each row. Writing ends it.
  [[nodiscard]] ElementIterator scan_consumers() const;
  [[nodiscard]] static std::uint64_t number_at(const ElementIterator& consumers) {
    return base::Reader(consumers.value()).varint();
  }
  // The one of this name, new if need be, seen now.
  [[nodiscard]] base::Result<std::uint64_t> touch_consumer(base::ByteView name,
                                                           std::int64_t now_ms);
  // With all that it has. False: that is more than one operation may remove.
  [[nodiscard]] base::Result<bool> remove_consumer(std::uint64_t number);

  [[nodiscard]] base::Result<std::optional<PendingEntry>> find_pending(codec::StreamId id);
  // `old` is what find_pending() gives.
  [[nodiscard]] base::Status assign(codec::StreamId id, const std::optional<PendingEntry>& old,
                                    const PendingEntry& entry);
  [[nodiscard]] base::Status release(codec::StreamId id, const PendingEntry& entry);
  // Ids from `first` on: of one consumer, or all. Writing ends it.
  class Scan;
  [[nodiscard]] Scan iter(codec::StreamId first, std::optional<std::uint64_t> consumer) const;
  // Requires that there is one.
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

  Stream& stream_;
  std::string name_;
  Head head_;
  bool changed_ = false;
  std::map<std::uint64_t, Loaded> consumers_;  // those that were spoken of
};

class StreamGroup::Scan {
 public:
  Scan(const Collection& rows, const std::string& lower, const std::string& upper)
      : iter_(rows, Part::others, ElementIterator::Direction::forward, lower, upper) {}
  [[nodiscard]] bool valid() const { return iter_.valid(); }
  void next() { iter_.next(); }
  [[nodiscard]] codec::StreamId id() const {
    const base::ByteView key = iter_.key();
    return codec::decode_stream_id(key.substr(key.size() - codec::kStreamIdBytes));
  }
  // Of a walk through those of all consumers. Errors: corruption.
  [[nodiscard]] base::Result<PendingEntry> entry() const;
  [[nodiscard]] base::Status status() const { return iter_.status(); }

 private:
  ElementIterator iter_;
};

}  // namespace ostraka::kv
