// Commands that hashes, sets and sorted sets share: get, remove, count, list, sample and scan.
#include "codec/resp/resp_number.h"
#include "codec/types/collection.h"
#include "codec/types/element_cursor.h"
#include "gateway/resp/command/argument_cursor.h"
#include "gateway/resp/command/encoders.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/name_limits.h"
#include "gateway/resp/command/version_gates.h"

#include <limits>
#include <string>

namespace ostraka::gateway::resp {
namespace {

using codec::DataType;
using codec::flags_for;
using codec::OpCode;
using codec::Operation;

DataType type_of(CommandId command) {
  const std::string_view group = spec_of(command).group;
  if (group == "sorted-set") {
    return DataType::sorted_set;
  }
  return group == "hash" ? DataType::hash : DataType::set;
}

// Parses a count as Redis does: a C long other than LONG_MIN.
bool read_count(base::ByteView word, std::int64_t& count, Plan& plan) {
  const auto number = codec::parse_resp_integer(word);
  if (!number) {
    return plan.fail(text::kNotInteger);
  }
  constexpr std::int64_t kMax = std::numeric_limits<std::int64_t>::max();
  if (*number < -kMax) {
    return plan.fail("ERR value is out of range, value must between " + std::to_string(-kMax) +
                     " and " + std::to_string(kMax));
  }
  count = *number;
  return true;
}

}  // namespace

bool add_element_operation(const EncodeContext& context, Arguments args, std::size_t step,
                           Operation operation, Plan& plan) {
  constexpr std::size_t kFirst = 2;
  std::string list;
  for (std::size_t i = kFirst; i < args.size(); ++i) {
    if (const auto too_long =
            (i - kFirst) % step == 0 ? member_error(context.server, args[i]) : std::string_view();
        !too_long.empty()) {
      return plan.fail(too_long);
    }
    codec::append_item(list, args[i]);
  }
  operation.keyspace = context.keyspace;
  operation.flags |= flags_for(type_of(context.command));
  operation.key = args[1];
  operation.value = list;
  plan.add(operation);
  return true;
}

bool encode_element_remove(const EncodeContext& context, Arguments args, Plan& plan) {
  return add_element_operation(context, args, 1, {.code = OpCode::element_remove}, plan);
}

bool encode_element_get(const EncodeContext& context, Arguments args, Plan& plan) {
  const CommandId command = context.command;
  const bool has_scores = type_of(command) == DataType::sorted_set;
  const bool lists = command == CommandId::hmget || command == CommandId::smismember ||
                     command == CommandId::zmscore;
  std::uint32_t flags = lists ? 0 : codec::kElementSingle;
  if (command == CommandId::hstrlen) {
    flags |= codec::kElementLength;
  } else if (has_scores) {
    plan.render_as(lists ? Render::scores : Render::score);
  } else if (command != CommandId::hget && command != CommandId::hmget) {
    flags |= codec::kElementPresence;
  }
  return add_element_operation(context, args, 1, {.code = OpCode::element_get, .flags = flags},
                               plan);
}

bool encode_element_count(const EncodeContext& context, Arguments args, Plan& plan) {
  plan.add({.code = OpCode::element_count,
            .keyspace = context.keyspace,
            .flags = flags_for(type_of(context.command)),
            .key = args[1]});
  return true;
}

bool encode_element_all(const EncodeContext& context, Arguments args, Plan& plan) {
  std::uint32_t flags = codec::kElementNames;
  if (context.command == CommandId::hgetall) {
    flags |= codec::kElementValues;
    plan.render_as(Render::map);
  } else if (context.command == CommandId::hvals) {
    flags = codec::kElementValues;
  } else if (context.command == CommandId::smembers) {
    plan.render_as(Render::set);
  }
  plan.add({.code = OpCode::element_all,
            .keyspace = context.keyspace,
            .flags = flags_for(type_of(context.command), flags),
            .key = args[1]});
  return true;
}

// HRANDFIELD, SRANDMEMBER, ZRANDMEMBER
bool encode_element_random(const EncodeContext& context, Arguments args, Plan& plan) {
  std::int64_t count = 0;
  std::uint32_t flags = codec::kElementNames;
  if (context.command == CommandId::srandmember && args.size() > 3) {
    return plan.fail(text::kSyntax);
  }
  if (args.size() == 2) {
    flags |= codec::kElementSingle;
  } else if (!read_count(args[2], count, plan)) {
    return false;
  }
  if (args.size() > 3) {
    const bool has_scores = context.command == CommandId::zrandmember;
    if (args.size() > 4 ||
        !equals_ignoring_case(args[3], has_scores ? "withscores" : "withvalues")) {
      return plan.fail(text::kSyntax);
    }
    constexpr std::int64_t kHalf = std::numeric_limits<std::int64_t>::max() / 2;
    if (count < -kHalf || count > kHalf) {
      return plan.fail("ERR value is out of range");
    }
    flags |= codec::kElementValues;
    plan.render_as(has_scores ? Render::scored : Render::pairs);
  }
  plan.add({.code = OpCode::element_random,
            .keyspace = context.keyspace,
            .flags = flags_for(type_of(context.command), flags),
            .number = count,
            .number2 = static_cast<std::int64_t>(context.random),
            .key = args[1]});
  return true;
}

// HSCAN, SSCAN, ZSCAN. Redis checks the options only if the key exists.
bool encode_element_scan(const EncodeContext& context, Arguments args, Plan& plan) {
  const auto cursor = codec::parse_resp_unsigned(args[2]);
  if (!cursor) {
    return plan.fail("ERR invalid cursor");
  }
  const DataType type = type_of(context.command);
  Operation scan{.code = OpCode::element_scan,
                 .keyspace = context.keyspace,
                 .flags = flags_for(
                     type_of(context.command),
                     codec::kElementNames | (type != DataType::set ? codec::kElementValues : 0)),
                 .number = static_cast<std::int64_t>(*cursor),
                 .number2 = 10,
                 .key = args[1]};
  if (has_short_cursors(context.server)) {
    scan.flags |= codec::kElementShortCursor;
    scan.number = static_cast<std::int64_t>(codec::hash_of_cursor(*cursor));
  }
  ArgumentCursor in(args.subspan(3));
  while (in.has_more()) {
    if (type != DataType::set && in.take(type == DataType::hash ? "novalues" : "noscores")) {
      scan.flags &= ~codec::kElementValues;
    } else if (in.take("match", 1)) {
      scan.key2 = in.word();
      scan.flags |= codec::kElementMatching;
    } else if (in.take("count", 1)) {
      scan.number2 = in.integer();
      in.require(scan.number2 >= 1);
    } else {
      in.fail();
    }
  }
  if (!in.ok()) {
    plan.add({.code = OpCode::element_count,
              .keyspace = context.keyspace,
              .flags = flags_for(type_of(context.command)),
              .key = args[1]});
    plan.render_as(in.error() == text::kSyntax ? Render::scan_syntax_error
                                               : Render::scan_not_integer);
    return true;
  }
  plan.add(scan);
  const bool has_scores = type == DataType::sorted_set && (scan.flags & codec::kElementValues) != 0;
  plan.render_as(has_scores ? Render::scored_page : Render::element_page);
  return true;
}

}  // namespace ostraka::gateway::resp
