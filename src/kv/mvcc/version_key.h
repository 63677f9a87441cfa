// Keys of former rows: what a record, a row of a collection, or the table of keyspaces was before a
// write. They lie in the family `history`, in the order of what they stand for and then of their
// moments, so that the first one behind a moment says what was there at it.
//
// Format: docs/formats/state.md. Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/txn/mvcc.h"
#include "model/ids.h"
#include "model/shard.h"
#include "port/engine.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::kv {

inline constexpr port::Family kOldVersionFamily = port::Family::history;

// Behind keyspace and generation, where rows of elements have kElementRow.
enum class OldVersionKind : char { record = 'k', element = 'r', keyspaces = 't' };
// No former row has this letter, or a later one.
inline constexpr char kOldVersionKindEnd = 'u';

// What the former rows of `key`, as the engine has that, begin with.
[[nodiscard]] std::string old_version_prefix(OldVersionKind kind, base::ByteView key);
// Of a shard whose keyspaces are whole from `first` on; in a generation that none of them reaches.
[[nodiscard]] std::string old_keyspaces_prefix(model::KeyspaceId first);
// The first one behind `moment` is not in front of this.
[[nodiscard]] std::string old_versions_after(base::ByteView version_prefix,
                                             codec::Timestamp timestamp);
// `version` and `count` order those of one moment.
[[nodiscard]] std::string old_version_key(base::ByteView version_prefix, codec::Timestamp timestamp,
                                          std::uint64_t version, std::uint32_t count);
// Behind all that begin with `formers`.
[[nodiscard]] std::string old_versions_end(base::ByteView version_prefix);

// The former rows of keys in [lower, upper), up to the end of the generation that `lower` is in.
[[nodiscard]] std::pair<std::string, std::string> old_version_interval(OldVersionKind kind,
                                                                       base::ByteView lower,
                                                                       base::ByteView upper);
[[nodiscard]] std::pair<std::string, std::string> old_version_interval(
    OldVersionKind kind, const model::ShardBounds& bounds);

struct OldVersionKey {
  base::ByteView version_prefix;  // as of old_version_prefix()
  codec::Timestamp timestamp = 0;
  std::uint64_t version = 0;
};
// Errors, of both: corruption.
[[nodiscard]] base::Result<OldVersionKey> decode_old_version_key(base::ByteView key);
// The reverse of old_version_prefix().
[[nodiscard]] base::Result<std::string> key_of_version_prefix(base::ByteView version_prefix);

// The value of a former row. None: there was nothing.
[[nodiscard]] std::string encode_old_version(std::optional<base::ByteView> value);
[[nodiscard]] inline std::optional<base::ByteView> decode_old_version(base::ByteView encoded) {
  return encoded.empty() ? std::nullopt : std::optional(encoded.substr(1));
}

// The value of the first of `formers` behind the moment. False: nothing was written since.
// Errors: io_error, corruption.
[[nodiscard]] base::Result<bool> find_old_version(port::Engine& engine,
                                                  base::ByteView version_prefix,
                                                  codec::Timestamp timestamp, std::string& encoded);
// The version of the entry that wrote that one; 0: there is none.
[[nodiscard]] base::Result<std::uint64_t> first_version_after(port::Engine& engine,
                                                              base::ByteView version_prefix,
                                                              codec::Timestamp timestamp);

}  // namespace ostraka::kv
