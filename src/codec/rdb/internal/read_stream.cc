#include "codec/rdb/internal/read_stream.h"

#include "codec/rdb/encoding.h"
#include "codec/rdb/internal/packed.h"
#include "codec/resp/resp_number.h"

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

namespace ostraka::rdb {
namespace {

using codec::StreamId;

// Flags of a stream entry in a listpack.
constexpr std::int64_t kRemoved = 1;
constexpr std::int64_t kFieldsOfFirst = 2;

// Reads the items of a listpack in order. After the first failure, all results are empty.
class Items {
 public:
  explicit Items(std::span<std::string> items) : left_(items) {}

  [[nodiscard]] std::string text() {
    if (left_.empty()) {
      ok_ = false;
      return {};
    }
    std::string item = std::move(left_.front());
    left_ = left_.subspan(1);
    return item;
  }
  [[nodiscard]] std::int64_t number() {
    const auto number = codec::parse_resp_integer(text());
    ok_ = ok_ && number.has_value();
    return number.value_or(0);
  }
  // Reads the count of a list whose elements take `each` items.
  [[nodiscard]] std::size_t count(std::size_t each) {
    const std::int64_t count = number();
    ok_ = ok_ && count >= 0 && static_cast<std::uint64_t>(count) <= left_.size() / each;
    return ok_ ? static_cast<std::size_t>(count) : 0;
  }
  [[nodiscard]] bool ok() const { return ok_; }
  [[nodiscard]] bool finished() const { return ok_ && left_.empty(); }

 private:
  std::span<std::string> left_;
  bool ok_ = true;
};

// Entries are sorted, and their IDs are stored as deltas from the first. Most share the first
// entry's field names.
bool read_node(StreamId first, base::ByteView pack, Visitor& visitor) {
  std::vector<std::string> all;
  if (!read_listpack(pack, [&all](std::string item) { all.push_back(std::move(item)); })) {
    return false;
  }
  Items items(all);
  const std::size_t live = items.count(1);
  const std::size_t entries = live + items.count(1);
  std::vector<std::string> fields(items.count(1));
  std::ranges::generate(fields, [&items] { return items.text(); });
  static_cast<void>(items.number());  // end of the master entry
  for (std::size_t i = 0; i < entries && items.ok(); ++i) {
    const std::int64_t flags = items.number();
    StreamEntry entry;
    entry.id.ms = first.ms + static_cast<std::uint64_t>(items.number());
    entry.id.number = first.number + static_cast<std::uint64_t>(items.number());
    const bool has_fields = (flags & kFieldsOfFirst) == 0;
    const std::size_t count = has_fields ? items.count(2) : fields.size();
    for (std::size_t field = 0; field < count && items.ok(); ++field) {
      entry.fields.push_back(has_fields ? items.text() : fields[field]);
      entry.fields.push_back(items.text());
    }
    static_cast<void>(items.number());  // the entry's item count
    if (items.ok() && (flags & kRemoved) == 0) {
      visitor.on_entry(std::move(entry));
    }
  }
  return items.finished();
}

StreamId read_id(base::Reader& in) {
  const std::uint64_t ms = read_length(in);
  return {.ms = ms, .number = read_length(in)};
}

StreamId read_raw_id(base::Reader& in) {
  const base::ByteView bytes = in.raw(codec::kStreamIdBytes);
  return in.ok() ? codec::decode_stream_id(bytes) : StreamId();
}

// The ids of the pending entries that belong to this consumer.
void read_owned(base::Reader& in, std::uint64_t count, std::size_t consumer, StreamGroup& group) {
  for (; count > 0 && in.ok(); --count) {
    const StreamId id = read_raw_id(in);
    const auto entry = std::ranges::lower_bound(group.pending, id, {}, &PendingEntry::id);
    if (entry == group.pending.end() || entry->id != id) {
      in.mark_bad();
    } else {
      entry->consumer = consumer;
    }
  }
}

// Ostraka requires a consumer for every pending entry. Released entries get the consumer with an
// empty name, as Redis' XPENDING shows them.
void read_released(base::Reader& in, StreamGroup& group) {
  const std::uint64_t count = read_length(in);
  if (count == 0) {
    return;
  }
  const auto nameless = static_cast<std::size_t>(
      std::ranges::find(group.consumers, std::string(), &Consumer::name) - group.consumers.begin());
  if (nameless == group.consumers.size()) {
    group.consumers.emplace_back();
  }
  read_owned(in, count, nameless, group);
}

// Skips the producer state of XADD IDMP, which no supported command uses.
void skip_producers(base::Reader& in, const std::function<std::string()>& string) {
  static_cast<void>(read_length(in));  // retention time
  static_cast<void>(read_length(in));  // maximum size
  for (std::uint64_t producers = read_length(in); producers > 0 && in.ok(); --producers) {
    string();
    for (std::uint64_t sent = read_length(in); sent > 0 && in.ok(); --sent) {
      string();
      static_cast<void>(read_id(in));
    }
  }
  static_cast<void>(read_length(in));  // IDs added
  static_cast<void>(read_length(in));  // duplicates seen
}

StreamGroup read_group(StreamForm form, base::Reader& in,
                       const std::function<std::string()>& string) {
  StreamGroup group;
  group.name = string();
  group.last = read_id(in);
  group.read = form >= StreamForm::counting ? static_cast<std::int64_t>(read_length(in)) : -1;
  for (std::uint64_t left = read_length(in); left > 0 && in.ok(); --left) {
    PendingEntry& entry = group.pending.emplace_back();
    entry.id = read_raw_id(in);
    entry.delivered_ms = in.i64();
    entry.times = read_length(in);
  }
  for (std::uint64_t left = read_length(in); left > 0 && in.ok(); --left) {
    Consumer consumer{.name = string(), .seen_ms = in.i64()};
    if (form >= StreamForm::active) {
      in.i64();  // active time
    }
    read_owned(in, read_length(in), group.consumers.size(), group);
    group.consumers.push_back(std::move(consumer));
  }
  if (form >= StreamForm::releasing) {
    read_released(in, group);
  }
  if (group.consumers.empty() && !group.pending.empty()) {
    in.mark_bad();
  }
  return group;
}

}  // namespace

bool read_stream(StreamForm form, base::Reader& in, const std::function<std::string()>& string,
                 Visitor& visitor) {
  for (std::uint64_t left = read_length(in); left > 0 && in.ok(); --left) {
    const std::string first = string();
    if (first.size() != codec::kStreamIdBytes ||
        !read_node(codec::decode_stream_id(first), string(), visitor)) {
      return false;
    }
  }
  StreamState state;
  state.added = read_length(in);  // the stream's length
  state.last = read_id(in);
  if (form >= StreamForm::counting) {
    static_cast<void>(read_id(in));  // the first ID
    state.removed = read_id(in);
    state.added = read_length(in);
  }
  for (std::uint64_t left = read_length(in); left > 0 && in.ok(); --left) {
    state.groups.push_back(read_group(form, in, string));
  }
  if (form >= StreamForm::idempotent) {
    skip_producers(in, string);
  }
  if (in.ok()) {
    visitor.on_stream(std::move(state));
  }
  return in.ok();
}

}  // namespace ostraka::rdb
