// The commands that work on a change stream, and what their tasks share.
//
// Threads: the server's reactor.
#pragma once

#include "base/time.h"
#include "codec/types/stream.h"
#include "gateway/resp/changes/change_command.h"
#include "routing/changes/reader.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>

namespace ostraka::gateway::resp {

// A reply ends with the change that reaches this size.
inline constexpr std::size_t kChangeReplyBytes = std::size_t{4} << 20;

using ChangeFunction = port::Task<ChangeResult<>> (*)(ChangeCommand* command);

// Null if the command does not work on a change stream.
[[nodiscard]] ChangeFunction change_function_of(CommandId id);
// XREADGROUP and the commands that manage groups; null for other commands.
[[nodiscard]] ChangeFunction group_function_of(CommandId id);

// The arguments of XREAD and XREADGROUP.
struct ChangeRead {
  codec::StreamStart start = codec::StreamStart::newest;
  codec::StreamId after = {};  // for StreamStart::behind
  base::ByteView group = {};
  base::ByteView consumer = {};
  std::optional<base::Instant> block_until = {};
};
[[nodiscard]] ChangeResult<ChangeRead> change_read_of(const ChangeCommand& command);
// Their results for these changes.
[[nodiscard]] std::string read_results(base::ByteView key, std::span<const changes::Event> events);

// The ID 0-0 means the oldest retained change. Any other ID must not have expired.
[[nodiscard]] changes::Start start_after(codec::StreamId id);
// For the changes from `id` on.
[[nodiscard]] changes::Start start_at(codec::StreamId id);
// `count` is the argument COUNT, or 0 without it.
[[nodiscard]] changes::Limits reply_limits(std::int64_t count, std::size_t count_max);

}  // namespace ostraka::gateway::resp
