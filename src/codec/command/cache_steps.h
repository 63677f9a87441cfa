// The operations that enforce a database's size limit in a shard, and the shard's status.
//
// Design: docs/design/0052; format: docs/formats/command.md. Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "model/cache_limit.h"
#include "model/ids.h"

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::codec {

// Sums of limits cannot overflow.
inline constexpr std::uint64_t kCacheBytesMax = std::uint64_t{1} << 60;

// Gives a shard its share of the limit. Ignored if the shard has a higher version or other bounds.
struct SetCacheLimitStep {
  model::KeyspaceId keyspace;
  base::ByteView position = {};
  std::uint64_t version = 0;  // of the model::CacheRecord
  model::CacheLimit share = {};
  model::Epoch epoch = {};  // of the bounds for which the share was computed

  [[nodiscard]] Operation encode() const {
    return {.code = OpCode::set_cache_limit,
            .keyspace = keyspace,
            .flags = static_cast<std::uint32_t>(share.policy),
            .number = static_cast<std::int64_t>(share.bytes),
            .number2 = static_cast<std::int64_t>(version),
            .expiry_ms = static_cast<std::int64_t>(epoch.value()),
            .key = position};
  }
  [[nodiscard]] static std::optional<SetCacheLimitStep> decode(const Operation& step) {
    if (step.flags > static_cast<std::uint32_t>(model::EvictionPolicy::volatile_ttl) ||
        static_cast<std::uint64_t>(step.number) > kCacheBytesMax || step.number2 <= 0) {
      return std::nullopt;
    }
    return SetCacheLimitStep{.keyspace = step.keyspace,
                             .position = step.key,
                             .version = static_cast<std::uint64_t>(step.number2),
                             .share = {.bytes = static_cast<std::uint64_t>(step.number),
                                       .policy = static_cast<model::EvictionPolicy>(step.flags)},
                             .epoch = model::Epoch(static_cast<std::uint64_t>(step.expiry_ms))};
  }
};

// Starts or ends the refusal of writes that add data. Ignored under another version of the limit.
struct SetCacheFullStep {
  model::KeyspaceId keyspace;
  base::ByteView position = {};
  std::uint64_t version = 0;
  bool is_full = false;

  [[nodiscard]] Operation encode() const {
    return {.code = OpCode::set_cache_full,
            .keyspace = keyspace,
            .number = is_full ? 1 : 0,
            .number2 = static_cast<std::int64_t>(version),
            .key = position};
  }
  [[nodiscard]] static SetCacheFullStep decode(const Operation& step) {
    return {step.keyspace, step.key, static_cast<std::uint64_t>(step.number2), step.number != 0};
  }
};

// Deletes a key, unless the key or the limit has changed since the leader chose it.
struct EvictStep {
  model::KeyspaceId keyspace;
  base::ByteView key = {};
  std::uint64_t key_version = 0;
  std::uint64_t version = 0;  // of the limit

  [[nodiscard]] Operation encode() const {
    return {.code = OpCode::evict,
            .keyspace = keyspace,
            .number = static_cast<std::int64_t>(key_version),
            .number2 = static_cast<std::int64_t>(version),
            .key = key};
  }
  [[nodiscard]] static EvictStep decode(const Operation& step) {
    return {step.keyspace, step.key, static_cast<std::uint64_t>(step.number),
            static_cast<std::uint64_t>(step.number2)};
  }
};

// One database in one shard.
struct CacheShardStatus {
  std::string lower = {};  // the shard's bounds; empty for an unsharded database
  std::string upper = {};
  model::Epoch epoch = {};
  std::uint64_t version = 0;  // 0: the shard never had a limit
  model::CacheLimit share = {};
  bool is_full = false;
  std::uint64_t evicted_keys = 0;
  // As counted by the replica that answers, and 0 without a limit. A lower bound until measured.
  std::uint64_t used_bytes = 0;
  bool is_measured = false;
  friend bool operator==(const CacheShardStatus&, const CacheShardStatus&) = default;
};

inline void write_cache_status(const CacheShardStatus& status, ResultWriter& out) {
  std::string bytes;
  base::Writer writer(bytes);
  writer.bytes(status.lower);
  writer.bytes(status.upper);
  writer.varint(status.epoch.value());
  writer.varint(status.version);
  writer.varint(status.share.bytes);
  writer.u8(static_cast<std::uint8_t>(status.share.policy));
  writer.u8(status.is_full ? 1 : 0);
  writer.varint(status.evicted_keys);
  writer.varint(status.used_bytes);
  writer.u8(status.is_measured ? 1 : 0);
  out.bytes(bytes);
}

// None for any other result.
[[nodiscard]] inline std::optional<CacheShardStatus> read_cache_status(base::ByteView results) {
  ResultReader reader(results);
  ResultValue value;
  if (!reader.take(value) || value.kind != ValueKind::bytes) {
    return std::nullopt;
  }
  base::Reader in(value.bytes);
  const CacheShardStatus status{
      .lower = std::string(in.bytes()),
      .upper = std::string(in.bytes()),
      .epoch = model::Epoch(in.varint()),
      .version = in.varint(),
      .share = {.bytes = in.varint(), .policy = static_cast<model::EvictionPolicy>(in.u8())},
      .is_full = in.u8() != 0,
      .evicted_keys = in.varint(),
      .used_bytes = in.varint(),
      .is_measured = in.u8() != 0};
  return in.finished() && status.share.policy <= model::EvictionPolicy::volatile_ttl
             ? std::optional(status)
             : std::nullopt;
}

}  // namespace ostraka::codec
