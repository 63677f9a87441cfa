// Argument parsing for stream commands: ids, and the options of XREAD and XREADGROUP.
//
// Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "base/time.h"
#include "codec/types/stream.h"
#include "gateway/resp/command/plan.h"
#include "gateway/resp/command_table.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace ostraka::gateway::resp {

inline constexpr std::string_view kBadStreamId =
    "ERR Invalid stream ID specified as stream command argument";

// Parses "ms" or "ms-number". Like Redis' strtoull(), it accepts leading zeros, '+' and spaces.
[[nodiscard]] std::optional<codec::StreamId> parse_stream_id(base::ByteView word,
                                                             std::uint64_t missing_number = 0);
// An interval bound may also be "-", "+", or an id with the prefix "(" to exclude it.
enum class IntervalEnd : std::uint8_t { first, last };
[[nodiscard]] std::optional<codec::StreamId> parse_interval_end(base::ByteView word,
                                                                IntervalEnd end, Plan& plan);

struct XreadOptions {
  std::int64_t count = 0;               // 0: not specified
  std::optional<base::Duration> block;  // zero: forever
  std::optional<base::ByteView> group;
  base::ByteView consumer;
  bool no_pending = false;
  std::optional<std::int64_t> claim_idle_ms;
  std::size_t first_key = 0;
  std::size_t keys = 0;  // the keys are followed by one id for each key
};
// On nullopt the plan has the error.
[[nodiscard]] std::optional<XreadOptions> parse_xread_options(CommandId id, Arguments args,
                                                              Plan& plan);
// Whether BLOCK is among the options.
[[nodiscard]] bool may_wait_for_streams(Arguments args);

}  // namespace ostraka::gateway::resp
