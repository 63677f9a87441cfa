// Records of the directory as the home shard stores them, and the bounds of a shard as its own log
// has them. Format: docs/formats/directory.md.
//
// Threads: pure functions. Errors of decoding: malformed, format_unknown.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/directory.h"

#include <string>

namespace ostraka::codec {

// Keys in the directory's keyspace.
[[nodiscard]] std::string directory_key(model::KeyspaceId keyspace);
[[nodiscard]] std::string directory_key(model::ShardId shard);
[[nodiscard]] std::string directory_key(model::NodeId node);
[[nodiscard]] std::string directory_key(model::RecoveryId recovery);
[[nodiscard]] std::string directory_key(model::ManualPlacementId order);
// Of next_keyspace and next_shard. Every change of the directory writes it, so that its version is
// that of the whole.
inline constexpr base::ByteView kDirectoryHead = "h";

[[nodiscard]] std::string encode(const model::KeyspaceRecord& record);
[[nodiscard]] std::string encode(const model::ShardRecord& record);
[[nodiscard]] std::string encode(const model::NodeRecord& record);
[[nodiscard]] std::string encode(const model::RecoveryRecord& record);
[[nodiscard]] std::string encode(const model::ManualPlacementRecord& record);
[[nodiscard]] std::string encode_directory_head(const model::Directory& directory);

// Adds what the key's record says to `directory`, in any order; sort_directory() ends it.
[[nodiscard]] base::Status decode_directory_record(base::ByteView key, base::ByteView value,
                                                   model::Directory& directory);
void sort_directory(model::Directory& directory);

void encode_bounds(const model::ShardBounds& bounds, std::string& out);
// The whole of `encoded` must be one.
[[nodiscard]] base::Result<model::ShardBounds> decode_bounds(base::ByteView encoded);

}  // namespace ostraka::codec
