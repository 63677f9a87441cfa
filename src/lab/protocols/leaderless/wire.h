// Frames of the leaderless service as messages of the laboratory, and back. Each request and answer
// about the key becomes a message of its own, which can be lost by itself; `hidden` has its bytes,
// `fields` tell it to people. Whatever else a frame has is one heartbeat.
//
// Threads: none.
#pragma once

#include "base/bytes.h"
#include "lab/core/process.h"
#include "leaderless/messages.h"

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

namespace ostraka::lab::quorums {

// Of one node: an answer is called after its question, so the questions are remembered.
class Wire {
 public:
  struct TraceNote {
    Message message;
    int step = 0;  // of the algorithm on the page
  };

  [[nodiscard]] std::vector<TraceNote> to_lab(ProcessId to, base::ByteView frame) const;
  // Valid as long as the message.
  [[nodiscard]] base::ByteView from_lab(ProcessId from, const Message& message);

 private:
  using WireMessage = ostraka::leaderless::Message;

  [[nodiscard]] std::optional<TraceNote> describe_answer(ProcessId to,
                                                         const WireMessage& answer) const;

  std::map<std::pair<ProcessId, std::uint64_t>, ostraka::leaderless::Kind> asked_;
};

}  // namespace ostraka::lab::quorums
