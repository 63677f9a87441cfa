// Batches outgoing messages into one frame per node and reactor turn. An acknowledgement waits here
// until the change is durable. A frame with only low-priority messages waits briefly for more.
//
// A message is dropped if there is no buffer space or no connection; the requester retries.
// Threads: one reactor.
#pragma once

#include "model/ids.h"
#include "port/executor.h"
#include "replication/peer/transport.h"
#include "routing/leaderless/messages.h"
#include "routing/leaderless/storage/journal.h"

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

namespace ostraka::leaderless {

class Outbox {
 public:
  // `added` signals that flush() must be called at the end of the turn.
  Outbox(port::Executor& executor, peer::Transport& transport, std::function<void()> added);

  void send(model::NodeId to, const Message& message);
  void send_when_durable(Ticket ticket, model::NodeId to, const Message& message);
  void on_durable(Ticket durable);
  void flush();
  void flush_low_priority();

 private:
  struct Frame {
    std::string messages;
    bool is_due = false;  // to be sent at the end of the turn
  };

  void note_added(Frame& frame, bool is_due);
  void flush(model::NodeId to, Frame& frame);

  port::Executor& executor_;
  peer::Transport& transport_;
  std::function<void()> added_;
  std::unique_ptr<port::Timer> timer_;
  bool is_armed_ = false;
  std::map<model::NodeId, Frame> frames_;
  std::map<std::pair<Ticket, model::NodeId>, Frame> held_;
  std::size_t held_bytes_ = 0;
};

}  // namespace ostraka::leaderless
