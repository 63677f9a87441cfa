#include "storage/kv/types/stream/stream_entry_operations.h"

#include "base/assert.h"
#include "codec/types/collection.h"
#include "codec/types/stream_options.h"
#include "storage/kv/apply/limits.h"
#include "storage/kv/apply/memory_limits.h"
#include "storage/kv/types/stream/stream_references.h"

#include <algorithm>
#include <iterator>
#include <limits>

namespace ostraka::kv {

using codec::Failure;
using codec::OpCode;
using codec::StreamId;

namespace {

// The size of a Redis stream node. Approximate trimming removes only entire nodes.
constexpr std::uint64_t kEntriesPerNode = 100;

bool are_fields(base::ByteView list) {
  return !list.empty() && codec::is_list(list) && codec::count_items(list) % 2 == 0;
}

// The explicit ID of a new entry; none if the ID is generated.
std::optional<StreamId> given_id(const codec::Operation& operation) {
  const std::size_t trimming =
      has_option(operation, codec::kStreamTrimId) ? codec::kStreamIdBytes : 0;
  return operation.key2.size() > trimming ? std::optional(codec::decode_stream_id(operation.key2))
                                          : std::nullopt;
}

bool are_ids_of_add(const codec::Operation& operation) {
  const std::size_t trimming =
      has_option(operation, codec::kStreamTrimId) ? codec::kStreamIdBytes : 0;
  const std::size_t size = operation.key2.size();
  return size == trimming || size == trimming + codec::kStreamIdBytes;
}

// None if there is no valid ID above `last`.
std::optional<StreamId> id_of_new(const codec::Operation& operation, StreamId last,
                                  std::int64_t now_ms) {
  const std::optional<StreamId> given = given_id(operation);
  if (!given.has_value()) {
    const auto ms = static_cast<std::uint64_t>(std::max<std::int64_t>(now_ms, 0));
    return ms > last.ms ? StreamId{.ms = ms, .number = 0} : codec::next_id(last);
  }
  if (!has_option(operation, codec::kStreamMakeNumber)) {
    return given;
  }
  if (given->ms != last.ms) {
    return StreamId{.ms = given->ms, .number = 0};
  }
  return last.number == codec::kStreamNumberMax ? std::nullopt : codec::next_id(last);
}

// The number of oldest entries to trim; at most a million per operation.
base::Result<std::uint64_t> excess_of(const Stream& stream, const codec::Operation& operation) {
  std::uint64_t count = 0;
  if (has_option(operation, codec::kStreamTrimLength)) {
    const auto length = static_cast<std::uint64_t>(std::max<std::int64_t>(operation.number, 0));
    count = stream.size() - std::min(stream.size(), length);
  } else if (has_option(operation, codec::kStreamTrimId)) {
    const base::ByteView lowest =
        operation.key2.substr(operation.key2.size() - codec::kStreamIdBytes);
    OSTRAKA_ASSIGN(count, stream.count_below(codec::decode_stream_id(lowest), kElementsMax));
  }
  if (has_option(operation, codec::kStreamTrimApproximate)) {
    count -= count == stream.size() ? 0 : count % kEntriesPerNode;
    const auto limit = static_cast<std::uint64_t>(std::max<std::int64_t>(operation.number2, 0));
    if (limit != 0 && count > limit) {
      count = limit - limit % kEntriesPerNode;
    }
  }
  return std::min(count, kElementsMax);
}

// Returns true, and writes the failure, if an exact trimming would remove only a part.
base::Result<bool> refuses_trimming(const ShardState& state, Stream& stream,
                                    const codec::Operation& operation, codec::ResultWriter& out) {
  OSTRAKA_ASSIGN(const bool exceeds,
                 limits_memory(state) ? exceeds_trim_limit(stream, operation) : false);
  if (exceeds) {
    out.failure(Failure::refused,
                "ERR exact trimming would examine too many entries: trim in steps, or with ~");
  }
  return exceeds;
}

// Returns the number of entries removed.
base::Result<std::uint64_t> trim_entries(Stream& stream, const codec::Operation& operation) {
  if (has_option(operation, codec::kStreamReferences)) {
    return trim_with_references(stream, operation);
  }
  OSTRAKA_ASSIGN(const std::uint64_t excess, excess_of(stream, operation));
  if (excess > 0) {
    OSTRAKA_TRY(stream.remove_oldest(excess));
  }
  return excess;
}

}  // namespace

base::Status StreamEntryOperations::add(const Operation& operation, Writer& out) {
  if (!are_fields(operation.value) || !are_ids_of_add(operation)) {
    out.failure(Failure::bad_arguments);
    return {};
  }
  Stream stream(context_.keys);
  OSTRAKA_ASSIGN(const Found found, stream.edit(operation.keyspace, operation.key));
  if (found == Found::other_type) {
    out.failure(Failure::wrong_type);
    return {};
  }
  if (found == Found::absent && has_option(operation, codec::kStreamIfPresent)) {
    out.nil();
    return {};
  }
  const StreamId last = stream.head().last;
  if (last == codec::kStreamIdMax) {
    out.failure(Failure::no_more_ids);
    return {};
  }
  const std::optional<StreamId> id = id_of_new(operation, last, context_.now_ms());
  if (!id.has_value() || *id <= last) {
    out.failure(Failure::id_not_above);
    return {};
  }
  OSTRAKA_ASSIGN(const bool is_refused,
                 refuses_trimming(context_.keys.state(), stream, operation, out));
  if (is_refused) {
    return {};
  }
  OSTRAKA_TRY(stream.append(*id, operation.value));
  OSTRAKA_ASSIGN(const std::uint64_t excess, trim_entries(stream, operation));
  OSTRAKA_TRY(context_.commit(stream));
  context_.keys.state().changes.note_trimmed(excess > 0);
  out.bytes(codec::text_of(*id));
  return {};
}

base::Status StreamEntryOperations::trim(const Operation& operation, Writer& out) {
  if (has_option(operation, codec::kStreamTrimId) &&
      operation.key2.size() != codec::kStreamIdBytes) {
    out.failure(Failure::bad_arguments);
    return {};
  }
  Stream stream(context_.keys);
  OSTRAKA_ASSIGN(const Found found, stream.edit(operation.keyspace, operation.key));
  if (found == Found::other_type) {
    out.failure(Failure::wrong_type);
    return {};
  }
  OSTRAKA_ASSIGN(const bool is_refused,
                 refuses_trimming(context_.keys.state(), stream, operation, out));
  if (is_refused) {
    return {};
  }
  std::uint64_t excess = 0;
  if (found == Found::present) {
    OSTRAKA_ASSIGN(excess, trim_entries(stream, operation));
  }
  if (excess > 0) {
    OSTRAKA_TRY(context_.commit(stream));
  }
  out.integer(static_cast<std::int64_t>(excess));
  return {};
}

base::Status StreamEntryOperations::remove(const Operation& operation, Writer& out) {
  if (!are_stream_ids(operation.value)) {
    out.failure(Failure::bad_arguments);
    return {};
  }
  if (has_option(operation, codec::kStreamEachResult)) {
    return remove_each_entry(context_, operation, out);
  }
  Stream stream(context_.keys);
  OSTRAKA_ASSIGN(const Found found, stream.edit(operation.keyspace, operation.key));
  if (found == Found::other_type) {
    out.failure(Failure::wrong_type);
    return {};
  }
  std::int64_t removed = 0;
  base::ByteView ids = found == Found::present ? operation.value : base::ByteView();
  for (; !ids.empty(); ids.remove_prefix(codec::kStreamIdBytes)) {
    OSTRAKA_ASSIGN(const bool was_there, stream.remove(codec::decode_stream_id(ids)));
    removed += was_there ? 1 : 0;
  }
  if (removed > 0) {
    OSTRAKA_TRY(context_.commit(stream));
  }
  out.integer(removed);
  return {};
}

base::Status StreamEntryOperations::set_id(const Operation& operation, Writer& out) {
  const std::size_t size = operation.key2.size();
  if (size != codec::kStreamIdBytes && size != 2 * codec::kStreamIdBytes) {
    out.failure(Failure::bad_arguments);
    return {};
  }
  Stream stream(context_.keys);
  OSTRAKA_ASSIGN(const Found found, stream.edit(operation.keyspace, operation.key));
  if (!require_stream(found, operation, out)) {
    return {};
  }
  const StreamId id = codec::decode_stream_id(operation.key2);
  const bool sets_added = has_option(operation, codec::kStreamSetAdded);
  const auto added = static_cast<std::uint64_t>(operation.number);
  if (stream.size() > 0) {
    const ElementIterator iter = stream.iter({}, codec::kStreamIdMax, Stream::Direction::reverse);
    OSTRAKA_TRY(iter.status());
    if (iter.valid() && id < codec::decode_stream_id(iter.key())) {
      out.failure(Failure::id_below_entries);
      return {};
    }
    if (sets_added && added < stream.size()) {
      out.failure(Failure::fewer_than_entries);
      return {};
    }
  }
  StreamHead& head = stream.change_head();
  head.last = id;
  head.added = sets_added ? added : head.added;
  if (size > codec::kStreamIdBytes) {
    const StreamId removed = codec::decode_stream_id(operation.key2.substr(codec::kStreamIdBytes));
    head.max_removed = removed == StreamId() ? head.max_removed : removed;
  }
  OSTRAKA_TRY(context_.commit(stream));
  out.ok();
  return {};
}

base::Status StreamEntryOperations::range(const Operation& operation, Writer& out) {
  if (operation.key2.size() != 2 * codec::kStreamIdBytes) {
    out.failure(Failure::bad_arguments);
    return {};
  }
  Stream stream(context_.keys);
  OSTRAKA_ASSIGN(const Found found, stream.open(operation.keyspace, operation.key));
  if (found == Found::other_type) {
    out.failure(Failure::wrong_type);
    return {};
  }
  if (found == Found::present && operation.number < 0) {
    out.nil();
    return {};
  }
  EntryList entries;
  if (found == Found::present) {
    const std::uint64_t enough = operation.number == 0
                                     ? std::numeric_limits<std::uint64_t>::max()
                                     : static_cast<std::uint64_t>(operation.number);
    ElementIterator iter =
        stream.iter(codec::decode_stream_id(operation.key2),
                    codec::decode_stream_id(operation.key2.substr(codec::kStreamIdBytes)),
                    has_option(operation, codec::kStreamReverse) ? Stream::Direction::reverse
                                                                 : Stream::Direction::forward);
    for (; iter.valid() && entries.count() < enough && !entries.is_full(); iter.next()) {
      entries.add(codec::decode_stream_id(iter.key()), iter.value());
    }
    OSTRAKA_TRY(iter.status());
    if (iter.valid() && entries.count() < enough) {
      out.failure(Failure::too_many_elements);
      return {};
    }
  }
  entries.write(out);
  return {};
}

// Reports an error in the arguments that Redis detects only after looking up the key.
base::Status StreamEntryOperations::refuse(const Operation& operation, Writer& out) {
  Stream stream(context_.keys);
  OSTRAKA_ASSIGN(const Found found, stream.open(operation.keyspace, operation.key));
  const bool needs_group = has_option(operation, codec::kStreamGroupNeeded);
  std::string missing;
  Writer instead(missing);
  StreamGroup group(stream, operation.key2);
  bool is_complete = true;
  if (needs_group) {
    OSTRAKA_ASSIGN(is_complete, require_group(found, group, operation, instead));
  } else if (found == Found::other_type || has_option(operation, codec::kStreamNeeded)) {
    is_complete = require_stream(found, operation, instead);
  }
  if (is_complete) {
    out.failure(Failure::refused, operation.value);
  } else if (found != Found::other_type && has_option(operation, codec::kStreamOrZero)) {
    out.integer(0);
  } else {
    out.raw(missing);
  }
  return {};
}

}  // namespace ostraka::kv
