// Encoders for stream consumer groups. Errors for a missing group and for invalid arguments have
// the same precedence as in Redis.
#include "codec/resp/resp_number.h"
#include "codec/types/collection.h"
#include "codec/types/stream.h"
#include "gateway/resp/command/encoders.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/types/stream/stream_arguments.h"

#include <limits>
#include <optional>
#include <string>

namespace ostraka::gateway::resp {
namespace {

using codec::OpCode;
using codec::Operation;
using codec::StreamId;

struct Group {
  base::ByteView key;
  base::ByteView name;
};

// Fails the command with `error`, unless a missing stream or group must be reported first.
bool refuse(const EncodeContext& context, const Group& group, std::uint32_t flags,
            std::string_view error, Plan& plan) {
  plan.add({.code = OpCode::stream_refuse,
            .keyspace = context.keyspace,
            .flags = flags,
            .key = group.key,
            .key2 = group.name,
            .value = error});
  return true;
}

// MKSTREAM and ENTRIESREAD.
bool read_group_options(const EncodeContext& context, Arguments args, Operation& operation,
                        Plan& plan) {
  const bool creates = context.command == CommandId::xgroup_create;
  for (std::size_t i = 5; i < args.size(); ++i) {
    if (creates && equals_ignoring_case(args[i], "mkstream")) {
      operation.flags = codec::kStreamMake;
    } else if (i + 1 < args.size() && equals_ignoring_case(args[i], "entriesread")) {
      const auto read = codec::parse_resp_integer(args[++i]);
      if (!read || *read < -1) {
        return plan.fail(read ? "ERR value for ENTRIESREAD must be positive or -1"
                              : text::kNotInteger);
      }
      operation.number = *read;
    } else {
      return plan.fail(wrong_subcommand(args));
    }
  }
  return true;
}

// CREATE, SETID
bool encode_group_id(const EncodeContext& context, Arguments args, Plan& plan) {
  const bool creates = context.command == CommandId::xgroup_create;
  Operation operation{.code = creates ? OpCode::stream_group_create : OpCode::stream_group_set,
                      .keyspace = context.keyspace,
                      .number = -1,
                      .key = args[2],
                      .key2 = args[3]};
  if (!read_group_options(context, args, operation, plan)) {
    return false;
  }
  std::string id;
  if (args[4] != "$") {
    std::optional<StreamId> given = parse_stream_id(args[4]);
    if (!creates && (args[4] == "-" || args[4] == "+")) {
      given = args[4] == "-" ? StreamId() : codec::kStreamIdMax;
    }
    if (!given) {
      const std::uint32_t needed = !creates               ? codec::kStreamGroupNeeded
                                   : operation.flags == 0 ? codec::kStreamNeeded
                                                          : 0;
      return refuse(context, {.key = args[2], .name = args[3]}, needed, kBadStreamId, plan);
    }
    id = codec::encode_stream_id(*given);
  }
  operation.value = id;
  plan.add(operation);
  return true;
}

}  // namespace

bool encode_xgroup(const EncodeContext& context, Arguments args, Plan& plan) {
  const CommandId id = context.command;
  const bool names_consumer =
      id == CommandId::xgroup_createconsumer || id == CommandId::xgroup_delconsumer;
  if (args[3].size() > kGroupNameMax || (names_consumer && args[4].size() > kGroupNameMax)) {
    return plan.fail(text::kNameTooLong);
  }
  plan.render_as(Render::stream_group);
  if (id == CommandId::xgroup_create || id == CommandId::xgroup_setid) {
    return encode_group_id(context, args, plan);
  }
  OpCode code = OpCode::stream_group_remove;
  if (names_consumer) {
    code = id == CommandId::xgroup_createconsumer ? OpCode::stream_consumer_create
                                                  : OpCode::stream_consumer_remove;
  }
  plan.add({.code = code,
            .keyspace = context.keyspace,
            .key = args[2],
            .key2 = args[3],
            .value = names_consumer ? args[4] : base::ByteView()});
  return true;
}

bool encode_xack(const EncodeContext& context, Arguments args, Plan& plan) {
  plan.render_as(Render::stream);
  std::string ids;
  for (const base::ByteView word : args.subspan(3)) {
    const std::optional<StreamId> id = parse_stream_id(word);
    if (!id) {
      return refuse(context, {.key = args[1], .name = args[2]},
                    codec::kStreamGroupNeeded | codec::kStreamOrZero, kBadStreamId, plan);
    }
    codec::append_stream_id(ids, *id);
  }
  plan.add({.code = OpCode::stream_acknowledge,
            .keyspace = context.keyspace,
            .key = args[1],
            .key2 = args[2],
            .value = ids});
  return true;
}

bool encode_xpending(const EncodeContext& context, Arguments args, Plan& plan) {
  Operation pending{.code = OpCode::stream_pending,
                    .keyspace = context.keyspace,
                    .key = args[1],
                    .key2 = args[2]};
  plan.render_as(Render::stream);
  if (args.size() == 3) {
    plan.add(pending);
    return true;
  }
  if (args.size() < 6 || args.size() > 9) {
    return plan.fail(text::kSyntax);
  }
  std::size_t at = 3;
  if (equals_ignoring_case(args[3], "idle")) {
    const auto idle = codec::parse_resp_integer(args[4]);
    if (!idle || args.size() < 8) {
      return plan.fail(idle ? text::kSyntax : text::kNotInteger);
    }
    pending.number2 = *idle;
    at = 5;
  }
  const auto count = codec::parse_resp_integer(args[at + 2]);
  if (!count) {
    return plan.fail(text::kNotInteger);
  }
  const auto first = parse_interval_end(args[at], IntervalEnd::first, plan);
  const auto last =
      first ? parse_interval_end(args[at + 1], IntervalEnd::last, plan) : std::nullopt;
  if (!last) {
    return false;
  }
  std::string list;
  codec::append_item(list, codec::encode_stream_id(*first) + codec::encode_stream_id(*last));
  if (at + 3 < args.size()) {
    codec::append_item(list, args[at + 3]);
  }
  pending.number = *count;
  pending.value = list;
  plan.add(pending);
  return true;
}

namespace {

// IDLE, TIME, RETRYCOUNT, FORCE, JUSTID and LASTID. Returns an error reply, or an empty string.
std::string read_claim_options(Arguments args, std::size_t at, Operation& claim,
                               std::optional<StreamId>& last) {
  for (; at < args.size(); ++at) {
    const bool has_more = at + 1 < args.size();
    if (equals_ignoring_case(args[at], "force")) {
      claim.flags |= codec::kClaimForce;
      continue;
    }
    if (equals_ignoring_case(args[at], "justid")) {
      claim.flags |= codec::kClaimIdsOnly;
      continue;
    }
    const bool is_idle = equals_ignoring_case(args[at], "idle");
    const bool is_time = equals_ignoring_case(args[at], "time");
    const bool is_count = equals_ignoring_case(args[at], "retrycount");
    const bool is_last = equals_ignoring_case(args[at], "lastid");
    if (!has_more || !(is_idle || is_time || is_count || is_last)) {
      const base::ByteView printed = args[at].substr(0, args[at].find('\0'));
      return "ERR Unrecognized XCLAIM option '" + std::string(printed) + "'";
    }
    ++at;
    if (is_last) {
      last = parse_stream_id(args[at]);
      if (!last) {
        return std::string(kBadStreamId);
      }
      continue;
    }
    const auto number = codec::parse_resp_integer(args[at]);
    if (!number) {
      const std::string_view name = is_idle ? "IDLE" : is_time ? "TIME" : "RETRYCOUNT";
      return "ERR Invalid " + std::string(name) + " option argument for XCLAIM";
    }
    if (is_count) {
      claim.flags &= ~codec::kClaimDelivered;
      claim.flags |= *number >= 0 ? codec::kClaimDelivered : 0;
      claim.number2 = *number;
    } else {
      claim.flags &= ~(codec::kClaimIdle | codec::kClaimTime);
      claim.flags |= is_idle ? codec::kClaimIdle : codec::kClaimTime;
      claim.expiry_ms = *number;
    }
  }
  return {};
}

}  // namespace

bool encode_xclaim(const EncodeContext& context, Arguments args, Plan& plan) {
  plan.render_as(Render::stream);
  Operation claim{.code = OpCode::stream_claim, .keyspace = context.keyspace, .key = args[1]};
  const auto idle = codec::parse_resp_integer(args[4]);
  std::string error;
  std::string ids;
  std::optional<StreamId> last;
  if (!idle) {
    error = "ERR Invalid min-idle-time argument for XCLAIM";
  } else {
    claim.number = *idle;
    std::size_t at = 5;
    for (; at < args.size(); ++at) {
      const std::optional<StreamId> id = parse_stream_id(args[at]);
      if (!id) {
        break;
      }
      codec::append_stream_id(ids, *id);
    }
    error = read_claim_options(args, at, claim, last);
  }
  if (!error.empty()) {
    return refuse(context, {.key = args[1], .name = args[2]}, codec::kStreamGroupNeeded, error,
                  plan);
  }
  if (args[3].size() > kGroupNameMax) {
    return plan.fail(text::kNameTooLong);
  }
  std::string who;
  codec::append_item(who, args[2]);
  codec::append_item(who, args[3]);
  if (last) {
    codec::append_item(who, codec::encode_stream_id(*last));
  }
  claim.key2 = who;
  claim.value = ids;
  plan.add(claim);
  return true;
}

bool encode_xautoclaim(const EncodeContext& context, Arguments args, Plan& plan) {
  constexpr std::int64_t kDefaultCount = 100;
  constexpr std::int64_t kCountMax = std::numeric_limits<std::int64_t>::max() / 16;
  const auto idle = codec::parse_resp_integer(args[4]);
  if (!idle) {
    return plan.fail("ERR Invalid min-idle-time argument for XAUTOCLAIM");
  }
  const auto first = parse_interval_end(args[5], IntervalEnd::first, plan);
  if (!first) {
    return false;
  }
  Operation claim{.code = OpCode::stream_claim_idle,
                  .keyspace = context.keyspace,
                  .number = *idle,
                  .number2 = kDefaultCount,
                  .key = args[1]};
  for (std::size_t i = 6; i < args.size(); ++i) {
    if (i + 1 < args.size() && equals_ignoring_case(args[i], "count")) {
      const auto count = codec::parse_resp_integer(args[++i]);
      if (!count || *count < 1 || *count > kCountMax) {
        return plan.fail("ERR COUNT must be > 0");
      }
      claim.number2 = *count;
    } else if (equals_ignoring_case(args[i], "justid")) {
      claim.flags = codec::kClaimIdsOnly;
    } else {
      return plan.fail(text::kSyntax);
    }
  }
  if (args[3].size() > kGroupNameMax) {
    return plan.fail(text::kNameTooLong);
  }
  std::string who;
  codec::append_item(who, args[2]);
  codec::append_item(who, args[3]);
  codec::append_item(who, codec::encode_stream_id(*first));
  claim.key2 = who;
  plan.add(claim);
  plan.render_as(Render::stream);
  return true;
}

}  // namespace ostraka::gateway::resp
