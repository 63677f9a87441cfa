// Messages on their way to other nodes: one frame for each node and turn. Those that promise
// something wait here until it is durable.
//
// What finds no room or no connection is lost; whoever asked asks again. Threads: one reactor.
#pragma once

#include "leaderless/internal/journal.h"
#include "leaderless/messages.h"
#include "model/ids.h"
#include "peer/transport.h"

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <utility>

namespace ostraka::leaderless {

class Outbox {
 public:
  // `added`: flush() is due at the end of the turn.
  Outbox(peer::Transport& transport, std::function<void()> added)
      : transport_(transport), added_(std::move(added)) {}

  void send(model::NodeId to, const Message& message);
  void send_when_durable(Ticket ticket, model::NodeId to, const Message& message);
  void on_durable(Ticket durable);
  void flush();

 private:
  void flush(model::NodeId to, std::string& frame);

  peer::Transport& transport_;
  std::function<void()> added_;
  std::map<model::NodeId, std::string> frames_;
  std::map<std::pair<Ticket, model::NodeId>, std::string> held_;
  std::size_t held_bytes_ = 0;
};

}  // namespace ostraka::leaderless
