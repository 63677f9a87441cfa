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

inline constexpr port::Family kFormerFamily = port::Family::history;

// Behind keyspace and generation, where rows of elements have kElementRow.
enum class Former : char { record = 'k', element = 'r', keyspaces = 't' };
// No former row has this letter, or a later one.
inline constexpr char kBehindFormers = 'u';

// What the former rows of `key`, as the engine has that, begin with.
[[nodiscard]] std::string formers_of(Former kind, base::ByteView key);
// Of a shard whose keyspaces are whole from `first` on; in a generation that none of them reaches.
[[nodiscard]] std::string formers_of_keyspaces(model::KeyspaceId first);
// The first one behind `moment` is not in front of this.
[[nodiscard]] std::string formers_behind(base::ByteView formers, codec::Moment moment);
// `version` and `count` order those of one moment.
[[nodiscard]] std::string former_key(base::ByteView formers, codec::Moment moment,
                                     std::uint64_t version, std::uint32_t count);
// Behind all that begin with `formers`.
[[nodiscard]] std::string formers_end(base::ByteView formers);

// The former rows of keys in [lower, upper), up to the end of the generation that `lower` is in.
[[nodiscard]] std::pair<std::string, std::string> former_interval(Former kind, base::ByteView lower,
                                                                  base::ByteView upper);
[[nodiscard]] std::pair<std::string, std::string> former_interval(Former kind,
                                                                  const model::ShardBounds& bounds);

struct FormerKey {
  base::ByteView formers;  // as of formers_of()
  codec::Moment moment = 0;
  std::uint64_t version = 0;
};
// Errors, of both: corruption.
[[nodiscard]] base::Result<FormerKey> decode_former_key(base::ByteView key);
// The reverse of formers_of().
[[nodiscard]] base::Result<std::string> key_of_formers(base::ByteView formers);

// The value of a former row. None: there was nothing.
[[nodiscard]] std::string encode_former(std::optional<base::ByteView> value);
[[nodiscard]] inline std::optional<base::ByteView> decode_former(base::ByteView encoded) {
  return encoded.empty() ? std::nullopt : std::optional(encoded.substr(1));
}

// The value of the first of `formers` behind the moment. False: nothing was written since.
// Errors: io_error, corruption.
[[nodiscard]] base::Result<bool> find_former(port::Engine& engine, base::ByteView formers,
                                             codec::Moment moment, std::string& encoded);
// The version of the entry that wrote that one; 0: there is none.
[[nodiscard]] base::Result<std::uint64_t> version_behind(port::Engine& engine,
                                                         base::ByteView formers,
                                                         codec::Moment moment);

}  // namespace ostraka::kv
