// Commands on several sorted sets: ZUNION, ZINTER, ZDIFF, their STORE forms, ZINTERCARD, ZMPOP.
#include "codec/resp/resp_number.h"
#include "codec/types/collection.h"
#include "codec/types/score.h"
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

bool read_weights(Arguments args, Combine& combine, Plan& plan) {
  combine.weights.clear();
  for (const base::ByteView word : args) {
    const auto weight = parse_score(word);
    if (!weight) {
      return plan.fail("ERR weight value is not a float");
    }
    combine.weights.append(codec::encode_score(*weight));
  }
  return true;
}

bool read_combine_options(CommandId command, Arguments args, std::size_t keys, Combine& combine,
                          Plan& plan) {
  const bool counts = (combine.flags & codec::kCombineCount) != 0;
  const bool has_weights = !counts && (combine.flags & codec::kCombineDifference) == 0;
  std::size_t i = 0;
  while (i < args.size()) {
    const std::size_t left = args.size() - i;
    if (has_weights && left > keys && equals_ignoring_case(args[i], "weights")) {
      if (!read_weights(args.subspan(i + 1, keys), combine, plan)) {
        return false;
      }
      i += 1 + keys;
    } else if (has_weights && left > 1 && equals_ignoring_case(args[i], "aggregate")) {
      if (!read_aggregate(args[i + 1], combine)) {
        return plan.fail(text::kSyntax);
      }
      i += 2;
    } else if (!counts && !is_write(command) && equals_ignoring_case(args[i], "withscores")) {
      combine.flags |= codec::kCombineScores;
      i += 1;
    } else if (counts && left > 1 && equals_ignoring_case(args[i], "limit")) {
      const auto limit = codec::parse_resp_integer(args[i + 1]);
      if (!limit || *limit < 0) {
        return plan.fail("ERR LIMIT can't be negative");
      }
      combine.limit = *limit;
      i += 2;
    } else {
      return plan.fail(text::kSyntax);
    }
  }
  return true;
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
  const auto number = codec::parse_resp_integer(args[1]);
  if (!number || *number < 1) {
    return plan.fail("ERR numkeys should be greater than 0");
  }
  if (static_cast<std::uint64_t>(*number) >= args.size() - 2) {
    return plan.fail(text::kSyntax);
  }
  const auto keys = static_cast<std::size_t>(*number);
  const base::ByteView end = args[2 + keys];
  const bool from_end = equals_ignoring_case(end, "max");
  if (!from_end && !equals_ignoring_case(end, "min")) {
    return plan.fail(text::kSyntax);
  }
  const Arguments options = args.subspan(3 + keys);
  std::int64_t count = 1;
  if (!options.empty()) {
    if (options.size() == 1 || !equals_ignoring_case(options[0], "count")) {
      return plan.fail(text::kSyntax);
    }
    const auto given = codec::parse_resp_integer(options[1]);
    if (!given || *given < 1) {
      return plan.fail("ERR count should be greater than 0");
    }
    if (options.size() > 2) {
      return plan.fail(text::kSyntax);
    }
    count = *given;
  }
  const std::string others = list_of(args.subspan(3, keys - 1));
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
