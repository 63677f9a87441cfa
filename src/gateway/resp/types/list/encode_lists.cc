// Encoders for list commands. Errors of the key and of numeric arguments have the same precedence
// as in Redis.
#include "codec/resp/resp_number.h"
#include "codec/types/collection.h"
#include "gateway/resp/command/argument_cursor.h"
#include "gateway/resp/command/encoders.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/server/server_context.h"
#include "model/cluster_version.h"

#include <limits>
#include <optional>
#include <string>

namespace ostraka::gateway::resp {
namespace {

using codec::DataType;
using codec::OpCode;
using codec::Operation;

constexpr std::int64_t kMax = std::numeric_limits<std::int64_t>::max();

// An older release would ignore the flag, and refuse what other replicas execute.
std::uint32_t long_list_flag(const EncodeContext& context) {
  return context.server.info.cluster_version() >= model::kClusterVersionLongLists ? codec::kListLong
                                                                                  : 0;
}

// The flag for a LEFT or RIGHT argument.
std::optional<std::uint32_t> side_in(base::ByteView word, std::uint32_t left) {
  if (equals_ignoring_case(word, "left")) {
    return left;
  }
  return equals_ignoring_case(word, "right") ? std::optional(0U) : std::nullopt;
}

bool read_span(Arguments args, Operation& operation, Plan& plan) {
  const auto start = codec::parse_resp_integer(args[2]);
  const auto stop = codec::parse_resp_integer(args[3]);
  if (!start || !stop) {
    return plan.fail(text::kNotInteger);
  }
  operation.number = *start;
  operation.number2 = *stop;
  return true;
}

}  // namespace

// LPUSH, LPUSHX, RPUSH, RPUSHX
bool encode_list_push(const EncodeContext& context, Arguments args, Plan& plan) {
  const CommandId command = context.command;
  const bool left = command == CommandId::lpush || command == CommandId::lpushx;
  const bool if_present = command == CommandId::lpushx || command == CommandId::rpushx;
  std::string items;
  for (const base::ByteView word : args.subspan(2)) {
    codec::append_item(items, word);
  }
  plan.add({.code = OpCode::list_push,
            .keyspace = context.keyspace,
            .flags = (left ? codec::kListLeft : 0) | (if_present ? codec::kListIfPresent : 0),
            .key = args[1],
            .value = items});
  return true;
}

// LPOP, RPOP
bool encode_list_pop(const EncodeContext& context, Arguments args, Plan& plan) {
  if (args.size() > 3) {
    return plan.fail(wrong_arity(spec_of(context.command).name));
  }
  Operation pop{.code = OpCode::list_pop,
                .keyspace = context.keyspace,
                .flags = context.command == CommandId::lpop ? codec::kListLeft : 0,
                .key = args[1]};
  if (args.size() == 2) {
    pop.flags |= codec::kElementSingle;
  } else {
    constexpr std::string_view kRefusal = "ERR value is out of range, must be positive";
    ArgumentCursor in(args.subspan(2));
    pop.number = in.integer_from(0, kRefusal);
    if (!in.ok()) {
      return plan.fail(in.error());
    }
    plan.render_as(Render::popped);
  }
  plan.add(pop);
  return true;
}

bool encode_llen(const EncodeContext& context, Arguments args, Plan& plan) {
  plan.add({.code = OpCode::element_count,
            .keyspace = context.keyspace,
            .flags = codec::flags_for(DataType::list),
            .key = args[1]});
  return true;
}

bool encode_lrange(const EncodeContext& context, Arguments args, Plan& plan) {
  Operation range{.code = OpCode::list_range,
                  .keyspace = context.keyspace,
                  .flags = long_list_flag(context),
                  .key = args[1]};
  if (!read_span(args, range, plan)) {
    return false;
  }
  plan.add(range);
  return true;
}

bool encode_ltrim(const EncodeContext& context, Arguments args, Plan& plan) {
  Operation trim{.code = OpCode::list_trim,
                 .keyspace = context.keyspace,
                 .flags = long_list_flag(context),
                 .key = args[1]};
  if (!read_span(args, trim, plan)) {
    return false;
  }
  plan.add(trim);
  return true;
}

bool encode_lindex(const EncodeContext& context, Arguments args, Plan& plan) {
  const auto index = codec::parse_resp_integer(args[2]);
  plan.add({.code = OpCode::list_index,
            .keyspace = context.keyspace,
            .flags = long_list_flag(context),
            .number = index.value_or(0),
            .key = args[1]});
  plan.render_as(index ? Render::value : Render::not_integer_if_present);
  return true;
}

bool encode_lset(const EncodeContext& context, Arguments args, Plan& plan) {
  const auto index = codec::parse_resp_integer(args[2]);
  if (!index) {
    plan.render_as(Render::list_set_refused);
    return encode_llen(context, args, plan);
  }
  plan.add({.code = OpCode::list_set,
            .keyspace = context.keyspace,
            .flags = long_list_flag(context),
            .number = *index,
            .key = args[1],
            .value = args[3]});
  plan.render_as(Render::list_set);
  return true;
}

// LMOVE, RPOPLPUSH
bool encode_lmove(const EncodeContext& context, Arguments args, Plan& plan) {
  std::uint32_t flags = codec::kListToLeft;
  if (context.command == CommandId::lmove) {
    const auto from = side_in(args[3], codec::kListLeft);
    const auto to = side_in(args[4], codec::kListToLeft);
    if (!from || !to) {
      return plan.fail(text::kSyntax);
    }
    flags = *from | *to;
  }
  plan.add({.code = OpCode::list_move,
            .keyspace = context.keyspace,
            .flags = flags,
            .key = args[1],
            .key2 = args[2]});
  return true;
}

bool encode_lrem(const EncodeContext& context, Arguments args, Plan& plan) {
  const auto count = codec::parse_resp_integer(args[2]);
  if (!count) {
    return plan.fail(text::kNotInteger);
  }
  plan.add({.code = OpCode::list_remove,
            .keyspace = context.keyspace,
            .flags = long_list_flag(context),
            .number = *count,
            .key = args[1],
            .value = args[3]});
  return true;
}

bool encode_linsert(const EncodeContext& context, Arguments args, Plan& plan) {
  const bool in_front = equals_ignoring_case(args[2], "before");
  if (!in_front && !equals_ignoring_case(args[2], "after")) {
    return plan.fail(text::kSyntax);
  }
  plan.add({.code = OpCode::list_insert,
            .keyspace = context.keyspace,
            .flags = (in_front ? codec::kListLeft : 0) | long_list_flag(context),
            .key = args[1],
            .key2 = args[3],
            .value = args[4]});
  return true;
}

bool encode_lpos(const EncodeContext& context, Arguments args, Plan& plan) {
  Operation find{.code = OpCode::list_find,
                 .keyspace = context.keyspace,
                 .flags = codec::kElementSingle,
                 .number = 1,
                 .key = args[1],
                 .value = args[2]};
  std::int64_t comparisons_max = 0;
  ArgumentCursor in(args.subspan(3));
  while (in.has_more()) {
    if (in.take("rank", 1)) {
      find.number = in.integer_from(-kMax, text::kNotInteger);
      in.require(
          find.number != 0,
          "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or "
          "use negative to start from the end of the list");
    } else if (in.take("count", 1)) {
      find.number2 = in.integer_from(0, "ERR COUNT can't be negative");
      find.flags = 0;
    } else if (in.take("maxlen", 1)) {
      comparisons_max = in.integer_from(0, "ERR MAXLEN can't be negative");
    } else {
      in.fail();
    }
  }
  if (!in.ok()) {
    return plan.fail(in.error());
  }
  const std::string looks = comparisons_max == 0 ? std::string() : std::to_string(comparisons_max);
  find.flags |= long_list_flag(context);
  find.key2 = looks;
  plan.add(find);
  return true;
}

bool encode_lmpop(const EncodeContext& context, Arguments args, Plan& plan) {
  ArgumentCursor in(args.subspan(1));
  const std::int64_t key_count = in.integer_from(1, "ERR numkeys should be greater than 0");
  const Arguments keys = in.words(static_cast<std::size_t>(key_count));
  const std::uint32_t side = in.value_of(side_in(in.word(), codec::kListLeft));
  const std::int64_t count =
      in.take("count", 1) ? in.integer_from(1, "ERR count should be greater than 0") : 1;
  in.require(!in.has_more());
  if (!in.ok()) {
    return plan.fail(in.error());
  }
  std::string others;
  for (const base::ByteView key : keys.subspan(1)) {
    codec::append_item(others, key);
  }
  plan.add({.code = OpCode::list_pop_any,
            .keyspace = context.keyspace,
            .flags = side,
            .number = count,
            .key = args[2],
            .value = others});
  plan.render_as(Render::popped);
  return true;
}

}  // namespace ostraka::gateway::resp
