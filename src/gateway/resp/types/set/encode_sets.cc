// Encoders for set commands. The commands that sets share with hashes are in encode_collections.cc.
#include "codec/resp/resp_number.h"
#include "codec/types/collection.h"
#include "gateway/resp/command/argument_cursor.h"
#include "gateway/resp/command/encoders.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/name_limits.h"

#include <string>

namespace ostraka::gateway::resp {
namespace {

using codec::DataType;
using codec::flags_for;
using codec::OpCode;

std::string list_of(Arguments args) {
  std::string list;
  for (const base::ByteView word : args) {
    codec::append_item(list, word);
  }
  return list;
}

std::uint32_t combination_of(CommandId command) {
  if (command == CommandId::sunion || command == CommandId::sunionstore) {
    return codec::kCombineUnion;
  }
  const bool subtracts = command == CommandId::sdiff || command == CommandId::sdiffstore;
  return subtracts ? codec::kCombineDifference : 0;
}

}  // namespace

bool encode_sadd(const EncodeContext& context, Arguments args, Plan& plan) {
  return add_element_operation(context, args, 1, {.code = OpCode::element_put}, plan);
}

bool encode_spop(const EncodeContext& context, Arguments args, Plan& plan) {
  std::uint32_t flags = codec::kElementSingle;
  std::int64_t count = 0;
  if (args.size() > 3) {
    return plan.fail(text::kSyntax);
  }
  if (args.size() == 3) {
    const auto number = codec::parse_resp_integer(args[2]);
    if (!number || *number < 0) {
      return plan.fail("ERR value is out of range, must be positive");
    }
    count = *number;
    flags = 0;
    plan.render_as(Render::set);
  }
  plan.add({.code = OpCode::element_take,
            .keyspace = context.keyspace,
            .flags = flags_for(DataType::set, flags),
            .number = count,
            .number2 = static_cast<std::int64_t>(context.random),
            .key = args[1]});
  return true;
}

bool encode_smove(const EncodeContext& context, Arguments args, Plan& plan) {
  if (const auto too_long = member_error(context.server, args[3]); !too_long.empty()) {
    return plan.fail(too_long);
  }
  plan.add({.code = OpCode::set_move,
            .keyspace = context.keyspace,
            .key = args[1],
            .key2 = args[2],
            .value = args[3]});
  return true;
}

// SINTER, SUNION, SDIFF
bool encode_set_combine(const EncodeContext& context, Arguments args, Plan& plan) {
  const std::string others = list_of(args.subspan(2));
  plan.add({.code = OpCode::set_combine,
            .keyspace = context.keyspace,
            .flags = combination_of(context.command),
            .key = args[1],
            .value = others});
  plan.render_as(Render::set);
  return true;
}

// SINTERSTORE, SUNIONSTORE, SDIFFSTORE
bool encode_set_store(const EncodeContext& context, Arguments args, Plan& plan) {
  const std::string sources = list_of(args.subspan(2));
  plan.add({.code = OpCode::set_store,
            .keyspace = context.keyspace,
            .flags = combination_of(context.command),
            .key = args[1],
            .value = sources});
  return true;
}

bool encode_sintercard(const EncodeContext& context, Arguments args, Plan& plan) {
  const auto keys = codec::parse_resp_integer(args[1]);
  if (!keys || *keys < 1) {
    return plan.fail("ERR numkeys should be greater than 0");
  }
  if (static_cast<std::uint64_t>(*keys) > args.size() - 2) {
    return plan.fail("ERR Number of keys can't be greater than number of args");
  }
  const auto count = static_cast<std::size_t>(*keys);
  std::int64_t limit = 0;
  ArgumentCursor in(args.subspan(2 + count));
  while (in.has_more()) {
    in.require(in.take("limit", 1));
    limit = in.integer_from(0, "ERR LIMIT can't be negative");
  }
  if (!in.ok()) {
    return plan.fail(in.error());
  }
  const std::string others = list_of(args.subspan(3, count - 1));
  plan.add({.code = OpCode::set_combine,
            .keyspace = context.keyspace,
            .flags = codec::kCombineCount,
            .number = limit,
            .key = args[2],
            .value = others});
  return true;
}

}  // namespace ostraka::gateway::resp
