// Converts the leaderless service's frames to and from laboratory messages. Each request or reply
// about the key becomes a separate message that can be lost independently. `hidden` carries its
// bytes, and `fields` is the readable summary. The rest of a frame becomes one heartbeat.
//
// Threads: none.
#pragma once

#include "base/bytes.h"
#include "lab/core/process.h"
#include "routing/leaderless/messages.h"

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

namespace ostraka::lab::quorums {

// One per node. Remembers requests, because a reply is named after its request.
class Wire {
 public:
  struct TraceNote {
    Message message;
    int step = 0;  // algorithm step on the page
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
