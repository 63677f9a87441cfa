// Encodes streams and their consumer groups in RDB format (stream.h).
#include "codec/rdb/encoding.h"
#include "codec/rdb/internal/packed.h"
#include "codec/rdb/internal/read_stream.h"
#include "codec/rdb/stream.h"

#include <span>

namespace ostraka::rdb {
namespace {

using codec::StreamId;

// Redis' default limits for a stream node.
constexpr std::size_t kEntriesPerNode = 100;
constexpr std::size_t kBytesPerNode = 4096;
constexpr std::int64_t kFieldsOfFirst = 2;

std::int64_t distance(std::uint64_t from, std::uint64_t to) {
  return static_cast<std::int64_t>(to - from);
}

bool has_fields_of(const StreamEntry& first, const StreamEntry& entry) {
  if (first.fields.size() != entry.fields.size()) {
    return false;
  }
  for (std::size_t i = 0; i < first.fields.size(); i += 2) {
    if (first.fields[i] != entry.fields[i]) {
      return false;
    }
  }
  return true;
}

void add_entry(const StreamEntry& first, const StreamEntry& entry, ListpackWriter& pack) {
  const auto fields = static_cast<std::int64_t>(entry.fields.size() / 2);
  const bool is_short = has_fields_of(first, entry);
  pack.add(is_short ? kFieldsOfFirst : 0);
  pack.add(distance(first.id.ms, entry.id.ms));
  pack.add(distance(first.id.number, entry.id.number));
  if (!is_short) {
    pack.add(fields);
  }
  for (std::size_t i = 0; i < entry.fields.size(); ++i) {
    if (!is_short || i % 2 != 0) {
      pack.add(base::ByteView(entry.fields[i]));
    }
  }
  pack.add(is_short ? fields + 3 : 2 * fields + 4);
}

// The number of entries in the next node.
std::size_t size_of_node(std::span<const StreamEntry> left) {
  StreamNodeSize size;
  std::size_t count = 0;
  for (bool is_full = false; count < left.size() && !is_full; ++count) {
    std::size_t bytes = 0;
    for (const std::string& word : left[count].fields) {
      bytes += word.size();
    }
    is_full = size.is_full_with(bytes);
  }
  return count;
}

std::string node_of(std::span<const StreamEntry> entries) {
  const StreamEntry& first = entries.front();
  ListpackWriter pack;
  pack.add(static_cast<std::int64_t>(entries.size()));
  pack.add(std::int64_t{0});  // deleted entries
  pack.add(static_cast<std::int64_t>(first.fields.size() / 2));
  for (std::size_t i = 0; i < first.fields.size(); i += 2) {
    pack.add(base::ByteView(first.fields[i]));
  }
  pack.add(std::int64_t{0});
  for (const StreamEntry& entry : entries) {
    add_entry(first, entry, pack);
  }
  return pack.finish();
}

void append_id(StreamId id, std::string& out) {
  append_length(id.ms, out);
  append_length(id.number, out);
}

void append_group(const StreamGroup& group, std::string& out) {
  append_group_head(group, group.pending.size(), out);
  std::vector<std::string> owned(group.consumers.size());
  for (const PendingEntry& entry : group.pending) {
    append_pending(entry, out);
    codec::append_stream_id(owned[entry.consumer], entry.id);
  }
  append_length(group.consumers.size(), out);
  for (std::size_t i = 0; i < group.consumers.size(); ++i) {
    append_consumer(group.consumers[i], owned[i].size() / codec::kStreamIdBytes, out);
    out += owned[i];
  }
}

}  // namespace

bool StreamNodeSize::is_full_with(std::size_t entry_bytes) {
  bytes_ += entry_bytes;
  return ++entries_ >= kEntriesPerNode || bytes_ >= kBytesPerNode;
}

void append_stream_form(std::string& out) {
  out.push_back(static_cast<char>(StreamForm::counting));
}

void append_stream_node(std::span<const StreamEntry> entries, std::string& out) {
  append_string(codec::encode_stream_id(entries.front().id), out);
  append_string(node_of(entries), out);
}

void append_stream_state(std::uint64_t entries, StreamId first, const StreamState& state,
                         std::string& out) {
  append_length(entries, out);
  append_id(state.last, out);
  append_id(first, out);
  append_id(state.removed, out);
  append_length(state.added, out);
}

void append_group_head(const StreamGroup& group, std::uint64_t pending, std::string& out) {
  append_string(group.name, out);
  append_id(group.last, out);
  append_length(static_cast<std::uint64_t>(group.read), out);
  append_length(pending, out);
}

void append_pending(const PendingEntry& entry, std::string& out) {
  codec::append_stream_id(out, entry.id);
  base::Writer(out).i64(entry.delivered_ms);
  append_length(entry.times, out);
}

void append_consumer(const Consumer& consumer, std::uint64_t pending, std::string& out) {
  append_string(consumer.name, out);
  base::Writer(out).i64(consumer.seen_ms);
  append_length(pending, out);
}

std::string write_stream(const std::vector<StreamEntry>& entries, const StreamState& state) {
  std::string pieces;
  std::uint64_t count = 0;
  for (std::span<const StreamEntry> left = entries; !left.empty(); ++count) {
    const std::size_t size = size_of_node(left);
    append_stream_node(left.first(size), pieces);
    left = left.subspan(size);
  }
  std::string out;
  append_stream_form(out);
  append_length(count, out);
  out += pieces;
  append_stream_state(entries.size(), entries.empty() ? StreamId() : entries.front().id, state,
                      out);
  append_length(state.groups.size(), out);
  for (const StreamGroup& group : state.groups) {
    append_group(group, out);
  }
  return out;
}

}  // namespace ostraka::rdb
