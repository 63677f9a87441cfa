#include "cluster/link/versioned_key.h"

#include "codec/command/directory_flags.h"
#include "codec/command/result_value.h"
#include "model/shard.h"

namespace ostraka::link {

codec::CommandBuilder versioned_read(base::ByteView key) {
  codec::CommandBuilder command;
  command.add(
      {.code = codec::OpCode::key_version, .keyspace = model::kStandbyKeyspace, .key = key});
  command.add({.code = codec::OpCode::get, .keyspace = model::kStandbyKeyspace, .key = key});
  return command;
}

base::Result<VersionedValue> versioned_value_of(const base::Result<std::string>& results) {
  if (!results.has_value()) {
    return std::unexpected(results.error());
  }
  codec::ResultReader reader(*results);
  codec::ResultValue version;
  codec::ResultValue value;
  if (!reader.take(version) || version.kind != codec::ValueKind::integer || !reader.take(value) ||
      (value.kind != codec::ValueKind::bytes && value.kind != codec::ValueKind::nil)) {
    return base::fail(base::ErrorCode::malformed, "the meta shard's answer about the standby");
  }
  return VersionedValue{.version = version.integer, .value = std::string(value.bytes)};
}

codec::CommandBuilder compare_and_set(base::ByteView key, std::int64_t version,
                                      base::ByteView value, bool uses_reserve) {
  constexpr model::KeyspaceId kKeyspace = model::kStandbyKeyspace;
  codec::CommandBuilder command;
  command.add({.code = codec::OpCode::check_version,
               .keyspace = kKeyspace,
               .flags = uses_reserve ? codec::kDirectoryFreesSpace : 0,
               .number = version,
               .key = key});
  command.add({.code = codec::OpCode::set, .keyspace = kKeyspace, .key = key, .value = value});
  command.add({.code = codec::OpCode::key_version, .keyspace = kKeyspace, .key = key});
  return command;
}

std::optional<std::int64_t> version_after_set(base::ByteView results) {
  codec::ResultReader reader(results);
  codec::ResultValue value;
  const auto next_is = [&](codec::ValueKind kind) {
    return reader.take(value) && value.kind == kind;
  };
  if (next_is(codec::ValueKind::nil) && next_is(codec::ValueKind::ok) &&
      next_is(codec::ValueKind::integer)) {
    return value.integer;
  }
  return std::nullopt;
}

}  // namespace ostraka::link
