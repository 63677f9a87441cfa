// Encoders for bitmap commands.
#include "codec/resp/resp_number.h"
#include "codec/types/bitmap.h"
#include "codec/types/collection.h"
#include "gateway/resp/command/argument_cursor.h"
#include "gateway/resp/command/encoders.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/version_gates.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>

namespace ostraka::gateway::resp {
namespace {

using codec::BitField;
using codec::OpCode;
using codec::Operation;

constexpr std::string_view kOffset = "ERR bit offset is not an integer or out of range";
constexpr std::string_view kFieldType =
    "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 "
    "is.";
constexpr std::uint64_t kByteBits = 8;

std::uint64_t bits_of(const EncodeContext& context) {
  return std::min<std::uint64_t>(string_bytes_max(context.server) * kByteBits, codec::kBitsMax);
}

// Where a field width applies, an offset that starts with `#` is counted in fields.
std::optional<std::uint64_t> parse_offset(base::ByteView word, std::uint64_t end,
                                          std::int64_t width = 0) {
  const bool counts_fields = width > 0 && word.starts_with('#');
  word.remove_prefix(counts_fields ? 1 : 0);
  const auto number = codec::parse_resp_integer(word);
  std::int64_t offset = 0;
  if (!number || __builtin_mul_overflow(*number, counts_fields ? width : 1, &offset) ||
      offset < 0 || static_cast<std::uint64_t>(offset) >= end) {
    return std::nullopt;
  }
  return static_cast<std::uint64_t>(offset);
}

// For argument errors that Redis reports only if the key exists.
bool refuse_if_present(const EncodeContext& context, base::ByteView key, std::string_view error,
                       std::int64_t answer_if_absent, Plan& plan) {
  plan.add({.code = OpCode::refuse,
            .keyspace = context.keyspace,
            .number = answer_if_absent,
            .key = key,
            .value = error});
  return true;
}

// "bit" or "byte".
bool read_unit(base::ByteView word, std::uint32_t& flags) {
  const bool by_bit = equals_ignoring_case(word, "bit");
  flags |= by_bit ? codec::kBitsByBit : 0;
  return by_bit || equals_ignoring_case(word, "byte");
}

// Parses a BITFIELD type, such as i8 or u63.
bool read_type(base::ByteView word, BitField& field) {
  word = word.substr(0, word.find('\0'));
  field.is_signed = word.starts_with('i');
  if (!field.is_signed && !word.starts_with('u')) {
    return false;
  }
  const auto width = codec::parse_resp_integer(word.substr(1));
  if (!width || *width < 1 || *width > (field.is_signed ? 64 : 63)) {
    return false;
  }
  field.width = static_cast<std::uint8_t>(*width);
  return true;
}

bool read_overflow(base::ByteView word, BitField::Overflow& overflow) {
  if (equals_ignoring_case(word, "wrap")) {
    overflow = BitField::Overflow::wrap;
  } else if (equals_ignoring_case(word, "sat")) {
    overflow = BitField::Overflow::saturate;
  } else if (equals_ignoring_case(word, "fail")) {
    overflow = BitField::Overflow::fail;
  } else {
    return false;
  }
  return true;
}

// The name of a BITFIELD subcommand.
BitField::Change read_change(ArgumentCursor& in) {
  if (in.take("set", 3)) {
    return BitField::Change::set;
  }
  if (in.take("incrby", 3)) {
    return BitField::Change::increment;
  }
  in.require(in.take("get", 2));
  return BitField::Change::none;
}

struct Fields {
  std::string list = {};
  bool writes = false;
};

bool read_fields(const EncodeContext& context, Arguments args, Fields& fields, Plan& plan) {
  BitField::Overflow overflow = BitField::Overflow::wrap;
  ArgumentCursor in(args);
  while (in.has_more()) {
    if (in.take("overflow", 1)) {
      in.require(read_overflow(in.word(), overflow), "ERR Invalid OVERFLOW type specified");
      continue;
    }
    BitField field{.overflow = overflow};
    field.change = read_change(in);
    in.require(read_type(in.word(), field), kFieldType);
    const bool writes = field.change != BitField::Change::none;
    const std::uint64_t end = writes ? bits_of(context) : codec::kBitsMax;
    field.offset = in.value_of(parse_offset(in.word(), end, field.width), kOffset);
    field.value = writes ? in.integer() : 0;
    codec::append_field(fields.list, field);
    fields.writes = fields.writes || writes;
  }
  return in.ok() || plan.fail(in.error());
}

}  // namespace

bool encode_setbit(const EncodeContext& context, Arguments args, Plan& plan) {
  const auto offset = parse_offset(args[2], bits_of(context));
  if (!offset) {
    return plan.fail(kOffset);
  }
  if (args[3] != "0" && args[3] != "1") {
    return plan.fail("ERR bit is not an integer or out of range");
  }
  plan.add({.code = OpCode::set_bit,
            .keyspace = context.keyspace,
            .flags = args[3] == "1" ? codec::kBitOne : 0,
            .number = static_cast<std::int64_t>(*offset),
            .key = args[1]});
  return true;
}

bool encode_getbit(const EncodeContext& context, Arguments args, Plan& plan) {
  const auto offset = parse_offset(args[2], codec::kBitsMax);
  if (!offset) {
    return plan.fail(kOffset);
  }
  plan.add({.code = OpCode::get_bit,
            .keyspace = context.keyspace,
            .number = static_cast<std::int64_t>(*offset),
            .key = args[1]});
  return true;
}

bool encode_bitcount(const EncodeContext& context, Arguments args, Plan& plan) {
  Operation count{
      .code = OpCode::count_bits, .keyspace = context.keyspace, .number2 = -1, .key = args[1]};
  if (args.size() > 2) {
    if (args.size() > 5) {
      return refuse_if_present(context, args[1], text::kSyntax, 0, plan);
    }
    const auto start = codec::parse_resp_integer(args[2]);
    const auto end = codec::parse_resp_integer(args.size() > 3 ? args[3] : "-1");
    if (!start || !end) {
      return refuse_if_present(context, args[1], text::kNotInteger, 0, plan);
    }
    count.number = *start;
    count.number2 = *end;
    const bool is_inverted = *start < 0 && *end < 0 && *start > *end;  // the unit is then ignored
    if (args.size() == 5 && !read_unit(args[4], count.flags) && !is_inverted) {
      return refuse_if_present(context, args[1], text::kSyntax, 0, plan);
    }
  }
  plan.add(count);
  return true;
}

bool encode_bitpos(const EncodeContext& context, Arguments args, Plan& plan) {
  const auto bit = codec::parse_resp_integer(args[2]);
  if (!bit) {
    return plan.fail(text::kNotInteger);
  }
  if (*bit != 0 && *bit != 1) {
    return plan.fail("ERR The bit argument must be 1 or 0.");
  }
  const std::int64_t if_absent = *bit == 1 ? -1 : 0;
  const auto refuse = [&](std::string_view error) {
    return refuse_if_present(context, args[1], error, if_absent, plan);
  };
  Operation find{.code = OpCode::find_bit,
                 .keyspace = context.keyspace,
                 .flags = *bit == 1 ? codec::kBitOne : 0,
                 .number2 = -1,
                 .key = args[1]};
  if (args.size() > 6) {
    return refuse(text::kSyntax);
  }
  if (args.size() > 3) {
    const auto start = codec::parse_resp_integer(args[3]);
    if (!start) {
      return refuse(text::kNotInteger);
    }
    find.number = *start;
  }
  if (args.size() == 6 && !read_unit(args[5], find.flags)) {
    return refuse(text::kSyntax);
  }
  if (args.size() > 4) {
    const auto end = codec::parse_resp_integer(args[4]);
    if (!end) {
      return refuse(text::kNotInteger);
    }
    find.number2 = *end;
  } else {
    find.flags |= codec::kBitsOpenEnd;
  }
  plan.add(find);
  return true;
}

bool encode_bitop(const EncodeContext& context, Arguments args, Plan& plan) {
  struct Operator {
    std::string_view name;
    std::uint32_t flags;
  };
  static constexpr Operator kOperators[] = {{"AND", 0},
                                            {"OR", codec::kBitsOr},
                                            {"XOR", codec::kBitsXor},
                                            {"NOT", codec::kBitsNot},
                                            {"DIFF", codec::kBitsDiff},
                                            {"DIFF1", codec::kBitsDiff1},
                                            {"ANDOR", codec::kBitsAndOr},
                                            {"ONE", codec::kBitsOne}};
  const Operator* const chosen = std::ranges::find_if(kOperators, [args](const Operator& each) {
    return equals_ignoring_case(args[1], each.name);
  });
  if (chosen == std::end(kOperators)) {
    return plan.fail(text::kSyntax);
  }
  const std::uint32_t flags = chosen->flags;
  const std::string feature = "BITOP " + std::string(chosen->name);
  const bool needs_two = (flags & (codec::kBitsDiff | codec::kBitsDiff1 | codec::kBitsAndOr)) != 0;
  if ((needs_two || flags == codec::kBitsOne) && !allows_newer_command(context, feature, plan)) {
    return false;
  }
  if (needs_two && args.size() == 4) {
    return plan.fail("ERR " + feature + " must be called with at least two source keys.");
  }
  if (flags == codec::kBitsNot && args.size() != 4) {
    return plan.fail("ERR BITOP NOT must be called with a single source key.");
  }
  std::string sources;
  for (const base::ByteView key : args.subspan(3)) {
    codec::append_item(sources, key);
  }
  plan.add({.code = OpCode::combine_bits,
            .keyspace = context.keyspace,
            .flags = flags,
            .key = args[2],
            .value = sources});
  return true;
}

// BITFIELD, BITFIELD_RO
bool encode_bitfield(const EncodeContext& context, Arguments args, Plan& plan) {
  Fields fields;
  if (!read_fields(context, args.subspan(2), fields, plan)) {
    return false;
  }
  if (fields.writes && context.command == CommandId::bitfield_ro) {
    return plan.fail("ERR BITFIELD_RO only supports the GET subcommand");
  }
  plan.add({.code = fields.writes ? OpCode::write_fields : OpCode::read_fields,
            .keyspace = context.keyspace,
            .key = args[1],
            .value = fields.list});
  return true;
}

}  // namespace ostraka::gateway::resp
