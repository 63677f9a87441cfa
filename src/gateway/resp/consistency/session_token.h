// The session token, which a client carries from one connection to the next as text that fits in a
// cookie. Format: docs/formats/session_token.md.
//
// Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "routing/router/session_progress.h"

#include <cstddef>
#include <cstdint>
#include <string>

namespace ostraka::gateway::resp {

// The limit for any token version. Tokens of the current version have at most 90 characters.
inline constexpr std::size_t kSessionTokenCharactersMax = 1'024;

struct SessionToken {
  std::uint64_t cluster = 0;  // the cluster whose shards `last_read` refers to
  std::uint64_t process = 0;  // the process whose clock `seen_by` refers to
  base::Instant seen_by = {};
  router::ReplicaProgress last_read = {};
  base::WallTime wrote_at = {};
  friend bool operator==(const SessionToken&, const SessionToken&) = default;
};

[[nodiscard]] std::string encode_token(const SessionToken& token);
// Errors: malformed; format_unknown for an intact token of another version.
[[nodiscard]] base::Result<SessionToken> decode_token(base::ByteView text);

}  // namespace ostraka::gateway::resp
