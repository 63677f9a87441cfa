// The part of a relay on one of the other reactors: that reactor's layer, listeners and sockets.
//
// Threads: its reactor. The main reactor creates and destroys it, and opens and closes its
// listeners, inside ReactorGroup::run_exclusively().
#pragma once

#include "base/result.h"
#include "platform/relay/internal/events.h"
#include "platform/relay/internal/outbox.h"
#include "platform/relay/internal/socket_end.h"
#include "platform/relay/network.h"
#include "port/network.h"
#include "port/reactor_group.h"

#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::relay::internal {

class SocketSide final : public Receiver<UserEvent> {
 public:
  SocketSide(port::ReactorGroup& reactors, std::size_t reactor, const Layer& layer);
  ~SocketSide() override;

  [[nodiscard]] Outbox<SocketEvent>& outbox() { return outbox_; }
  // Prepares for the sockets that the main reactor accepts at this bound address.
  [[nodiscard]] base::Status listen(const std::string& address);
  void stop_listening(const std::string& address) { listeners_.erase(address); }
  // Closes the socket if its listener is gone.
  void adopt(const std::string& address, std::unique_ptr<port::Stream> socket);

  void on_event(StreamId stream, UserEvent& event, base::ByteView bytes) override;

 private:
  class Arrivals;
  void announce(const std::string& address, std::unique_ptr<port::Stream> socket);

  Outbox<SocketEvent> outbox_;
  std::unique_ptr<Arrivals> arrivals_;
  std::unique_ptr<port::Network> layer_;  // over arrivals_; null: none
  std::map<std::string, std::unique_ptr<port::Listener>> listeners_;
  std::vector<std::unique_ptr<SocketEnd>> sockets_;  // by StreamId; null: free
  std::vector<StreamId> free_ids_;
};

}  // namespace ostraka::relay::internal
