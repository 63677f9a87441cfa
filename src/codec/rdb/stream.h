// Streams and their consumer groups in RDB format.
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
  std::vector<std::string> fields = {};  // alternating fields and values
};

// Delivered to a consumer and not acknowledged.
struct PendingEntry {
  codec::StreamId id = {};
  std::int64_t delivered_ms = 0;
  std::uint64_t times = 0;
  std::size_t consumer = 0;  // index into the group's consumers
};

struct Consumer {
  std::string name = {};
  std::int64_t seen_ms = 0;
};

struct StreamGroup {
  std::string name = {};
  codec::StreamId last = {};
  std::int64_t read = -1;  // entries read; negative if unknown
  std::vector<Consumer> consumers = {};
  std::vector<PendingEntry> pending = {};  // sorted by ID
};

// A stream's metadata and groups.
struct StreamState {
  codec::StreamId last = {};
  codec::StreamId removed = {};  // the highest deleted ID
  std::uint64_t added = 0;       // entries ever added
  std::vector<StreamGroup> groups = {};
};

[[nodiscard]] std::string write_stream(const std::vector<StreamEntry>& entries,
                                       const StreamState& state);

// Decides where a node of entries ends.
class StreamNodeSize {
 public:
  [[nodiscard]] bool is_full_with(std::size_t entry_bytes);

 private:
  std::size_t entries_ = 0;
  std::size_t bytes_ = 0;
};

// The parts of write_stream(), in order, for a stream that is not held in memory. The caller writes
// the count (append_length) before the nodes, the groups and each group's consumers. No function
// writes the nested lists of its argument.
void append_stream_form(std::string& out);
void append_stream_node(std::span<const StreamEntry> entries, std::string& out);
void append_stream_state(std::uint64_t entries, codec::StreamId first, const StreamState& state,
                         std::string& out);
void append_group_head(const StreamGroup& group, std::uint64_t pending, std::string& out);
void append_pending(const PendingEntry& entry, std::string& out);
// The ids of its pending entries follow (codec::append_stream_id).
void append_consumer(const Consumer& consumer, std::uint64_t pending, std::string& out);

}  // namespace ostraka::rdb
