// The main reactor's part of a relay to one other reactor: the streams whose sockets are there.
//
// Threads: the main reactor.
#pragma once

#include "platform/relay/internal/events.h"
#include "platform/relay/internal/outbox.h"
#include "platform/relay/internal/user_end.h"
#include "port/network.h"
#include "port/reactor_group.h"

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::relay::internal {

class UserSide final : public Receiver<SocketEvent> {
 public:
  using OnStream = std::function<void(const std::string& listener, std::unique_ptr<port::Stream>)>;

  UserSide(port::ReactorGroup& reactors, std::size_t reactor, OnStream on_stream)
      : outbox_(reactors, port::kMainReactor, reactor), on_stream_(std::move(on_stream)) {}

  [[nodiscard]] Outbox<UserEvent>& outbox() { return outbox_; }
  void on_event(StreamId stream, SocketEvent& event, base::ByteView bytes) override;

 private:
  void accept(StreamId stream, Accepted& accepted);

  Outbox<UserEvent> outbox_;
  OnStream on_stream_;
  std::vector<std::weak_ptr<UserEnd>> streams_;  // by StreamId
};

}  // namespace ostraka::relay::internal
