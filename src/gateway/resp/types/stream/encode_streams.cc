// Encoders for stream commands without consumer groups. Errors of the key and of ids have the same
// precedence as in Redis.
#include "codec/resp/resp_number.h"
#include "codec/types/collection.h"
#include "codec/types/stream.h"
#include "gateway/resp/command/argument_cursor.h"
#include "gateway/resp/command/encoders.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/version_gates.h"
#include "gateway/resp/types/stream/encode_entry_removal.h"
#include "gateway/resp/types/stream/stream_arguments.h"

#include <algorithm>
#include <optional>
#include <string>

namespace ostraka::gateway::resp {
namespace {

using codec::OpCode;
using codec::Operation;
using codec::StreamId;

// Redis' default LIMIT for approximate trimming (`~`).
constexpr std::int64_t kTrimmedAtOnce = 10'000;

// The options of XADD and XTRIM.
struct TrimOptions {
  std::uint32_t flags = 0;
  std::int64_t length = 0;
  std::int64_t limit = 0;
  bool has_limit = false;
  StreamId lowest;
  std::optional<std::uint32_t> references;  // KEEPREF, DELREF or ACKED

  [[nodiscard]] bool trims() const {
    return (flags & (codec::kStreamTrimLength | codec::kStreamTrimId)) != 0;
  }
  [[nodiscard]] bool is_nearly() const { return (flags & codec::kStreamTrimApproximate) != 0; }
};

// MAXLEN or MINID.
void read_bound(ArgumentCursor& in, TrimOptions& trimming) {
  in.require(!trimming.trims(),
             "ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
  const bool by_length = equals_ignoring_case(in.word(), "maxlen");
  if (in.is("~", 1) || in.is("=", 1)) {
    trimming.flags |= in.word() == "~" ? codec::kStreamTrimApproximate : 0;
  }
  if (by_length) {
    trimming.flags |= codec::kStreamTrimLength;
    trimming.length = in.integer();
    in.require(trimming.length >= 0, "ERR The MAXLEN argument must be >= 0.");
  } else {
    trimming.flags |= codec::kStreamTrimId;
    trimming.lowest = in.value_of(parse_stream_id(in.word()), kBadStreamId);
  }
}

// Stops at the first argument that is no option.
TrimOptions read_trimming(ArgumentCursor& in, bool adds) {
  TrimOptions trimming;
  while (in.has_more()) {
    if (in.is("maxlen", 1) || in.is("minid", 1)) {
      read_bound(in, trimming);
    } else if (in.take("limit", 1)) {
      trimming.has_limit = true;
      trimming.limit = in.integer();
      in.require(trimming.limit >= 0, "ERR The LIMIT argument must be >= 0.");
    } else if (adds && in.take("nomkstream")) {
      trimming.flags |= codec::kStreamIfPresent;
    } else if (!trimming.references.has_value() && reference_flags_named(in.peek()).has_value()) {
      trimming.references = reference_flags_named(in.word());
    } else if (adds && (in.is("idmp") || in.is("idmpauto"))) {
      in.fail("ERR IDMP and IDMPAUTO are not supported: run XADD through OSTRAKA.ONCE");
    } else {
      break;
    }
  }
  return trimming;
}

bool judge(const EncodeContext& context, TrimOptions& trimming, Plan& plan) {
  const bool adds = context.command == CommandId::xadd;
  if (trimming.references.value_or(0) != 0 &&
      !allows_newer_command(context, "trimming with DELREF or ACKED", plan)) {
    return false;
  }
  if (trimming.limit != 0 && !trimming.trims()) {
    return plan.fail(
        "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy");
  }
  if (!adds && !trimming.trims()) {
    return plan.fail("ERR syntax error, XTRIM must be called with a trimming strategy");
  }
  if (trimming.has_limit && !trimming.is_nearly()) {
    return plan.fail("ERR syntax error, LIMIT cannot be used without the special ~ option");
  }
  if (!trimming.has_limit && trimming.is_nearly()) {
    trimming.limit = kTrimmedAtOnce;
  }
  return true;
}

void add_trimming(const TrimOptions& trimming, std::string& key2, Operation& operation) {
  if ((trimming.flags & codec::kStreamTrimId) != 0) {
    codec::append_stream_id(key2, trimming.lowest);
  }
  operation.flags |= trimming.flags | trimming.references.value_or(0);
  operation.number = trimming.length;
  operation.number2 = trimming.limit;
  operation.key2 = key2;
}

}  // namespace

bool encode_xadd(const EncodeContext& context, Arguments args, Plan& plan) {
  ArgumentCursor in(args.subspan(2));
  TrimOptions trimming = read_trimming(in, /*adds=*/true);
  if (!in.ok()) {
    return plan.fail(in.error());
  }
  Operation add{.code = OpCode::stream_add, .keyspace = context.keyspace, .key = args[1]};
  std::string key2;
  std::optional<StreamId> id;
  if (in.has_more() && !in.take("*")) {
    base::ByteView word = in.word();
    if (word.ends_with("-*") && word.find('-') == word.size() - 2) {
      word.remove_suffix(2);
      add.flags = codec::kStreamMakeNumber;
    }
    id = parse_stream_id(word);
    if (!id) {
      return plan.fail(kBadStreamId);
    }
    codec::append_stream_id(key2, *id);
  }
  if (!judge(context, trimming, plan)) {
    return false;
  }
  if (!in.has_more() || in.rest().size() % 2 != 0) {
    return plan.fail(wrong_arity("xadd"));
  }
  if (id == StreamId() && add.flags == 0) {
    return plan.fail("ERR The ID specified in XADD must be greater than 0-0");
  }
  std::string fields;
  for (const base::ByteView word : in.rest()) {
    codec::append_item(fields, word);
  }
  add_trimming(trimming, key2, add);
  add.value = fields;
  plan.add(add);
  return true;
}

bool encode_xtrim(const EncodeContext& context, Arguments args, Plan& plan) {
  ArgumentCursor in(args.subspan(2));
  TrimOptions trimming = read_trimming(in, /*adds=*/false);
  in.require(!in.has_more());
  if (!in.ok()) {
    return plan.fail(in.error());
  }
  if (!judge(context, trimming, plan)) {
    return false;
  }
  Operation trim{.code = OpCode::stream_trim, .keyspace = context.keyspace, .key = args[1]};
  std::string key2;
  add_trimming(trimming, key2, trim);
  plan.add(trim);
  return true;
}

bool encode_xlen(const EncodeContext& context, Arguments args, Plan& plan) {
  plan.add({.code = OpCode::element_count,
            .keyspace = context.keyspace,
            .flags = codec::flags_for(codec::DataType::stream),
            .key = args[1]});
  return true;
}

bool encode_xdel(const EncodeContext& context, Arguments args, Plan& plan) {
  std::string ids;
  for (const base::ByteView word : args.subspan(2)) {
    const std::optional<StreamId> id = parse_stream_id(word);
    if (!id) {
      plan.add({.code = OpCode::stream_refuse,
                .keyspace = context.keyspace,
                .flags = codec::kStreamNeeded | codec::kStreamOrZero,
                .key = args[1],
                .value = kBadStreamId});
      plan.render_as(Render::stream);
      return true;
    }
    codec::append_stream_id(ids, *id);
  }
  plan.add(
      {.code = OpCode::stream_remove, .keyspace = context.keyspace, .key = args[1], .value = ids});
  return true;
}

// XRANGE, XREVRANGE
bool encode_xrange(const EncodeContext& context, Arguments args, Plan& plan) {
  const bool reverse = context.command == CommandId::xrevrange;
  const auto first = parse_interval_end(args[reverse ? 3 : 2], IntervalEnd::first, plan);
  if (!first) {
    return false;
  }
  const auto last = parse_interval_end(args[reverse ? 2 : 3], IntervalEnd::last, plan);
  if (!last) {
    return false;
  }
  std::int64_t count = 0;
  ArgumentCursor in(args.subspan(4));
  while (in.has_more()) {
    in.require(in.take("count", 1));
    const std::int64_t given = in.integer();
    count = given <= 0 ? -1 : given;
  }
  if (!in.ok()) {
    return plan.fail(in.error());
  }
  const std::string ends = codec::encode_stream_id(*first) + codec::encode_stream_id(*last);
  plan.add({.code = OpCode::stream_range,
            .keyspace = context.keyspace,
            .flags = reverse ? codec::kStreamReverse : 0,
            .number = count,
            .key = args[1],
            .key2 = ends});
  plan.render_as(Render::stream);
  return true;
}

bool encode_xsetid(const EncodeContext& context, Arguments args, Plan& plan) {
  const std::optional<StreamId> id = parse_stream_id(args[2]);
  if (!id) {
    return plan.fail(kBadStreamId);
  }
  Operation set{.code = OpCode::stream_set_id, .keyspace = context.keyspace, .key = args[1]};
  std::string ids = codec::encode_stream_id(*id);
  ArgumentCursor in(args.subspan(3));
  while (in.has_more()) {
    if (in.take("entriesadded", 1)) {
      set.flags = codec::kStreamSetAdded;
      set.number = in.integer();
      in.require(set.number >= 0, "ERR entries_added must be positive");
    } else if (in.take("maxdeletedid", 1)) {
      const StreamId removed = in.value_of(parse_stream_id(in.word()), kBadStreamId);
      in.require(
          removed <= *id,
          "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
      ids.resize(codec::kStreamIdBytes);
      codec::append_stream_id(ids, removed);
    } else {
      in.fail();
    }
  }
  if (!in.ok()) {
    return plan.fail(in.error());
  }
  set.key2 = ids;
  plan.add(set);
  return true;
}

// XINFO STREAM, GROUPS, CONSUMERS
bool encode_xinfo(const EncodeContext& context, Arguments args, Plan& plan) {
  Operation info{.code = OpCode::stream_info, .keyspace = context.keyspace, .key = args[2]};
  if (context.command == CommandId::xinfo_groups) {
    info.code = OpCode::stream_groups;
    plan.render_as(Render::stream_groups);
  } else if (context.command == CommandId::xinfo_consumers) {
    info.code = OpCode::stream_consumers;
    info.key2 = args[3];
    plan.render_as(Render::stream_consumers);
  } else {
    plan.render_as(Render::stream_info);
  }
  std::string error;
  if (info.code == OpCode::stream_info && args.size() > 3) {
    constexpr std::int64_t kDefaultCount = 10;
    info.flags = codec::kStreamFull;
    info.number = kDefaultCount;
    const bool counts = args.size() == 6 && equals_ignoring_case(args[4], "count");
    const auto count = counts ? codec::parse_resp_integer(args[5]) : std::nullopt;
    if (!equals_ignoring_case(args[3], "full") || (args.size() != 4 && !counts)) {
      error = wrong_subcommand(args);
    } else if (counts && !count) {
      error = text::kNotInteger;
    } else if (count && *count >= 0) {
      info.number = *count;
    }
  }
  if (!error.empty()) {
    info = {.code = OpCode::stream_refuse,
            .keyspace = context.keyspace,
            .flags = codec::kStreamNeeded,
            .key = args[2],
            .value = error};
  }
  plan.add(info);
  return true;
}

}  // namespace ostraka::gateway::resp
