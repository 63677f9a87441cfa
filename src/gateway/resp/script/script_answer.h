// The answer of a transaction that ran on the leader: an outcome, then one reply for each command.
// The replies are separate so that the connected node can interleave its local replies.
#pragma once

#include "base/bytes.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {

enum class TransactionOutcome : std::uint8_t {
  done = 0,
  aborted = 1,  // a watched key had changed
  failed = 2,   // one reply: the reason
};

inline void begin_transaction_answer(TransactionOutcome outcome, std::string& answer) {
  base::Writer(answer).u8(static_cast<std::uint8_t>(outcome));
}
inline void append_transaction_reply(base::ByteView reply, std::string& answer) {
  base::Writer(answer).bytes(reply);
}

struct TransactionAnswer {
  TransactionOutcome outcome;
  std::vector<base::ByteView> replies;
};
// Returns nullopt if the answer is malformed.
[[nodiscard]] inline std::optional<TransactionAnswer> read_transaction_answer(
    base::ByteView answer) {
  base::Reader in(answer);
  const std::uint8_t outcome = in.u8();
  TransactionAnswer read{.outcome = static_cast<TransactionOutcome>(outcome), .replies = {}};
  while (in.ok() && in.remaining() > 0) {
    read.replies.push_back(in.bytes());
  }
  const bool fits = in.ok() && outcome <= static_cast<std::uint8_t>(TransactionOutcome::failed);
  return fits ? std::optional(std::move(read)) : std::nullopt;
}

}  // namespace ostraka::gateway::resp
