// What the classes of stream operations share: the context of one operation, the checks that a
// stream or group exists, and the encoding of entries in replies. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "codec/types/stream.h"
#include "kv/state/live_keys.h"
#include "kv/types/stream/stream.h"
#include "kv/types/stream/stream_group.h"
#include "model/ids.h"

#include <cstdint>
#include <string>

namespace ostraka::kv {

struct StreamContext {
  // Ends a change of the stream.
  [[nodiscard]] base::Status commit(Stream& stream) const;
  [[nodiscard]] std::int64_t now_ms() const;

  LiveKeys& keys;
  model::LogIndex index;  // the version of the entry's writes
};

// Whether the key holds a stream. If not, the reply wrong_type or no_such_key is written.
[[nodiscard]] bool require_stream(Stream::Found found, const codec::Operation& operation,
                                  codec::ResultWriter& out);
// The same for a consumer group, which is loaded if it exists.
[[nodiscard]] base::Result<bool> require_group(Stream::Found found, StreamGroup& group,
                                               const codec::Operation& operation,
                                               codec::ResultWriter& out);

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

[[nodiscard]] inline bool has_option(const codec::Operation& operation, std::uint32_t flag) {
  return (operation.flags & flag) != 0;
}
// Of no_such_key and no_such_group.
[[nodiscard]] std::string missing_group(base::ByteView key, base::ByteView group);
[[nodiscard]] bool are_stream_ids(base::ByteView bytes);

// How many entries there ever were up to this one, if that can be told; else kEntriesReadUnknown.
[[nodiscard]] std::int64_t entries_up_to(const Stream& stream, codec::StreamId id);
// Whether entries behind an id may have been removed one by one: then counting on is wrong.
[[nodiscard]] bool has_gap_after(const Stream& stream, codec::StreamId id);

}  // namespace ostraka::kv
