#include "gateway/resp/types/stream/stream_arguments.h"

#include "codec/resp/resp_number.h"
#include "gateway/resp/command/argument_cursor.h"
#include "gateway/resp/command/errors.h"

#include <algorithm>
#include <limits>

namespace ostraka::gateway::resp {
namespace {

using codec::StreamId;

constexpr std::size_t kIdBytesMax = 127;

std::optional<std::uint64_t> parse_number(base::ByteView word) {
  const std::size_t begin = std::min(word.find_first_not_of(" \t\n\v\f\r"), word.size());
  word.remove_prefix(begin);
  word.remove_prefix(word.starts_with('+') ? 1 : 0);
  const std::size_t zeros = std::min(word.find_first_not_of('0'), word.size());
  if (zeros > 0 && zeros == word.size()) {
    return 0;
  }
  return codec::parse_resp_unsigned(word.substr(zeros));
}

base::Duration read_timeout(ArgumentCursor& in) {
  const std::int64_t ms = in.integer("ERR timeout is not an integer or out of range");
  in.require(ms >= 0, "ERR timeout is negative");
  // The most milliseconds that fit a Duration; a larger timeout means forever.
  constexpr std::int64_t kMsMax = std::numeric_limits<std::int64_t>::max() / 1'000'000;
  return base::Duration::milliseconds(in.ok() && ms <= kMsMax ? ms : 0);
}

}  // namespace

std::optional<StreamId> parse_stream_id(base::ByteView word, std::uint64_t missing_number) {
  if (word.size() > kIdBytesMax) {
    return std::nullopt;
  }
  const std::size_t dash = word.find('-');
  const auto ms = parse_number(word.substr(0, dash));
  const auto number = dash == base::ByteView::npos ? std::optional(missing_number)
                                                   : parse_number(word.substr(dash + 1));
  return ms && number ? std::optional(StreamId{.ms = *ms, .number = *number}) : std::nullopt;
}

std::optional<StreamId> parse_interval_end(base::ByteView word, IntervalEnd end, Plan& plan) {
  const bool is_first = end == IntervalEnd::first;
  if (word == "-" || word == "+") {
    return word == "-" ? StreamId() : codec::kStreamIdMax;
  }
  const bool excludes = word.size() > 1 && word.front() == '(';
  const std::optional<StreamId> id =
      parse_stream_id(word.substr(excludes ? 1 : 0), is_first ? 0 : codec::kStreamNumberMax);
  if (!id) {
    plan.fail(kBadStreamId);
    return std::nullopt;
  }
  if (!excludes) {
    return id;
  }
  const std::optional<StreamId> next = is_first ? codec::next_id(*id) : codec::previous_id(*id);
  if (!next) {
    plan.fail(is_first ? "ERR invalid start ID for the interval"
                       : "ERR invalid end ID for the interval");
  }
  return next;
}

std::optional<XreadOptions> parse_xread_options(CommandId id, Arguments args, Plan& plan) {
  XreadOptions reading;
  const bool of_group = id == CommandId::xreadgroup;
  ArgumentCursor in(args.subspan(1));
  while (in.ok() && !in.take("streams", 1)) {
    if (in.take("block", 1)) {
      reading.block = read_timeout(in);
    } else if (in.take("count", 1)) {
      reading.count = std::max<std::int64_t>(in.integer(), 0);
    } else if (in.take("claim", 1)) {
      in.require(of_group,
                 "ERR The CLAIM option is only supported by XREADGROUP. You called XREAD instead.");
      reading.claim_idle_ms = in.integer("ERR min-idle-time is not an integer or out of range");
      in.require(*reading.claim_idle_ms >= 0, "ERR min-idle-time must be a positive integer");
    } else if (in.take("group", 2)) {
      in.require(of_group,
                 "ERR The GROUP option is only supported by XREADGROUP. You called XREAD instead.");
      reading.group = in.word();
      reading.consumer = in.word();
    } else if (in.take("noack")) {
      in.require(of_group,
                 "ERR The NOACK option is only supported by XREADGROUP. You called XREAD instead.");
      reading.no_pending = true;
    } else {
      in.fail();
    }
  }
  in.require(in.rest().size() % 2 == 0,
             "ERR Unbalanced XREAD list of streams: for each stream key an ID or '$' must be "
             "specified.");
  in.require(!of_group || reading.group.has_value(), "ERR Missing GROUP option for XREADGROUP");
  if (!in.ok()) {
    plan.fail(in.error());
    return std::nullopt;
  }
  reading.first_key = args.size() - in.rest().size();
  reading.keys = in.rest().size() / 2;
  return reading;
}

bool may_wait_for_streams(Arguments args) {
  for (std::size_t i = 1; i < args.size() && !equals_ignoring_case(args[i], "streams"); ++i) {
    if (equals_ignoring_case(args[i], "block")) {
      return true;
    }
    if (equals_ignoring_case(args[i], "group")) {
      i += 2;
    } else if (equals_ignoring_case(args[i], "count") || equals_ignoring_case(args[i], "claim")) {
      ++i;
    }
  }
  return false;
}

}  // namespace ostraka::gateway::resp
