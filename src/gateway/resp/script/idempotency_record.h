// The value of an idempotency key (OSTRAKA.ONCE): which command ran, and its reply. The record is
// an ordinary string key that commits together with the command, so it moves, expires and is backed
// up like any other key. Format: docs/formats/script.md.
//
// Threads: the shard's reactor. Lives as long as the request runs.
#pragma once

#include "gateway/resp/script/script_client.h"
#include "gateway/resp/script/script_request.h"

#include <cstddef>
#include <optional>
#include <string>

namespace ostraka::gateway::resp {

class IdempotencyRecord {
 public:
  static constexpr std::size_t kReplyBytesMax = 64U << 10;

  // Requires a request with an idempotency key. The request and the client outlive this object.
  IdempotencyRecord(const ScriptRequest& request, ScriptClient& client,
                    std::size_t value_bytes_max);

  // The reply to give instead of running the command; none if the command is to run. Both calls
  // are repeated while the client is waiting.
  [[nodiscard]] std::optional<std::string> find_reply();
  void store_reply(base::ByteView reply);

 private:
  [[nodiscard]] std::string error(std::string_view text) const;

  const ScriptRequest& request_;
  ScriptClient& client_;
  std::size_t value_bytes_max_;
  std::string header_;  // the format and a digest of the command
  std::string seconds_;
  std::string value_;
  ScriptStep step_;  // the GET or SET that runs
};

}  // namespace ostraka::gateway::resp
