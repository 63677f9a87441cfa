// Streams with their groups, as Redis writes them.
//
// Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "codec/types/stream.h"

#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace ostraka::rdb {

struct StreamEntry {
  codec::StreamId id = {};
  std::vector<std::string> fields = {};  // each with its value
};

// Delivered to a consumer and not acknowledged.
struct PendingEntry {
  codec::StreamId id = {};
  std::int64_t delivered_ms = 0;
  std::uint64_t times = 0;
  std::size_t consumer = 0;  // which one of the group
};

struct Consumer {
  std::string name = {};
  std::int64_t seen_ms = 0;
};

struct StreamGroup {
  std::string name = {};
  codec::StreamId last = {};
  std::int64_t read = -1;  // entries; negative: not known
  std::vector<Consumer> consumers = {};
  std::vector<PendingEntry> pending = {};  // in their order
};

// What a stream has beside its entries.
struct StreamState {
  codec::StreamId last = {};
  codec::StreamId removed = {};  // the highest of those that were
  std::uint64_t added = 0;       // ever
  std::vector<StreamGroup> groups = {};
};

[[nodiscard]] std::string write_stream(const std::vector<StreamEntry>& entries,
                                       const StreamState& state);

// Says where a piece of entries ends.
class StreamNodeSize {
 public:
  [[nodiscard]] bool is_full_with(std::size_t entry_bytes);

 private:
  std::size_t entries_ = 0;
  std::size_t bytes_ = 0;
};

// The parts of what write_stream() gives, in their order, for a stream that is not in memory. In
// front of the pieces, the groups and the consumers of a group stands their number (append_length).
// No part writes the lists that its argument has.
void append_stream_form(std::string& out);
void append_stream_node(std::span<const StreamEntry> entries, std::string& out);
void append_stream_state(std::uint64_t entries, codec::StreamId first, const StreamState& state,
                         std::string& out);
void append_group_head(const StreamGroup& group, std::uint64_t pending, std::string& out);
void append_pending(const PendingEntry& entry, std::string& out);
// The ids of its pending entries follow (codec::append_stream_id).
void append_consumer(const Consumer& consumer, std::uint64_t pending, std::string& out);

}  // namespace ostraka::rdb
