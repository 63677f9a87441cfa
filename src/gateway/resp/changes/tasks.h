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
#include <memory>
#include <optional>

namespace ostraka::gateway::resp {

// A reply ends with the change that reaches this size.
inline constexpr std::size_t kChangeReplyBytes = std::size_t{4} << 20;

// Null if the command does not work on a change stream.
[[nodiscard]] std::unique_ptr<ChangeTask> make_change_task(ChangeCommand& command);
// XREADGROUP and the commands that manage groups; null for other commands.
[[nodiscard]] std::unique_ptr<ChangeTask> make_change_group_task(ChangeCommand& command);

// The arguments of XREAD and XREADGROUP.
struct ChangeRead {
  codec::StreamStart start = codec::StreamStart::newest;
  codec::StreamId after = {};  // for StreamStart::behind
  base::ByteView group = {};
  base::ByteView consumer = {};
  std::optional<base::Instant> block_until = {};
};
// On nullopt the command has failed.
[[nodiscard]] std::optional<ChangeRead> change_read_of(ChangeCommand& command);

// The ID 0-0 means the oldest retained change. Any other ID must not have expired.
[[nodiscard]] changes::Start start_after(codec::StreamId id);
// For the changes from `id` on.
[[nodiscard]] changes::Start start_at(codec::StreamId id);
// `count` is the argument COUNT, or 0 without it.
[[nodiscard]] changes::Limits reply_limits(std::int64_t count, std::size_t count_max);

}  // namespace ostraka::gateway::resp
