#include "gateway/resp/types/stream/encode_entry_removal.h"

#include "codec/resp/resp_number.h"
#include "codec/types/stream_options.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/version_gates.h"
#include "gateway/resp/types/stream/stream_arguments.h"

#include <string>
#include <string_view>

namespace ostraka::gateway::resp {
namespace {

struct EntryRemovalOptions {
  std::optional<std::uint32_t> references;
  std::string ids;
};

// Returns the error reply, or an empty string.
std::string_view read_entry_removal(Arguments args, EntryRemovalOptions& options) {
  Arguments ids;
  while (!args.empty()) {
    const std::optional<std::uint32_t> references = reference_flags_named(args[0]);
    if (references.has_value() && !options.references.has_value()) {
      options.references = references;
      args = args.subspan(1);
      continue;
    }
    if (args.size() < 2 || !equals_ignoring_case(args[0], "ids")) {
      return text::kSyntax;
    }
    const std::int64_t count = codec::parse_resp_integer(args[1]).value_or(0);
    if (count < 1) {
      return "ERR Number of IDs must be a positive integer";
    }
    if (static_cast<std::uint64_t>(count) > args.size() - 2) {
      return "ERR The `numids` parameter must match the number of arguments";
    }
    ids = args.subspan(2, static_cast<std::size_t>(count));
    args = args.subspan(2 + ids.size());
  }
  for (const base::ByteView word : ids) {
    const std::optional<codec::StreamId> id = parse_stream_id(word);
    if (!id.has_value()) {
      return kBadStreamId;
    }
    codec::append_stream_id(options.ids, *id);
  }
  return ids.empty() ? text::kSyntax : "";
}

}  // namespace

std::optional<std::uint32_t> reference_flags_named(base::ByteView option) {
  if (equals_ignoring_case(option, "delref")) {
    return codec::kStreamDropPending;
  }
  if (equals_ignoring_case(option, "acked")) {
    return codec::kStreamOnlyAcknowledged;
  }
  return equals_ignoring_case(option, "keepref") ? std::optional(0U) : std::nullopt;
}

bool encode_entry_removal(const EncodeContext& context, Arguments args, Plan& plan) {
  const bool acknowledges = context.command == CommandId::xackdel;
  if (!allows_newer_command(context, acknowledges ? "XACKDEL" : "XDELEX", plan)) {
    return false;
  }
  EntryRemovalOptions options;
  const std::string_view error = read_entry_removal(args.subspan(acknowledges ? 3 : 2), options);
  if (!error.empty()) {  // as in Redis, WRONGTYPE takes precedence
    plan.add({.code = codec::OpCode::stream_refuse,
              .keyspace = context.keyspace,
              .key = args[1],
              .value = error});
    return true;
  }
  plan.add({.code = codec::OpCode::stream_remove,
            .keyspace = context.keyspace,
            .flags = codec::kStreamEachResult | (acknowledges ? codec::kStreamAcknowledge : 0) |
                     options.references.value_or(0),
            .key = args[1],
            .key2 = acknowledges ? args[2] : base::ByteView(),
            .value = options.ids});
  return true;
}

}  // namespace ostraka::gateway::resp
