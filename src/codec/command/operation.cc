#include "codec/command/operation.h"

#include "base/assert.h"
#include "codec/command/directory_flags.h"
#include "codec/command/etcd_flags.h"
#include "codec/command/zigzag.h"
#include "model/shard.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <limits>
#include <utility>

namespace ostraka::codec {
namespace {

constexpr std::uint8_t kCommandFormat = 1;
// The offset of the operation count, which takes one byte for up to 127 operations.
constexpr std::size_t kCountOffset = 1;
constexpr std::size_t kFieldsBytesUsual = 16;  // per operation, without key and value
// code, fields, keyspace
constexpr std::size_t kOperationBytesMin = 3;

// Bits that say which fields follow. A zero or empty field is omitted.
constexpr unsigned kHasKeyspace2 = 1;
constexpr unsigned kHasFlags = 2;
constexpr unsigned kHasNumber = 4;
constexpr unsigned kHasNumber2 = 8;
constexpr unsigned kHasExpiry = 16;
constexpr unsigned kHasKey = 32;
constexpr unsigned kHasKey2 = 64;
constexpr unsigned kHasValue = 128;

unsigned fields_of(const Operation& operation) {
  unsigned fields = 0;
  fields |= operation.keyspace2.is_none() ? 0 : kHasKeyspace2;
  fields |= operation.flags == 0 ? 0 : kHasFlags;
  fields |= operation.number == 0 ? 0 : kHasNumber;
  fields |= operation.number2 == 0 ? 0 : kHasNumber2;
  fields |= operation.expiry_ms == 0 ? 0 : kHasExpiry;
  fields |= operation.key.empty() ? 0 : kHasKey;
  fields |= operation.key2.empty() ? 0 : kHasKey2;
  fields |= operation.value.empty() ? 0 : kHasValue;
  return fields;
}

std::uint32_t read_u32(base::Reader& in) {
  const std::uint64_t value = in.varint();
  if (value > std::numeric_limits<std::uint32_t>::max()) {
    in.mark_bad();
    return 0;
  }
  return static_cast<std::uint32_t>(value);
}

// False if a field is present but zero or empty, because the encoding is canonical.
bool read_fields(base::Reader& in, unsigned fields, Operation& operation) {
  operation = Operation{.code = operation.code, .keyspace = model::KeyspaceId(read_u32(in))};
  bool is_canonical = true;
  const auto set = [&is_canonical]<typename T>(T& field, T value) {
    field = value;
    is_canonical &= value != T();
  };
  if ((fields & kHasKeyspace2) != 0) {
    set(operation.keyspace2, model::KeyspaceId(read_u32(in)));
  }
  if ((fields & kHasFlags) != 0) {
    set(operation.flags, read_u32(in));
  }
  if ((fields & kHasNumber) != 0) {
    set(operation.number, unzigzag(in.varint()));
  }
  if ((fields & kHasNumber2) != 0) {
    set(operation.number2, unzigzag(in.varint()));
  }
  if ((fields & kHasExpiry) != 0) {
    set(operation.expiry_ms, unzigzag(in.varint()));
  }
  if ((fields & kHasKey) != 0) {
    set(operation.key, in.bytes());
  }
  if ((fields & kHasKey2) != 0) {
    set(operation.key2, in.bytes());
  }
  if ((fields & kHasValue) != 0) {
    set(operation.value, in.bytes());
  }
  return is_canonical;
}

// Related op codes are consecutive.
constexpr std::pair<OpCode, OpCode> kKnown[] = {
    {OpCode::get, OpCode::field_expiries},
    {OpCode::list_range, OpCode::list_find},
    {OpCode::sorted_range, OpCode::sorted_combine},
    {OpCode::stream_range, OpCode::stream_pending},
    {OpCode::get_bit, OpCode::string_digest},
    {OpCode::set, OpCode::check_keys},
    {OpCode::list_push, OpCode::list_insert},
    {OpCode::sorted_put, OpCode::sorted_combine_store},
    {OpCode::run_script, OpCode::shard_lock},
    {OpCode::stream_add, OpCode::stream_claim_idle},
    {OpCode::set_bit, OpCode::remove_if},
    {OpCode::cache_status, OpCode::cache_status},
    {OpCode::set_cache_limit, OpCode::store_failure},
};

constexpr std::array<bool, 256> kIsKnown = [] {
  std::array<bool, 256> known{};
  for (const auto& [first, last] : kKnown) {
    for (auto code = static_cast<unsigned>(first); code <= static_cast<unsigned>(last); ++code) {
      known[code] = true;
    }
  }
  return known;
}();

}  // namespace

bool is_known(std::uint8_t code) { return kIsKnown[code]; }

void CommandBuilder::add(const Operation& operation) {
  OSTRAKA_ASSERT(is_known(static_cast<std::uint8_t>(operation.code)),
                 "the operation code is known");
  base::Writer writer(body_);
  if (body_.empty()) {
    body_.reserve(kFieldsBytesUsual + operation.key.size() + operation.value.size());
    writer.u8(kCommandFormat);
    writer.u8(0);
  }
  const unsigned fields = fields_of(operation);
  writer.u8(static_cast<std::uint8_t>(operation.code));
  writer.u8(static_cast<std::uint8_t>(fields));
  writer.varint(operation.keyspace.value());
  if ((fields & kHasKeyspace2) != 0) {
    writer.varint(operation.keyspace2.value());
  }
  if ((fields & kHasFlags) != 0) {
    writer.varint(operation.flags);
  }
  if ((fields & kHasNumber) != 0) {
    writer.varint(zigzag(operation.number));
  }
  if ((fields & kHasNumber2) != 0) {
    writer.varint(zigzag(operation.number2));
  }
  if ((fields & kHasExpiry) != 0) {
    writer.varint(zigzag(operation.expiry_ms));
  }
  if ((fields & kHasKey) != 0) {
    writer.bytes(operation.key);
  }
  if ((fields & kHasKey2) != 0) {
    writer.bytes(operation.key2);
  }
  if ((fields & kHasValue) != 0) {
    writer.bytes(operation.value);
  }
  ++count_;
  read_only_ = read_only_ && is_read(operation.code);
}

void CommandBuilder::add_all(base::ByteView command) {
  OSTRAKA_ASSERT(!body_.empty(), "a first operation precedes this one");
  base::Reader in(command);
  in.u8();
  count_ += read_u32(in);
  body_.append(in.rest());
}

std::string CommandBuilder::take() {
  if (body_.empty()) {
    base::Writer writer(body_);
    writer.u8(kCommandFormat);
    writer.u8(0);
  }
  if (count_ < 0x80) {
    body_[kCountOffset] = static_cast<char>(count_);
  } else {
    std::string count;
    base::Writer(count).varint(count_);
    body_.replace(kCountOffset, 1, count);
  }
  count_ = 0;
  read_only_ = true;
  return std::exchange(body_, {});
}

CommandReader::CommandReader(base::ByteView encoded) : in_(encoded) {
  const std::uint8_t version = in_.u8();
  version_known_ = !in_.ok() || version == kCommandFormat;
  if (version_known_) {
    count_ = read_u32(in_);
    if (count_ > in_.remaining() / kOperationBytesMin) {
      in_.mark_bad();
      count_ = 0;
    }
  }
}

base::Result<bool> CommandReader::next(Operation& operation) {
  if (!version_known_) {
    return base::fail(base::ErrorCode::format_unknown, "command: format version");
  }
  if (!in_.ok()) {
    return base::fail(base::ErrorCode::malformed, "command");
  }
  if (given_ == count_) {
    if (!in_.finished()) {
      return base::fail(base::ErrorCode::malformed, "command: bytes behind the last operation");
    }
    return false;
  }
  const std::uint8_t code = in_.u8();
  const unsigned fields = in_.u8();
  if (in_.ok() && !is_known(code)) {
    in_.mark_bad();
    version_known_ = false;
    return base::fail(base::ErrorCode::format_unknown, "command: operation code");
  }
  // An external byte may match no enumerator. The enum has a fixed type, so the cast is defined.
  // NOLINTNEXTLINE(clang-analyzer-optin.core.EnumCastOutOfRange): see above
  operation.code = static_cast<OpCode>(code);
  if (!read_fields(in_, fields, operation) || !in_.ok()) {
    in_.mark_bad();
    return base::fail(base::ErrorCode::malformed, "command: operation");
  }
  ++given_;
  return true;
}

model::KeyspaceId first_keyspace(base::ByteView command) {
  // Fast path for every client command: the count nearly always takes one byte, and so does an
  // unsharded keyspace.
  constexpr std::size_t kKeyspaceOffset = kCountOffset + 3;
  constexpr unsigned kMoreBytes = 0x80;
  if (command.size() > kKeyspaceOffset &&
      static_cast<unsigned char>(command[kCountOffset]) < kMoreBytes) {
    const auto first = static_cast<unsigned char>(command[kKeyspaceOffset]);
    base::Reader in(command.substr(kKeyspaceOffset));
    return model::KeyspaceId(first < kMoreBytes ? first : read_u32(in));
  }
  base::Reader in(command);
  in.u8();
  in.varint();
  in.raw(2);  // code and fields
  return model::KeyspaceId(read_u32(in));
}

namespace {

bool is_removal(OpCode code) {
  constexpr OpCode kRemovals[] = {OpCode::remove,
                                  OpCode::get_remove,
                                  OpCode::remove_if,
                                  OpCode::flush_keyspace,
                                  OpCode::remove_expired,
                                  OpCode::check_version,
                                  OpCode::check_keys,
                                  OpCode::touch,
                                  OpCode::element_remove,
                                  OpCode::element_take,
                                  OpCode::check_element,
                                  OpCode::sorted_remove,
                                  OpCode::sorted_take,
                                  OpCode::list_pop,
                                  OpCode::list_pop_any,
                                  OpCode::list_trim,
                                  OpCode::list_remove,
                                  OpCode::stream_trim,
                                  OpCode::stream_remove,
                                  OpCode::stream_acknowledge,
                                  OpCode::stream_group_remove,
                                  OpCode::stream_consumer_remove};
  // Running transactions must be able to finish on a full disk, and some of them only delete.
  return std::ranges::find(kRemovals, code) != std::end(kRemovals) ||
         (code >= OpCode::lock && code <= OpCode::shard_lock) || code == OpCode::retain_history ||
         code == OpCode::choose_snapshot_timestamp || code == OpCode::set_fence ||
         code == OpCode::close_timestamp || code == OpCode::retain_changes ||
         code == OpCode::set_standby_fence || code == OpCode::collect_cells ||
         (code >= OpCode::set_cache_limit && code <= OpCode::evict);
}

// Such an operation removes the fields' TTLs, or deletes the fields by an expiry in the past.
bool takes_from_fields(const Operation& operation) {
  return operation.code == OpCode::field_expire && operation.expiry_ms == 0;
}

bool begins_freeing_directory_change(const Operation& operation) {
  return operation.code == OpCode::check_version &&
         (operation.keyspace == model::kDirectoryKeyspace ||
          operation.keyspace == model::kStandbyKeyspace) &&
         (operation.flags & kDirectoryFreesSpace) != 0;
}

bool is_etcd_removal(const Operation& operation) {
  return operation.code == OpCode::etcd_write && (operation.flags & kEtcdOnlyRemoves) != 0;
}

}  // namespace

bool only_removes(base::ByteView command) {
  CommandReader reader(command);
  Operation operation;
  while (true) {
    const base::Result<bool> more = reader.next(operation);
    if (!more.has_value() || !*more) {
      return more.has_value();
    }
    if (begins_freeing_directory_change(operation)) {
      return true;
    }
    if (!is_removal(operation.code) && !takes_from_fields(operation) &&
        !is_etcd_removal(operation) && !is_read(operation.code)) {
      return false;
    }
  }
}

}  // namespace ostraka::codec
