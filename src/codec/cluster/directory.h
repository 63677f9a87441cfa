// Encodes the directory's records, which the meta shard stores, and a shard's bounds, which its own
// log stores. Format: docs/formats/directory.md.
//
// Threads: pure functions. Decoding errors: malformed, format_unknown.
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
[[nodiscard]] std::string directory_key(model::StandbyId standby);
[[nodiscard]] std::string directory_key(model::SettingsId settings);
[[nodiscard]] std::string directory_key(model::AccessId access);
[[nodiscard]] std::string directory_key(model::CacheId cache);
[[nodiscard]] std::string directory_key(model::StoresId stores);
// The key of the head record, which holds next_keyspace and next_shard. Every directory change
// writes it, so its version is the version of the whole directory.
inline constexpr base::ByteView kDirectoryHead = "h";

[[nodiscard]] std::string encode(const model::KeyspaceRecord& record);
[[nodiscard]] std::string encode(const model::ShardRecord& record);
[[nodiscard]] std::string encode(const model::NodeRecord& record);
[[nodiscard]] std::string encode(const model::RecoveryRecord& record);
[[nodiscard]] std::string encode(const model::ManualPlacementRecord& record);
// Since cluster version 5.
[[nodiscard]] std::string encode(const model::StandbyRecord& record);
[[nodiscard]] std::string encode(const model::SettingsRecord& record);
[[nodiscard]] std::string encode(const model::AccessRecord& record);
[[nodiscard]] std::string encode(const model::CacheRecord& record);
[[nodiscard]] std::string encode(const model::StoresRecord& record);
[[nodiscard]] std::string encode_directory_head(const model::Directory& directory);

// Adds a record to `directory`. Records may come in any order; call sort_directory() afterwards.
[[nodiscard]] base::Status decode_directory_record(base::ByteView key, base::ByteView value,
                                                   model::Directory& directory);
void sort_directory(model::Directory& directory);

void encode_bounds(const model::ShardBounds& bounds, std::string& out);
// `encoded` must contain exactly one value.
[[nodiscard]] base::Result<model::ShardBounds> decode_bounds(base::ByteView encoded);

}  // namespace ostraka::codec
