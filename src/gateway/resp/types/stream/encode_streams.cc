// Encoders for stream commands without consumer groups. Errors of the key and of ids have the same
// precedence as in Redis.
#include "codec/resp/resp_number.h"
#include "codec/types/collection.h"
#include "codec/types/stream.h"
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

// Parses the MAXLEN or MINID option at `at`, which must have a following argument. Moves `at` to
// the option's last argument.
bool read_bound(Arguments args, std::size_t& at, TrimOptions& trimming, Plan& plan) {
  if (trimming.trims()) {
    return plan.fail(
        "ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
  }
  const bool by_length = equals_ignoring_case(args[at], "maxlen");
  ++at;
  if (at + 1 < args.size() && (args[at] == "~" || args[at] == "=")) {
    trimming.flags |= args[at] == "~" ? codec::kStreamTrimApproximate : 0;
    ++at;
  }
  if (!by_length) {
    const std::optional<StreamId> id = parse_stream_id(args[at]);
    trimming.flags |= codec::kStreamTrimId;
    trimming.lowest = id.value_or(StreamId());
    return id.has_value() || plan.fail(kBadStreamId);
  }
  const auto length = codec::parse_resp_integer(args[at]);
  if (!length) {
    return plan.fail(text::kNotInteger);
  }
  trimming.flags |= codec::kStreamTrimLength;
  trimming.length = *length;
  return *length >= 0 || plan.fail("ERR The MAXLEN argument must be >= 0.");
}

bool read_limit(base::ByteView word, TrimOptions& trimming, Plan& plan) {
  const auto limit = codec::parse_resp_integer(word);
  if (!limit) {
    return plan.fail(text::kNotInteger);
  }
  trimming.limit = *limit;
  trimming.has_limit = true;
  return *limit >= 0 || plan.fail("ERR The LIMIT argument must be >= 0.");
}

// Parses the options from the third argument on. Sets `at` to the first non-option argument.
bool read_trimming(Arguments args, bool adds, std::size_t& at, TrimOptions& trimming, Plan& plan) {
  for (; at < args.size(); ++at) {
    const bool has_more = at + 1 < args.size();
    if (has_more &&
        (equals_ignoring_case(args[at], "maxlen") || equals_ignoring_case(args[at], "minid"))) {
      if (!read_bound(args, at, trimming, plan)) {
        return false;
      }
    } else if (has_more && equals_ignoring_case(args[at], "limit")) {
      if (!read_limit(args[++at], trimming, plan)) {
        return false;
      }
    } else if (adds && equals_ignoring_case(args[at], "nomkstream")) {
      trimming.flags |= codec::kStreamIfPresent;
    } else if (const auto references = reference_flags_named(args[at]);
               references.has_value() && !trimming.references.has_value()) {
      trimming.references = references;
    } else if (adds && (equals_ignoring_case(args[at], "idmp") ||
                        equals_ignoring_case(args[at], "idmpauto"))) {
      return plan.fail("ERR IDMP and IDMPAUTO are not supported: run XADD through OSTRAKA.ONCE");
    } else {
      return true;
    }
  }
  return true;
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
  TrimOptions trimming;
  std::size_t at = 2;
  if (!read_trimming(args, true, at, trimming, plan)) {
    return false;
  }
  Operation add{.code = OpCode::stream_add, .keyspace = context.keyspace, .key = args[1]};
  std::string key2;
  std::optional<StreamId> id;
  if (at < args.size() && args[at] != "*") {
    base::ByteView word = args[at];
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
  if (at + 2 >= args.size() || (args.size() - at) % 2 == 0) {
    return plan.fail(wrong_arity("xadd"));
  }
  if (id == StreamId() && add.flags == 0) {
    return plan.fail("ERR The ID specified in XADD must be greater than 0-0");
  }
  std::string fields;
  for (const base::ByteView word : args.subspan(at + 1)) {
    codec::append_item(fields, word);
  }
  add_trimming(trimming, key2, add);
  add.value = fields;
  plan.add(add);
  return true;
}

bool encode_xtrim(const EncodeContext& context, Arguments args, Plan& plan) {
  TrimOptions trimming;
  std::size_t at = 2;
  if (!read_trimming(args, false, at, trimming, plan)) {
    return false;
  }
  if (at < args.size()) {
    return plan.fail(text::kSyntax);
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
  for (std::size_t i = 4; i < args.size(); i += 2) {
    if (!equals_ignoring_case(args[i], "count") || i + 1 == args.size()) {
      return plan.fail(text::kSyntax);
    }
    const auto given = codec::parse_resp_integer(args[i + 1]);
    if (!given) {
      return plan.fail(text::kNotInteger);
    }
    count = *given <= 0 ? -1 : *given;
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
  for (std::size_t i = 3; i < args.size(); i += 2) {
    if (i + 1 == args.size()) {
      return plan.fail(text::kSyntax);
    }
    if (equals_ignoring_case(args[i], "entriesadded")) {
      const auto added = codec::parse_resp_integer(args[i + 1]);
      if (!added || *added < 0) {
        return plan.fail(added ? "ERR entries_added must be positive" : text::kNotInteger);
      }
      set.flags = codec::kStreamSetAdded;
      set.number = *added;
    } else if (equals_ignoring_case(args[i], "maxdeletedid")) {
      const std::optional<StreamId> removed = parse_stream_id(args[i + 1]);
      if (!removed || *id < *removed) {
        return plan.fail(removed ? "ERR The ID specified in XSETID is smaller than the provided "
                                   "max_deleted_entry_id"
                                 : kBadStreamId);
      }
      ids.resize(codec::kStreamIdBytes);
      codec::append_stream_id(ids, *removed);
    } else {
      return plan.fail(text::kSyntax);
    }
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
