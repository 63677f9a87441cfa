// HSET and its variants, and HINCRBY. The commands that hashes share with sets, such as HGET and
// HDEL, are in encode_collections.cc.
#include "codec/resp/resp_number.h"
#include "codec/types/collection.h"
#include "gateway/resp/command/encoders.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/name_limits.h"

#include <cstdint>

namespace ostraka::gateway::resp {

bool encode_hset(const EncodeContext& context, Arguments args, Plan& plan) {
  if (args.size() % 2 != 0) {
    return plan.fail(wrong_arity(spec_of(context.command).name));
  }
  if (context.command == CommandId::hmset) {
    plan.render_as(Render::all_ok);
  }
  const std::uint32_t flags = context.command == CommandId::hsetnx ? codec::kElementAbsent : 0;
  return add_element_operation(context, args, 2,
                               {.code = codec::OpCode::element_put, .flags = flags}, plan);
}

bool encode_hincrby(const EncodeContext& context, Arguments args, Plan& plan) {
  const auto number = codec::parse_resp_integer(args[3]);
  if (!number) {
    return plan.fail(text::kNotInteger);
  }
  if (const auto too_long = member_error(context.server, args[2]); !too_long.empty()) {
    return plan.fail(too_long);
  }
  plan.add({.code = codec::OpCode::hash_increment,
            .keyspace = context.keyspace,
            .number = *number,
            .key = args[1],
            .key2 = args[2]});
  return true;
}

}  // namespace ostraka::gateway::resp
