// The encoding of MVCC old versions. An old version is an undo record: it holds what a record, a
// collection row or the keyspace table contained before a write. Old versions are stored in the
// family `history`, ordered by key and then by the write's timestamp. The first old version after a
// timestamp therefore gives the value at that timestamp; if there is none, the current value
// applies.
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

// The byte after keyspace and generation, where element rows have kElementRow.
enum class OldVersionKind : char { record = 'k', element = 'r', keyspaces = 't' };
// Greater than every OldVersionKind.
inline constexpr char kOldVersionKindEnd = 'u';

// The prefix of all old versions of the stored key `key`.
[[nodiscard]] std::string old_version_prefix(OldVersionKind kind, base::ByteView key);
// The prefix for the keyspace table of a shard whose unsharded keyspaces start at `first`. It uses
// a generation that no keyspace reaches.
[[nodiscard]] std::string old_keyspaces_prefix(model::KeyspaceId first);
// The seek key for the first old version after `timestamp`.
[[nodiscard]] std::string old_versions_after(base::ByteView version_prefix,
                                             codec::Timestamp timestamp);
// `version` and `count` order the old versions of one timestamp.
[[nodiscard]] std::string old_version_key(base::ByteView version_prefix, codec::Timestamp timestamp,
                                          std::uint64_t version, std::uint32_t count);
// The exclusive upper bound of the keys that begin with `version_prefix`.
[[nodiscard]] std::string old_versions_end(base::ByteView version_prefix);

// The range of old versions for the keys in [lower, upper), within the generation of `lower`.
[[nodiscard]] std::pair<std::string, std::string> old_version_interval(OldVersionKind kind,
                                                                       base::ByteView lower,
                                                                       base::ByteView upper);
[[nodiscard]] std::pair<std::string, std::string> old_version_interval(
    OldVersionKind kind, const model::ShardBounds& bounds);

struct OldVersionKey {
  base::ByteView version_prefix;  // see old_version_prefix()
  codec::Timestamp timestamp = 0;
  std::uint64_t version = 0;
};
// This function and the next fail with corruption.
[[nodiscard]] base::Result<OldVersionKey> decode_old_version_key(base::ByteView key);
// The reverse of old_version_prefix().
[[nodiscard]] base::Result<std::string> key_of_version_prefix(base::ByteView version_prefix);

// The stored value of an old version. None: the key did not exist.
[[nodiscard]] std::string encode_old_version(std::optional<base::ByteView> value);
[[nodiscard]] inline std::optional<base::ByteView> decode_old_version(base::ByteView encoded) {
  return encoded.empty() ? std::nullopt : std::optional(encoded.substr(1));
}

// Reads the first old version after `timestamp`. Returns false if the key was not written since.
// Errors: io_error, corruption.
[[nodiscard]] base::Result<bool> find_old_version(port::Engine& engine,
                                                  base::ByteView version_prefix,
                                                  codec::Timestamp timestamp, std::string& encoded);
// The version of the entry that wrote the first old version after `timestamp`; 0 if there is none.
[[nodiscard]] base::Result<std::uint64_t> first_version_after(port::Engine& engine,
                                                              base::ByteView version_prefix,
                                                              codec::Timestamp timestamp);

}  // namespace ostraka::kv
