#include "storage/kv/types/stream/stream.h"

#include "base/assert.h"

#include <algorithm>
#include <string>
#include <vector>

namespace ostraka::kv {
namespace {

using codec::StreamId;

StreamId read_id(base::Reader& in) {
  const std::uint64_t ms = in.varint();
  return {.ms = ms, .number = in.varint()};
}

void write_id(base::Writer& out, StreamId id) {
  out.varint(id.ms);
  out.varint(id.number);
}

}  // namespace

base::Result<Stream::Found> Stream::open(model::KeyspaceId keyspace, base::ByteView key) {
  OSTRAKA_ASSIGN(const Found found, collection_.open(keyspace, key));
  is_cleared_ = found != Found::present;
  return read_head(found);
}

base::Result<Stream::Found> Stream::edit(model::KeyspaceId keyspace, base::ByteView key) {
  OSTRAKA_ASSIGN(const Found found, collection_.edit(keyspace, key));
  return read_head(found);
}

base::Result<Stream::Found> Stream::read_head(Found found) {
  if (found != Found::present) {
    return found;
  }
  base::Reader in(collection_.attributes());
  head_.last = read_id(in);
  head_.first = read_id(in);
  head_.max_removed = read_id(in);
  head_.added = in.varint();
  head_.groups = in.varint();
  head_.last_group = in.varint();
  head_.orphaned_groups = in.varint();
  if (!in.finished()) {
    return base::fail(base::ErrorCode::corruption, "head of a stream");
  }
  recorded_ = head_.state();
  return found;
}

void Stream::record_state() {
  if (!collection_.is_recorded() || recorded_ == head_.state()) {
    return;
  }
  const std::string old = codec::encode_state(recorded_.value_or(codec::StreamState()));
  collection_.record(
      {.kind = codec::ChangeKind::stream_state,
       .old_value = recorded_.has_value() ? std::optional<base::ByteView>(old) : std::nullopt,
       .new_value = codec::encode_state(head_.state())});
  recorded_ = head_.state();
}

base::Status Stream::commit(model::LogIndex index) {
  if (lost_first_) {
    OSTRAKA_TRY(find_first());
  }
  if (head_changed_) {
    record_state();
    std::string attributes;
    base::Writer out(attributes);
    write_id(out, head_.last);
    write_id(out, head_.first);
    write_id(out, head_.max_removed);
    out.varint(head_.added);
    out.varint(head_.groups);
    out.varint(head_.last_group);
    out.varint(head_.orphaned_groups);
    collection_.set_attributes(attributes);
    head_changed_ = false;
  }
  collection_.commit(index);
  return {};
}

base::Result<std::optional<base::ByteView>> Stream::find(StreamId id) {
  return collection_.find(Part::items, codec::encode_stream_id(id));
}

ElementIterator Stream::iter(StreamId first, StreamId last, Direction direction) const {
  const std::string lower = codec::encode_stream_id(std::max(first, head_.first));
  const auto behind = codec::next_id(std::min(last, head_.last));
  std::string upper = behind.has_value() ? codec::encode_stream_id(*behind) : std::string();
  if (size() == 0 || (!upper.empty() && upper < lower)) {
    upper = lower;
  }
  return {collection_, Part::items, direction, lower, upper};
}

base::Status Stream::append(StreamId id, base::ByteView fields) {
  OSTRAKA_ASSERT(id > head_.last, "stream ids increase");
  StreamHead& head = change_head();
  if (size() == 0) {
    head.first = id;
  }
  head.last = id;
  ++head.added;
  recorded_ = recorded_.value_or(codec::StreamState());
  recorded_->last = id;
  ++recorded_->added;
  OSTRAKA_TRY(collection_.put(Part::items, codec::encode_stream_id(id), fields));
  return {};
}

base::Result<bool> Stream::remove(StreamId id) {
  OSTRAKA_ASSIGN(const bool was_there, erase(id));
  if (was_there) {
    head_.max_removed = std::max(head_.max_removed, id);
  }
  return was_there;
}

base::Result<bool> Stream::erase(StreamId id) {
  OSTRAKA_ASSIGN(const bool was_there,
                 collection_.remove(Part::items, codec::encode_stream_id(id)));
  if (was_there) {
    head_changed_ = true;
    lost_first_ = lost_first_ || id == head_.first;
  }
  return was_there;
}

base::Result<std::uint64_t> Stream::count_below(StreamId id, std::uint64_t enough) const {
  const auto last = codec::previous_id(id);
  std::uint64_t count = 0;
  if (last.has_value() && size() > 0) {
    ElementIterator iter = this->iter({}, *last);
    for (; iter.valid() && count < enough; iter.next()) {
      ++count;
    }
    OSTRAKA_TRY(iter.status());
  }
  return count;
}

base::Status Stream::remove_oldest(std::uint64_t count) {
  std::vector<StreamId> oldest;
  StreamId first;  // the first remaining entry
  ElementIterator iter = this->iter({}, codec::kStreamIdMax);
  for (; iter.valid() && oldest.size() < count; iter.next()) {
    oldest.push_back(codec::decode_stream_id(iter.key()));
  }
  if (iter.valid()) {
    first = codec::decode_stream_id(iter.key());
  }
  OSTRAKA_TRY(iter.status());
  if (oldest.size() < count) {
    return base::fail(base::ErrorCode::corruption, "a stream is shorter than its record says");
  }
  for (const StreamId id : oldest) {
    OSTRAKA_TRY(collection_.remove(Part::items, codec::encode_stream_id(id)));
  }
  if (count > 0) {
    change_head().first = first;
  }
  return {};
}

base::Status Stream::find_first() {
  lost_first_ = false;
  StreamId first;
  if (size() > 0) {
    const ElementIterator iter = this->iter({}, codec::kStreamIdMax);
    OSTRAKA_TRY(iter.status());
    if (!iter.valid()) {
      return base::fail(base::ErrorCode::corruption, "a stream is shorter than its record says");
    }
    first = codec::decode_stream_id(iter.key());
  }
  change_head().first = first;
  return {};
}

}  // namespace ostraka::kv
