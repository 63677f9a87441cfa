// Encoders for the non-blocking part of XREAD and XREADGROUP.
#include "codec/types/collection.h"
#include "codec/types/stream.h"
#include "codec/types/stream_options.h"
#include "gateway/resp/command/encoders.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/version_gates.h"
#include "gateway/resp/types/stream/stream_arguments.h"
#include "model/cluster_version.h"

#include <string>

namespace ostraka::gateway::resp {
namespace {

using codec::OpCode;
using codec::StreamStart;

// The start position of a read. An invalid id is reported when its stream is processed.
std::string mark_of(base::ByteView word, bool of_group) {
  if (word == "$") {
    return of_group ? codec::make_stream_start(
                          StreamStart::refusal,
                          "ERR The $ ID is meaningless in the context of XREADGROUP: you want to "
                          "read the history of this consumer by specifying a proper ID, or use the "
                          "> ID to get new messages. The $ ID would just return an empty result "
                          "set.")
                    : codec::make_stream_start(StreamStart::newest);
  }
  if (word == ">") {
    return of_group ? codec::make_stream_start(StreamStart::group)
                    : codec::make_stream_start(
                          StreamStart::refusal,
                          "ERR The > ID can be specified only when calling XREADGROUP "
                          "using the GROUP <group> <consumer> option.");
  }
  if (word == "+" && !of_group) {
    return std::string(codec::kStreamStartAtLast);
  }
  const auto id = parse_stream_id(word);
  if (!id) {
    return codec::make_stream_start(StreamStart::refusal, kBadStreamId);
  }
  return of_group && *id == codec::kStreamIdMax
             ? codec::make_stream_start(StreamStart::group)  // as Redis interprets it
             : codec::make_stream_start(StreamStart::behind, codec::encode_stream_id(*id));
}

bool encode(const EncodeContext& context, Arguments args, bool peeks, Plan& plan) {
  const auto reading = parse_xread_options(context.command, args, plan);
  if (!reading) {
    return false;
  }
  const bool of_group = reading->group.has_value();
  if (of_group &&
      (reading->group->size() > kGroupNameMax || reading->consumer.size() > kGroupNameMax)) {
    return plan.fail(text::kNameTooLong);
  }
  const bool claims = reading->claim_idle_ms.has_value();
  if (claims && !allows_newer_command(context, "XREADGROUP with CLAIM", plan)) {
    return false;
  }
  std::string marks;
  if (of_group) {
    codec::append_item(marks, *reading->group);
    codec::append_item(marks, reading->consumer);
  }
  std::string others;
  for (std::size_t i = 0; i < reading->keys; ++i) {
    const std::size_t at = reading->first_key + i;
    const std::string mark = mark_of(args[at + reading->keys], of_group);
    if (mark == codec::kStreamStartAtLast && !allows_newer_command(context, "XREAD with +", plan)) {
      return false;
    }
    peeks = peeks || (of_group && mark.front() == static_cast<char>(StreamStart::refusal));
    codec::append_item(marks, mark);
    if (i > 0) {
      codec::append_item(others, args[at]);
    }
  }
  const bool is_whole = (!peeks || claims) && context.server.info.cluster_version() >=
                                                  model::kClusterVersionWholeStreamReads;
  const bool counts_exactly =
      of_group && context.server.info.cluster_version() >= model::kClusterVersionStreamLag;
  const OpCode read = of_group ? OpCode::stream_read_group : OpCode::stream_read;
  plan.add({.code = peeks ? OpCode::stream_peek : read,
            .keyspace = context.keyspace,
            .flags = (reading->no_pending ? codec::kStreamNoAck : 0) |
                     (of_group && peeks ? codec::kStreamOfGroup : 0) |
                     (claims ? codec::kStreamClaimFirst : 0) |
                     (is_whole ? codec::kStreamWhole : 0) |
                     (counts_exactly ? codec::kStreamExactCount : 0),
            .number = reading->count,
            .number2 = reading->claim_idle_ms.value_or(0),
            .key = args[reading->first_key],
            .key2 = marks,
            .value = others});
  plan.render_as(Render::stream_read);
  return true;
}

}  // namespace

bool encode_xread(const EncodeContext& context, Arguments args, Plan& plan) {
  return encode(context, args, false, plan);
}

bool encode_stream_peek(const EncodeContext& context, Arguments args, Plan& plan) {
  return encode(context, args, true, plan);
}

}  // namespace ostraka::gateway::resp
