#include "gateway/resp/types/stream/stream_arguments.h"

#include "codec/resp/resp_number.h"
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

bool read_timeout(base::ByteView word, XreadOptions& reading, Plan& plan) {
  const auto ms = codec::parse_resp_integer(word);
  if (!ms) {
    return plan.fail("ERR timeout is not an integer or out of range");
  }
  if (*ms < 0) {
    return plan.fail("ERR timeout is negative");
  }
  // The most milliseconds that fit a Duration; a larger timeout means forever.
  constexpr std::int64_t kMsMax = std::numeric_limits<std::int64_t>::max() / 1'000'000;
  reading.block = base::Duration::milliseconds(*ms > kMsMax ? 0 : *ms);
  return true;
}

bool read_count(base::ByteView word, XreadOptions& reading, Plan& plan) {
  const auto count = codec::parse_resp_integer(word);
  if (!count) {
    return plan.fail(text::kNotInteger);
  }
  reading.count = std::max<std::int64_t>(*count, 0);
  return true;
}

bool read_claim(CommandId id, base::ByteView word, XreadOptions& reading, Plan& plan) {
  if (id != CommandId::xreadgroup) {
    return plan.fail(
        "ERR The CLAIM option is only supported by XREADGROUP. You called XREAD instead.");
  }
  reading.claim_idle_ms = codec::parse_resp_integer(word);
  if (!reading.claim_idle_ms.has_value()) {
    return plan.fail("ERR min-idle-time is not an integer or out of range");
  }
  return *reading.claim_idle_ms >= 0 || plan.fail("ERR min-idle-time must be a positive integer");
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
  const auto fail = [&plan](std::string_view error) {
    plan.fail(error);
    return std::nullopt;
  };
  std::size_t i = 1;
  for (; i < args.size() && reading.first_key == 0; ++i) {
    const std::size_t more = args.size() - i - 1;
    if (equals_ignoring_case(args[i], "block") && more > 0) {
      if (!read_timeout(args[++i], reading, plan)) {
        return std::nullopt;
      }
    } else if (equals_ignoring_case(args[i], "count") && more > 0) {
      if (!read_count(args[++i], reading, plan)) {
        return std::nullopt;
      }
    } else if (equals_ignoring_case(args[i], "claim") && more > 0) {
      if (!read_claim(id, args[++i], reading, plan)) {
        return std::nullopt;
      }
    } else if (equals_ignoring_case(args[i], "streams") && more > 0) {
      reading.first_key = i + 1;
    } else if (equals_ignoring_case(args[i], "group") && more >= 2) {
      if (!of_group) {
        return fail(
            "ERR The GROUP option is only supported by XREADGROUP. You called XREAD instead.");
      }
      reading.group = args[i + 1];
      reading.consumer = args[i + 2];
      i += 2;
    } else if (equals_ignoring_case(args[i], "noack")) {
      if (!of_group) {
        return fail(
            "ERR The NOACK option is only supported by XREADGROUP. You called XREAD instead.");
      }
      reading.no_pending = true;
    } else {
      return fail(text::kSyntax);
    }
  }
  if (reading.first_key == 0) {
    return fail(text::kSyntax);
  }
  if ((args.size() - reading.first_key) % 2 != 0) {
    return fail(
        "ERR Unbalanced XREAD list of streams: for each stream key an ID or '$' must be "
        "specified.");
  }
  if (of_group && !reading.group) {
    return fail("ERR Missing GROUP option for XREADGROUP");
  }
  reading.keys = (args.size() - reading.first_key) / 2;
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
