// Commands on several sorted sets: ZUNION, ZINTER, ZDIFF, their STORE forms, ZINTERCARD, ZMPOP.
#include "codec/resp/resp_number.h"
#include "codec/types/collection.h"
#include "codec/types/score.h"
#include "gateway/resp/command/argument_cursor.h"
#include "gateway/resp/command/encoders.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/version_gates.h"
#include "gateway/resp/types/zset/score_text.h"

#include <cstdint>
#include <string>

namespace ostraka::gateway::resp {
namespace {

using codec::OpCode;

std::string list_of(Arguments args) {
  std::string list;
  for (const base::ByteView word : args) {
    codec::append_item(list, word);
  }
  return list;
}

struct Combine {
  std::uint32_t flags = 0;
  std::string weights = {};
  std::int64_t limit = 0;
};

std::uint32_t combination_of(CommandId command) {
  if (command == CommandId::zunion || command == CommandId::zunionstore) {
    return codec::kCombineUnion;
  }
  if (command == CommandId::zintercard) {
    return codec::kCombineCount;
  }
  const bool subtracts = command == CommandId::zdiff || command == CommandId::zdiffstore;
  return subtracts ? codec::kCombineDifference : 0;
}

bool read_aggregate(base::ByteView word, Combine& combine) {
  combine.flags &= ~(codec::kCombineMin | codec::kCombineMax | codec::kCombineWeightsOnly);
  if (equals_ignoring_case(word, "min")) {
    combine.flags |= codec::kCombineMin;
  } else if (equals_ignoring_case(word, "max")) {
    combine.flags |= codec::kCombineMax;
  } else if (equals_ignoring_case(word, "count")) {
    combine.flags |= codec::kCombineWeightsOnly;
  } else {
    return equals_ignoring_case(word, "sum");
  }
  return true;
}

bool read_combine_options(CommandId command, Arguments args, std::size_t keys, Combine& combine,
                          Plan& plan) {
  const bool counts = (combine.flags & codec::kCombineCount) != 0;
  const bool has_weights = !counts && (combine.flags & codec::kCombineDifference) == 0;
  ArgumentCursor in(args);
  while (in.has_more()) {
    if (has_weights && in.take("weights", keys)) {
      combine.weights.clear();
      for (const base::ByteView word : in.words(keys)) {
        const double weight = in.value_of(parse_score(word), "ERR weight value is not a float");
        combine.weights.append(codec::encode_score(weight));
      }
    } else if (has_weights && in.take("aggregate", 1)) {
      in.require(read_aggregate(in.word(), combine));
    } else if (!counts && !is_write(command) && in.take("withscores")) {
      combine.flags |= codec::kCombineScores;
    } else if (counts && in.take("limit", 1)) {
      combine.limit = in.integer_from(0, "ERR LIMIT can't be negative");
    } else {
      in.fail();
    }
  }
  return in.ok() || plan.fail(in.error());
}

}  // namespace

bool encode_zcombine(const EncodeContext& context, Arguments args, Plan& plan) {
  const bool stores = is_write(context.command);
  const std::size_t first = stores ? 3 : 2;
  const auto number = codec::parse_resp_integer(args[first - 1]);
  if (!number) {
    return plan.fail(text::kNotInteger);
  }
  if (*number < 1) {
    return plan.fail("ERR at least 1 input key is needed for '" +
                     std::string(spec_of(context.command).name) + "' command");
  }
  if (static_cast<std::uint64_t>(*number) > args.size() - first) {
    return plan.fail(text::kSyntax);
  }
  const auto keys = static_cast<std::size_t>(*number);
  Combine combine{.flags = combination_of(context.command)};
  if (!read_combine_options(context.command, args.subspan(first + keys), keys, combine, plan)) {
    return false;
  }
  if ((combine.flags & codec::kCombineWeightsOnly) != 0 &&
      !allows_newer_command(context, "AGGREGATE COUNT", plan)) {
    return false;
  }
  const std::string list =
      stores ? list_of(args.subspan(first, keys)) : list_of(args.subspan(first + 1, keys - 1));
  plan.add({.code = stores ? OpCode::sorted_combine_store : OpCode::sorted_combine,
            .keyspace = context.keyspace,
            .flags = combine.flags,
            .number = combine.limit,
            .key = stores ? args[1] : args[first],
            .key2 = combine.weights,
            .value = list});
  if ((combine.flags & codec::kCombineScores) != 0) {
    plan.render_as(Render::scored);
  }
  return true;
}

bool encode_zmpop(const EncodeContext& context, Arguments args, Plan& plan) {
  ArgumentCursor in(args.subspan(1));
  const std::int64_t key_count = in.integer_from(1, "ERR numkeys should be greater than 0");
  const Arguments keys = in.words(static_cast<std::size_t>(key_count));
  const bool from_end = in.take("max");
  in.require(from_end || in.take("min"));
  const std::int64_t count =
      in.take("count", 1) ? in.integer_from(1, "ERR count should be greater than 0") : 1;
  in.require(!in.has_more());
  if (!in.ok()) {
    return plan.fail(in.error());
  }
  const std::string others = list_of(keys.subspan(1));
  plan.add({.code = OpCode::sorted_take,
            .keyspace = context.keyspace,
            .flags = from_end ? codec::kSortedReverse : 0,
            .number = count,
            .key = args[2],
            .value = others});
  plan.render_as(Render::scored_of_key);
  return true;
}

}  // namespace ostraka::gateway::resp
