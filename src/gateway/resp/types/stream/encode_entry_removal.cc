#include "gateway/resp/types/stream/encode_entry_removal.h"

#include "codec/types/stream_options.h"
#include "gateway/resp/command/argument_cursor.h"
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
std::string read_entry_removal(Arguments args, EntryRemovalOptions& options) {
  Arguments ids;
  ArgumentCursor in(args);
  while (in.has_more()) {
    if (!options.references.has_value() && reference_flags_named(in.peek()).has_value()) {
      options.references = reference_flags_named(in.word());
    } else if (in.take("ids", 1)) {
      const std::int64_t count = in.integer_from(1, "ERR Number of IDs must be a positive integer");
      in.require(count <= std::ssize(in.rest()),
                 "ERR The `numids` parameter must match the number of arguments");
      ids = in.words(static_cast<std::size_t>(count));
    } else {
      in.fail();
    }
  }
  in.require(!ids.empty());
  for (const base::ByteView word : ids) {
    codec::append_stream_id(options.ids, in.value_of(parse_stream_id(word), kBadStreamId));
  }
  return in.error();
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
  const std::string error = read_entry_removal(args.subspan(acknowledges ? 3 : 2), options);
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
