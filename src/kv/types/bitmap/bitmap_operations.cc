#include "kv/types/bitmap/bitmap_operations.h"

#include "codec/types/bitmap.h"
#include "codec/types/collection.h"
#include "kv/apply/operation_flags.h"
#include "kv/apply/operations.h"
#include "kv/types/bitmap/bitmap.h"

#include <algorithm>
#include <optional>
#include <utility>

// The switches list only the op codes that they must distinguish.
#pragma GCC diagnostic ignored "-Wswitch-enum"

namespace ostraka::kv {

using codec::BitField;
using codec::Failure;
using codec::OpCode;

namespace {

constexpr std::uint64_t kByteBits = 8;

// Both ends are inclusive, negative indexes count from the end, and the range is clamped.
BitRange range_of(const codec::Operation& operation, std::size_t bytes) {
  const std::int64_t unit =
      has_flag(operation, codec::kBitsByBit) ? std::int64_t{1} : std::int64_t{kByteBits};
  const auto size = static_cast<std::int64_t>(bytes * kByteBits) / unit;
  const auto place = [size](std::int64_t index) {
    return std::max<std::int64_t>(index < 0 ? index + size : index, 0);
  };
  const std::int64_t first = place(operation.number);
  const std::int64_t last = std::min(place(operation.number2), size - 1);
  if (first > last) {
    return {};
  }
  return {.first = static_cast<std::uint64_t>(first * unit),
          .end = static_cast<std::uint64_t>((last + 1) * unit)};
}

std::int64_t count(const codec::Operation& operation, base::ByteView bytes) {
  const bool is_inverted =
      operation.number < 0 && operation.number2 < 0 && operation.number > operation.number2;
  return is_inverted
             ? 0
             : static_cast<std::int64_t>(count_ones(bytes, range_of(operation, bytes.size())));
}

// An absent key is an infinite run of zeros.
std::int64_t find(const codec::Operation& operation, bool present, base::ByteView bytes) {
  const bool one = has_flag(operation, codec::kBitOne);
  if (!present) {
    return one ? -1 : 0;
  }
  const BitRange range = range_of(operation, bytes.size());
  const auto found = range.is_empty() ? std::nullopt : find_bit(bytes, range, one);
  if (found.has_value()) {
    return static_cast<std::int64_t>(*found);
  }
  const bool goes_on = !range.is_empty() && !one && has_flag(operation, codec::kBitsOpenEnd);
  return goes_on ? static_cast<std::int64_t>(range.end) : -1;
}

// Writes the current values of all fields.
bool read_fields(base::ByteView fields, base::ByteView bytes, codec::ResultWriter& out,
                 std::uint32_t& count) {
  codec::BitFieldReader reader(fields);
  for (BitField field; reader.next(field); ++count) {
    if (field.change != BitField::Change::none) {
      return false;
    }
    out.integer(read_field(bytes, field));
  }
  return reader.is_good();
}

// Computes the string length that the written fields need. Returns false if the list is malformed.
bool measure(base::ByteView fields, std::uint64_t& bytes) {
  codec::BitFieldReader reader(fields);
  for (BitField field; reader.next(field);) {
    if (field.change != BitField::Change::none) {
      bytes = std::max(bytes, (field.offset + field.width + kByteBits - 1) / kByteBits);
    }
  }
  return reader.is_good();
}

template <typename Join>
void join(std::string& bytes, base::ByteView other, const Join& with) {
  bytes.resize(std::max(bytes.size(), other.size()), '\0');
  std::size_t i = 0;
  for (; i < other.size(); ++i) {
    bytes[i] = static_cast<char>(
        with(static_cast<unsigned char>(bytes[i]), static_cast<unsigned char>(other[i])));
  }
  for (; i < bytes.size(); ++i) {
    bytes[i] = static_cast<char>(with(static_cast<unsigned char>(bytes[i]), 0U));
  }
}

void join(std::uint32_t flags, std::string& bytes, base::ByteView other) {
  if ((flags & codec::kBitsOr) != 0) {
    join(bytes, other, [](unsigned a, unsigned b) { return a | b; });
  } else if ((flags & codec::kBitsXor) != 0) {
    join(bytes, other, [](unsigned a, unsigned b) { return a ^ b; });
  } else {
    join(bytes, other, [](unsigned a, unsigned b) { return a & b; });
  }
}

}  // namespace

bool BitOperations::has(OpCode code) {
  return (code >= OpCode::get_bit && code <= OpCode::read_fields) ||
         (code >= OpCode::set_bit && code <= OpCode::write_fields);
}

base::Status BitOperations::perform(const Operation& operation, model::LogIndex index,
                                    Writer& out) {
  index_ = index;
  switch (operation.code) {
    case OpCode::set_bit:
      return set(operation, out);
    case OpCode::combine_bits:
      return combine(operation, out);
    case OpCode::write_fields:
      return write_fields(operation, out);
    default:
      return read(operation, out);
  }
}

base::Status BitOperations::read(const Operation& operation, Writer& out) {
  LiveRecord live;
  OSTRAKA_ASSIGN(const bool present, keys_.find(operation.keyspace, operation.key, live));
  if (present && live.type != 0) {
    out.failure(Failure::wrong_type);
    return {};
  }
  const base::ByteView bytes = present ? live.value : base::ByteView();
  if (operation.code == OpCode::get_bit) {
    const bool is_inside = operation.number >= 0;
    out.integer(is_inside && bit_at(bytes, static_cast<std::uint64_t>(operation.number)) ? 1 : 0);
  } else if (operation.code == OpCode::count_bits) {
    out.integer(count(operation, bytes));
  } else if (operation.code == OpCode::find_bit) {
    out.integer(find(operation, present, bytes));
  } else {
    items_.clear();
    Writer items(items_);
    std::uint32_t fields = 0;
    if (!read_fields(operation.value, bytes, items, fields)) {
      out.failure(Failure::bad_arguments);
      return {};
    }
    out.array(fields);
    out.raw(items_);
  }
  return {};
}

base::Result<Slot*> BitOperations::edit(const Operation& operation, std::uint64_t bytes,
                                        bool& grown, std::optional<StringEdit>& change,
                                        Writer& out) {
  OSTRAKA_ASSIGN(Slot* const slot, keys_.edit(operation.keyspace, operation.key));
  const bool live = keys_.is_live(*slot);
  if (live && slot->type != 0) {
    out.failure(Failure::wrong_type);
    return nullptr;
  }
  const std::uint64_t size = std::max<std::uint64_t>(live ? slot->value.size() : 0, bytes);
  if (!may_write(keys_.state(), size)) {
    out.failure(Failure::too_long);
    return nullptr;
  }
  change.emplace(keys_.state(), *slot, size);
  if (!live) {
    keys_.begin_string(*slot);
    slot->value.clear();
    slot->expiry_ms = 0;
  }
  grown = !live || slot->value.size() < size;
  slot->value.resize(size, '\0');
  return slot;
}

base::Status BitOperations::set(const Operation& operation, Writer& out) {
  if (operation.number < 0) {
    out.failure(Failure::offset_out_of_range);
    return {};
  }
  const auto offset = static_cast<std::uint64_t>(operation.number);
  const bool one = has_flag(operation, codec::kBitOne);
  bool grown = false;
  std::optional<StringEdit> change;
  OSTRAKA_ASSIGN(Slot* const slot, edit(operation, offset / kByteBits + 1, grown, change, out));
  if (slot == nullptr) {
    return {};
  }
  const bool was_one = bit_at(slot->value, offset);
  if (grown || was_one != one) {
    change->will_write(offset / kByteBits, 1);
    write_bit(slot->value, offset, one);
    written(*slot, *change);
  }
  out.integer(was_one ? 1 : 0);
  return {};
}

base::Status BitOperations::combine(const Operation& operation, Writer& out) {
  std::string combined;
  std::size_t looked_at = 0;
  codec::ListReader sources(operation.value);
  bool is_first = true;
  for (base::ByteView key; sources.next(key); is_first = false) {
    LiveRecord live;
    OSTRAKA_ASSIGN(const bool present, keys_.find(operation.keyspace, key, live));
    if (present && live.type != 0) {
      out.failure(Failure::wrong_type);
      return {};
    }
    const base::ByteView bytes = present ? live.value : base::ByteView();
    looked_at += std::max(bytes.size(), combined.size());
    if (looked_at > kEntryBytesMax) {
      out.failure(Failure::too_long);
      return {};
    }
    if (is_first) {
      combined.assign(bytes);
    } else {
      join(operation.flags, combined, bytes);
    }
  }
  if (!may_write(keys_.state(), combined.size())) {
    out.failure(Failure::too_long);
    return {};
  }
  if (has_flag(operation, codec::kBitsNot)) {
    std::ranges::transform(combined, combined.begin(),
                           [](char byte) { return static_cast<char>(~byte); });
  }
  out.integer(static_cast<std::int64_t>(combined.size()));
  if (combined.empty()) {
    OSTRAKA_ASSIGN(Slot* const old, keys_.edit(operation.keyspace, operation.key));
    if (keys_.is_live(*old)) {
      keys_.remove(*old);
    }
    return {};
  }
  Slot& slot = keys_.overwrite(operation.keyspace, operation.key);
  KeyRecorder(keys_.state(), slot).put(combined, 0);
  keys_.begin_string(slot);
  slot.value = std::move(combined);
  keys_.written(slot, index_, 0);
  return {};
}

base::Status BitOperations::write_fields(const Operation& operation, Writer& out) {
  std::uint64_t bytes = 0;
  if (!measure(operation.value, bytes)) {
    out.failure(Failure::bad_arguments);
    return {};
  }
  bool differs = false;
  std::optional<StringEdit> change;
  OSTRAKA_ASSIGN(Slot* const slot, edit(operation, bytes, differs, change, out));
  if (slot == nullptr) {
    return {};
  }
  items_.clear();
  Writer items(items_);
  std::uint32_t fields = 0;
  codec::BitFieldReader reader(operation.value);
  for (BitField field; reader.next(field); ++fields) {
    const std::int64_t before = read_field(slot->value, field);
    if (field.change == BitField::Change::none) {
      items.integer(before);
      continue;
    }
    const std::optional<std::int64_t> after = number_after(field, before);
    if (!after.has_value()) {
      items.nil();
      continue;
    }
    items.integer(field.change == BitField::Change::set ? before : *after);
    change->will_write(field.offset / kByteBits,
                       (field.offset % kByteBits + field.width + kByteBits - 1) / kByteBits);
    write_field(slot->value, field, *after);
    differs = differs || *after != before;
  }
  if (differs) {
    written(*slot, *change);
  }
  out.array(fields);
  out.raw(items_);
  return {};
}

}  // namespace ostraka::kv
