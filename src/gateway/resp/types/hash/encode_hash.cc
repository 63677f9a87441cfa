// HSET and its variants, and HINCRBY. The commands that hashes share with sets, such as HGET and
// HDEL, are in encode_collections.cc.
#include "codec/types/collection.h"
#include "codec/resp/resp_number.h"
#include "gateway/resp/command/encoders.h"
#include "gateway/resp/command/errors.h"

#include <cstdint>

namespace ostraka::gateway::resp {

bool encode_hset(const EncodeContext& context, Arguments words, Plan& plan) {
  if (words.size() % 2 != 0) {
    return plan.fail(wrong_arity(spec_of(context.command).name));
  }
  if (context.command == CommandId::hmset) {
    plan.render_as(Render::all_ok);
  }
  const std::uint32_t flags = context.command == CommandId::hsetnx ? codec::kElementAbsent : 0;
  return add_element_operation(context, words, 2,
                               {.code = codec::OpCode::element_put, .flags = flags}, plan);
}

bool encode_hincrby(const EncodeContext& context, Arguments words, Plan& plan) {
  const auto number = codec::parse_resp_integer(words[3]);
  if (!number) {
    return plan.fail(text::kNotInteger);
  }
  if (words[2].size() > kElementNameMax) {
    return plan.fail(text::kNameTooLong);
  }
  plan.add({.code = codec::OpCode::hash_increment,
            .keyspace = context.keyspace,
            .number = *number,
            .key = words[1],
            .key2 = words[2]});
  return true;
}

}  // namespace ostraka::gateway::resp
