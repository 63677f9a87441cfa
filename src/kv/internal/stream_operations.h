// What operations on streams do and answer (codec/operation.h, from stream_range on).
//
// An entry gets its id, and what is pending its time, from the log time: so every replica has the
// same. Errors are as in operations.h. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/operation.h"
#include "codec/result_value.h"
#include "codec/stream.h"
#include "kv/internal/live_keys.h"
#include "kv/internal/stream.h"
#include "kv/internal/stream_group.h"
#include "model/ids.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::kv {

// Entries, or ids, as an answer has them.
class EntryList {
 public:
  void add(codec::StreamId id, base::ByteView fields);
  void add_id(codec::StreamId id);
  // An entry that is pending and was removed.
  void add_removed(codec::StreamId id);
  // A command gives no more; the first one always fits.
  [[nodiscard]] bool is_full() const;
  [[nodiscard]] std::uint32_t count() const { return count_; }
  void write(codec::ResultWriter& out) const;
  // One behind the other.
  [[nodiscard]] const std::string& items() const { return encoded_; }

 private:
  std::string encoded_;
  std::uint32_t count_ = 0;
};

class StreamOperations {
 public:
  explicit StreamOperations(LiveKeys& keys) : keys_(keys) {}

  // In the entry at `index`, or a read.
  [[nodiscard]] base::Status perform(const codec::Operation& operation, model::LogIndex index,
                                     codec::ResultWriter& out);

 private:
  using Operation = codec::Operation;
  using Writer = codec::ResultWriter;
  using Found = Stream::Found;

  // Entries: stream_operations.cc
  [[nodiscard]] base::Status add(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status trim(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status remove(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status set_id(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status range(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status refuse(const Operation& operation, Writer& out);

  // Reading from a place on, alone or as one of a group: stream_reads.cc
  struct Reading;
  [[nodiscard]] base::Status read(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status peek(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status awaited(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status read_group(const Operation& operation, Writer& out);
  // What a consumer gets of one stream. False: nothing, and nothing changes.
  [[nodiscard]] base::Result<bool> deliver(const Reading& reading, base::ByteView mark,
                                           StreamGroup& group, Stream& stream, EntryList& entries);
  [[nodiscard]] base::Result<bool> deliver_new(const Reading& reading, StreamGroup& group,
                                               Stream& stream, EntryList& entries);
  [[nodiscard]] base::Status deliver_again(const Reading& reading, codec::StreamId behind,
                                           StreamGroup& group, Stream& stream, EntryList& entries);

  // Groups: stream_group_operations.cc
  [[nodiscard]] base::Status create_group(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status set_group(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status remove_group(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status create_consumer(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status remove_consumer(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status acknowledge(const Operation& operation, Writer& out);

  // Entries that somebody has: stream_claims.cc
  [[nodiscard]] base::Status pending(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status pending_summary(StreamGroup& group, Writer& out);
  [[nodiscard]] base::Status claim(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status claim_idle(const Operation& operation, Writer& out);

  // stream_info.cc
  [[nodiscard]] base::Status info(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status groups(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status consumers(const Operation& operation, Writer& out);

  // Whether there is a stream; else the answer is written: that of a key of another type, or that
  // of no_such_key.
  [[nodiscard]] static bool is_there(Found found, const Operation& operation, Writer& out);
  // The same of a group, which is loaded then.
  [[nodiscard]] static base::Result<bool> is_there(Found found, StreamGroup& group,
                                                   const Operation& operation, Writer& out);
  // Ends a change.
  [[nodiscard]] base::Status commit(Stream& stream);
  [[nodiscard]] std::int64_t now_ms() const;

  LiveKeys& keys_;
  model::LogIndex index_;
};

[[nodiscard]] inline bool has_option(const codec::Operation& operation, std::uint32_t flag) {
  return (operation.flags & flag) != 0;
}
// Of no_such_key and no_such_group.
[[nodiscard]] std::string missing_group(base::ByteView key, base::ByteView group);
[[nodiscard]] bool are_stream_ids(base::ByteView bytes);

// How many entries there ever were up to this one, if that can be told; else kReadUnknown.
[[nodiscard]] std::int64_t entries_up_to(const Stream& stream, codec::StreamId id);
// Whether entries behind an id may have been removed one by one: then counting on is wrong.
[[nodiscard]] bool has_gap_behind(const Stream& stream, codec::StreamId id);

}  // namespace ostraka::kv
