// Encoders for commands on one sorted set. Commands shared with other collections are in
// encode_collections.cc.
#include "codec/resp/resp_number.h"
#include "codec/types/collection.h"
#include "codec/types/score.h"
#include "gateway/resp/command/argument_cursor.h"
#include "gateway/resp/command/encoders.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/name_limits.h"
#include "gateway/resp/types/zset/score_text.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>

namespace ostraka::gateway::resp {
namespace {

using codec::OpCode;
using codec::Operation;

constexpr std::uint32_t kWithScores = codec::kElementNames | codec::kElementValues;
constexpr std::uint32_t kHasBounds = codec::kSortedByScore | codec::kSortedByName;

// Returns 0 if the argument is not an option.
std::uint32_t score_option(base::ByteView word) {
  struct Row {
    std::string_view name;
    std::uint32_t flag;
  };
  constexpr Row kRows[] = {{"nx", codec::kScoreIfAbsent},  {"xx", codec::kScoreIfPresent},
                           {"gt", codec::kScoreIfGreater}, {"lt", codec::kScoreIfLess},
                           {"ch", codec::kScoreChanged},   {"incr", codec::kScoreIncrement}};
  for (const Row& row : kRows) {
    if (equals_ignoring_case(word, row.name)) {
      return row.flag;
    }
  }
  return 0;
}

std::string_view refusal_of_options(std::uint32_t flags, std::size_t members) {
  const auto has = [flags](std::uint32_t flag) { return (flags & flag) != 0; };
  if (has(codec::kScoreIfAbsent) && has(codec::kScoreIfPresent)) {
    return "ERR XX and NX options at the same time are not compatible";
  }
  const int others = (has(codec::kScoreIfAbsent) ? 1 : 0) + (has(codec::kScoreIfGreater) ? 1 : 0) +
                     (has(codec::kScoreIfLess) ? 1 : 0);
  if (others > 1) {
    return "ERR GT, LT, and/or NX options at the same time are not compatible";
  }
  if (has(codec::kScoreIncrement) && members > 1) {
    return "ERR INCR option supports a single increment-element pair";
  }
  return {};
}

// The bounds of a range by score, as a list.
std::optional<std::string> score_bounds(base::ByteView min, base::ByteView max) {
  const auto lower = parse_score_bound(min);
  const auto upper = parse_score_bound(max);
  if (!lower || !upper) {
    return std::nullopt;
  }
  std::string bounds;
  codec::append_item(bounds, codec::score_bound(lower->score, lower->exclusive));
  codec::append_item(bounds, codec::score_bound(upper->score, !upper->exclusive));
  return bounds;
}

// "-", "+", or a name with the prefix "[" or "(".
bool is_name_bound(base::ByteView word) {
  if (word.starts_with('[') || word.starts_with('(')) {
    return true;
  }
  return (word.starts_with('-') || word.starts_with('+')) && (word.size() == 1 || word[1] == '\0');
}

std::optional<std::string> name_bounds(base::ByteView min, base::ByteView max) {
  if (!is_name_bound(min) || !is_name_bound(max)) {
    return std::nullopt;
  }
  const auto name_in = [](base::ByteView word, char behind) {
    std::string name(word.substr(1));
    if (word.front() == behind) {
      name.push_back('\0');
    }
    return name;
  };
  std::string bounds;
  if (min.front() == '+' || max.front() == '-') {  // the range is empty
    codec::append_item(bounds, {});
    codec::append_item(bounds, {});
    return bounds;
  }
  codec::append_item(bounds, min.front() == '-' ? std::string() : name_in(min, '('));
  if (max.front() != '+') {
    codec::append_item(bounds, name_in(max, '['));
  }
  return bounds;
}

// Sets the bounds of a range. `bounds` must live as long as the operation.
bool set_range(base::ByteView first, base::ByteView last, Operation& range, std::string& bounds,
               Plan& plan) {
  if ((range.flags & kHasBounds) == 0) {
    const auto start = codec::parse_resp_integer(first);
    const auto stop = codec::parse_resp_integer(last);
    if (!start || !stop) {
      return plan.fail(text::kNotInteger);
    }
    range.number = *start;
    range.number2 = *stop;
    return true;
  }
  const bool by_score = (range.flags & codec::kSortedByScore) != 0;
  const bool reverse = (range.flags & codec::kSortedReverse) != 0;
  const base::ByteView min = reverse ? last : first;
  const base::ByteView max = reverse ? first : last;
  if (min.size() > kMemberBytesMax || max.size() > kMemberBytesMax) {
    return plan.fail(text::kMemberTooLong);
  }
  const auto found = by_score ? score_bounds(min, max) : name_bounds(min, max);
  if (!found) {
    return plan.fail(by_score ? "ERR min or max is not a float"
                              : "ERR min or max not valid string range item");
  }
  bounds = *found;
  range.value = bounds;
  return true;
}

// The range flags that a command's name implies.
std::uint32_t range_of(CommandId command) {
  struct Row {
    CommandId command;
    std::uint32_t flags;
  };
  constexpr Row kRows[] = {
      {CommandId::zrangebyscore, codec::kSortedByScore},
      {CommandId::zcount, codec::kSortedByScore},
      {CommandId::zremrangebyscore, codec::kSortedByScore},
      {CommandId::zrevrangebyscore, codec::kSortedByScore | codec::kSortedReverse},
      {CommandId::zrangebylex, codec::kSortedByName},
      {CommandId::zlexcount, codec::kSortedByName},
      {CommandId::zremrangebylex, codec::kSortedByName},
      {CommandId::zrevrangebylex, codec::kSortedByName | codec::kSortedReverse},
      {CommandId::zrevrange, codec::kSortedReverse},
  };
  const auto* const row = std::ranges::find(kRows, command, &Row::command);
  return row == std::end(kRows) ? 0 : row->flags;
}

struct RangeOptions {
  std::uint32_t flags = 0;
  std::optional<std::int64_t> offset = {};
  std::int64_t count = -1;
};

// ZRANGE and ZRANGESTORE take the kind of range as an option; the others imply it by their names.
bool read_range_options(CommandId command, Arguments args, RangeOptions& options, Plan& plan) {
  const bool stores = command == CommandId::zrangestore;
  const bool chooses = stores || command == CommandId::zrange;
  ArgumentCursor in(args);
  while (in.has_more()) {
    if (!stores && in.take("withscores")) {
      options.flags |= codec::kElementValues;
    } else if (in.take("limit", 2)) {
      options.offset = in.integer();
      options.count = in.integer();
    } else if (chooses && (options.flags & codec::kSortedReverse) == 0 && in.take("rev")) {
      options.flags |= codec::kSortedReverse;
    } else if (chooses && (options.flags & kHasBounds) == 0 && in.take("bylex")) {
      options.flags |= codec::kSortedByName;
    } else if (chooses && (options.flags & kHasBounds) == 0 && in.take("byscore")) {
      options.flags |= codec::kSortedByScore;
    } else {
      in.fail();
    }
  }
  if (!in.ok()) {
    return plan.fail(in.error());
  }
  if (options.count != -1 && (options.flags & kHasBounds) == 0) {
    return plan.fail(
        "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
  }
  if ((options.flags & codec::kElementValues) != 0 && (options.flags & codec::kSortedByName) != 0) {
    return plan.fail("ERR syntax error, WITHSCORES not supported in combination with BYLEX");
  }
  return true;
}

}  // namespace

bool encode_zadd(const EncodeContext& context, Arguments args, Plan& plan) {
  std::uint32_t flags = context.command == CommandId::zincrby ? codec::kScoreIncrement : 0;
  std::size_t first = 2;
  for (; first < args.size(); ++first) {
    const std::uint32_t option = score_option(args[first]);
    if (option == 0) {
      break;
    }
    flags |= option;
  }
  const std::size_t items = args.size() - first;
  if (items == 0 || items % 2 != 0) {
    return plan.fail(text::kSyntax);
  }
  if (const std::string_view refusal = refusal_of_options(flags, items / 2); !refusal.empty()) {
    return plan.fail(refusal);
  }
  std::string members;
  for (std::size_t i = first; i < args.size(); i += 2) {
    const auto score = parse_score(args[i]);
    if (!score) {
      return plan.fail(text::kNotFloat);
    }
    if (const auto too_long = member_error(context.server, args[i + 1]); !too_long.empty()) {
      return plan.fail(too_long);
    }
    codec::append_item(members, codec::encode_score(*score));
    codec::append_item(members, args[i + 1]);
  }
  plan.add({.code = OpCode::sorted_put,
            .keyspace = context.keyspace,
            .flags = flags,
            .key = args[1],
            .value = members});
  if ((flags & codec::kScoreIncrement) != 0) {
    plan.render_as(Render::score);
  }
  return true;
}

// ZRANGE, ZRANGEBYSCORE, ZRANGEBYLEX, their reverse forms, and ZRANGESTORE
bool encode_zrange(const EncodeContext& context, Arguments args, Plan& plan) {
  const bool stores = context.command == CommandId::zrangestore;
  const std::size_t key = stores ? 2 : 1;
  RangeOptions options{.flags = codec::kElementNames | range_of(context.command)};
  if (!read_range_options(context.command, args.subspan(key + 3), options, plan)) {
    return false;
  }
  Operation range{.code = stores ? OpCode::sorted_range_store : OpCode::sorted_range,
                  .keyspace = context.keyspace,
                  .flags = options.flags,
                  .number = options.offset.value_or(0),
                  .number2 = options.count,
                  .key = args[key]};
  std::string bounds;
  if (!set_range(args[key + 1], args[key + 2], range, bounds, plan)) {
    return false;
  }
  if (stores) {
    range.key2 = args[1];
  } else if ((options.flags & codec::kElementValues) != 0) {
    plan.render_as(Render::scored);
  }
  plan.add(range);
  return true;
}

// ZCOUNT, ZLEXCOUNT, ZREMRANGEBYRANK, ZREMRANGEBYSCORE, ZREMRANGEBYLEX
bool encode_zcount(const EncodeContext& context, Arguments args, Plan& plan) {
  const bool removes = is_write(context.command);
  Operation range{.code = removes ? OpCode::sorted_remove : OpCode::sorted_range,
                  .keyspace = context.keyspace,
                  .flags = range_of(context.command),
                  .number2 = -1,
                  .key = args[1]};
  std::string bounds;
  if (!set_range(args[2], args[3], range, bounds, plan)) {
    return false;
  }
  plan.add(range);
  return true;
}

bool encode_zrank(const EncodeContext& context, Arguments args, Plan& plan) {
  if (args.size() > 4) {
    return plan.fail(wrong_arity(spec_of(context.command).name));
  }
  const bool with_score = args.size() == 4;
  if (with_score && !equals_ignoring_case(args[3], "withscore")) {
    return plan.fail(text::kSyntax);
  }
  plan.add({.code = OpCode::sorted_rank,
            .keyspace = context.keyspace,
            .flags = context.command == CommandId::zrevrank ? codec::kSortedReverse : 0,
            .key = args[1],
            .key2 = args[2]});
  if (with_score) {
    std::string member;
    codec::append_item(member, args[2]);
    plan.add({.code = OpCode::element_get,
              .keyspace = context.keyspace,
              .flags = codec::flags_for(codec::DataType::sorted_set, codec::kElementSingle),
              .key = args[1],
              .value = member});
    plan.render_as(Render::ranked);
  }
  return true;
}

// ZPOPMIN, ZPOPMAX
bool encode_zpop(const EncodeContext& context, Arguments args, Plan& plan) {
  if (args.size() > 3) {
    return plan.fail(text::kSyntax);
  }
  std::int64_t count = 1;
  if (args.size() == 3) {
    const auto number = codec::parse_resp_integer(args[2]);
    if (!number || *number < 0) {
      return plan.fail("ERR value is out of range, must be positive");
    }
    count = *number;
  }
  const bool from_end = context.command == CommandId::zpopmax;
  plan.add({.code = OpCode::sorted_remove,
            .keyspace = context.keyspace,
            .flags = kWithScores | (from_end ? codec::kSortedReverse : 0),
            .number = count == 0 ? 1 : 0,  // the range from 1 to 0 is empty
            .number2 = count == 0 ? 0 : count - 1,
            .key = args[1]});
  plan.render_as(args.size() == 3 ? Render::scored : Render::scored_one);
  return true;
}

}  // namespace ostraka::gateway::resp
