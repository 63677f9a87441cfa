#include "codec/command/result_value.h"

#include "codec/command/zigzag.h"

namespace ostraka::codec {
namespace {

bool is_known_failure(std::uint8_t failure) {
  // An external byte may match no enumerator. The enum has a fixed type, so the cast is defined.
  // NOLINTNEXTLINE(clang-analyzer-optin.core.EnumCastOutOfRange): see above
  switch (static_cast<Failure>(failure)) {
    case Failure::not_an_integer:
    case Failure::overflow:
    case Failure::no_such_key:
    case Failure::too_long:
    case Failure::offset_out_of_range:
    case Failure::same_object:
    case Failure::wrong_shard:
    case Failure::wrong_type:
    case Failure::element_not_an_integer:
    case Failure::too_many_elements:
    case Failure::bad_arguments:
    case Failure::script_ended:
    case Failure::no_such_group:
    case Failure::group_exists:
    case Failure::id_not_above:
    case Failure::no_more_ids:
    case Failure::id_below_entries:
    case Failure::fewer_than_entries:
    case Failure::refused:
    case Failure::not_hyperloglog:
    case Failure::corrupt_hyperloglog:
    case Failure::locked:
    case Failure::too_late:
    case Failure::too_many_locks:
    case Failure::several_shards:
    case Failure::past_is_gone:
    case Failure::not_closed:
    case Failure::clocks_differ:
    case Failure::fence_closed:
    case Failure::cursor_too_old:
    case Failure::no_change_stream:
    case Failure::read_only:
    case Failure::loading:
    case Failure::string_too_large:
    case Failure::not_mergeable:
    case Failure::out_of_memory:
    case Failure::store_unavailable:
    case Failure::object_damaged:
      return true;
  }
  return false;
}

// False when the kind is unknown.
bool read_value(base::Reader& in, std::uint8_t kind, ResultValue& value) {
  value = ResultValue{.kind = static_cast<ValueKind>(kind)};
  switch (value.kind) {
    case ValueKind::nil:
    case ValueKind::ok:
    case ValueKind::aborted:
      return true;
    case ValueKind::integer:
      value.integer = unzigzag(in.varint());
      return true;
    case ValueKind::bytes:
      value.bytes = in.bytes();
      return true;
    case ValueKind::array: {
      const std::uint64_t children = in.varint();
      if (children > in.remaining()) {
        return false;
      }
      value.integer = static_cast<std::int64_t>(children);
      return true;
    }
    case ValueKind::failure: {
      const std::uint8_t failure = in.u8();
      value.integer = failure;
      value.bytes = in.bytes();
      return is_known_failure(failure);
    }
  }
  return false;
}

}  // namespace

void ResultWriter::nil() { writer_.u8(static_cast<std::uint8_t>(ValueKind::nil)); }

void ResultWriter::ok() { writer_.u8(static_cast<std::uint8_t>(ValueKind::ok)); }

void ResultWriter::integer(std::int64_t value) {
  writer_.u8(static_cast<std::uint8_t>(ValueKind::integer));
  writer_.varint(zigzag(value));
}

void ResultWriter::bytes(base::ByteView value) {
  writer_.u8(static_cast<std::uint8_t>(ValueKind::bytes));
  writer_.bytes(value);
}

void ResultWriter::array(std::uint32_t children) {
  writer_.u8(static_cast<std::uint8_t>(ValueKind::array));
  writer_.varint(children);
}

void ResultWriter::failure(Failure failure, base::ByteView detail) {
  writer_.u8(static_cast<std::uint8_t>(ValueKind::failure));
  writer_.u8(static_cast<std::uint8_t>(failure));
  writer_.bytes(detail);
}

void ResultWriter::aborted() { writer_.u8(static_cast<std::uint8_t>(ValueKind::aborted)); }

base::Result<bool> ResultReader::next(ResultValue& value) {
  if (in_.finished()) {
    return false;
  }
  const std::uint8_t kind = in_.u8();
  if (!in_.ok() || !read_value(in_, kind, value) || !in_.ok()) {
    in_.mark_bad();
    return base::fail(base::ErrorCode::malformed, "result");
  }
  return true;
}

std::optional<ResultValue> sole_failure(base::ByteView results) {
  if (!results.starts_with(static_cast<char>(ValueKind::failure))) {
    return std::nullopt;
  }
  ResultReader reader(results);
  ResultValue value;
  return reader.take(value) && reader.remaining() == 0 ? std::optional(value) : std::nullopt;
}

base::Result<base::ByteView> take_value(base::ByteView& results) {
  ResultReader reader(results);
  ResultValue value;
  for (std::size_t left = 1; left > 0; --left) {
    if (!reader.take(value)) {
      return base::fail(base::ErrorCode::malformed, "a shard answered too little");
    }
    left += value.kind == ValueKind::array ? static_cast<std::size_t>(value.integer) : 0;
  }
  const base::ByteView first = results.substr(0, results.size() - reader.remaining());
  results.remove_prefix(first.size());
  return first;
}

}  // namespace ostraka::codec
