// What a client carries from one connection to the next, as text that fits into a cookie. Format:
// docs/formats/session_token.md.
//
// Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "router/session_progress.h"

#include <cstddef>
#include <cstdint>
#include <string>

namespace ostraka::gateway::resp {

// Of any version; those of this one have at most 90.
inline constexpr std::size_t kSessionTokenCharactersMax = 1'024;

struct SessionToken {
  std::uint64_t cluster = 0;  // whose shards `last_read` counts
  std::uint64_t process = 0;  // whose clock `seen_by` is of
  base::Instant seen_by = {};
  router::ReplicaProgress last_read = {};
  base::WallTime wrote_at = {};
  friend bool operator==(const SessionToken&, const SessionToken&) = default;
};

[[nodiscard]] std::string encode_token(const SessionToken& token);
// Errors: malformed; format_unknown for a whole one of another version.
[[nodiscard]] base::Result<SessionToken> decode_token(base::ByteView text);

}  // namespace ostraka::gateway::resp
