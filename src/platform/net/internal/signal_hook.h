// Delivers signals as reactor events. It uses a self-pipe, because write() is async-signal-safe.
//
// A process has at most one hook at a time. Destruction restores the default actions.
// Threads: the reactor's.
#pragma once

#include "platform/net/internal/poller.h"

#include <functional>
#include <vector>

namespace ostraka::net::internal {

class SignalHook final : public PollHandler {
 public:
  SignalHook(Poller& poller, std::vector<int> signals,
             std::move_only_function<void(int signal)> on_signal);
  ~SignalHook() override;
  void on_ready(std::uint32_t events) override;

 private:
  Poller& poller_;
  std::vector<int> signals_;
  std::move_only_function<void(int signal)> on_signal_;
  Descriptor read_end_;
  Descriptor write_end_;
};

}  // namespace ostraka::net::internal
