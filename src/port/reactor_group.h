// The reactors of one process. Reactor 0, the main reactor, runs the node.
//
// Every object belongs to one reactor and is used only in that reactor's callbacks. Reactors
// cooperate in three ways: they send each other messages, the main reactor hands accepted streams
// to the others, and it can stop the others briefly for rare work on their objects.
//
// Threads: size(), executor(), current_executor(), send() and may_use() may be called on any
// reactor of the group, and the other methods only on the main reactor. Ownership: the main reactor
// and its network outlive the group. Destroying the group drops undelivered messages without
// calling them.
#pragma once

#include "port/executor.h"
#include "port/network.h"

#include <cstddef>
#include <functional>
#include <memory>

namespace ostraka::port {

inline constexpr std::size_t kMainReactor = 0;

class ReactorGroup {
 public:
  ReactorGroup() = default;
  ReactorGroup(const ReactorGroup&) = delete;
  ReactorGroup& operator=(const ReactorGroup&) = delete;
  virtual ~ReactorGroup() = default;

  // At least 1.
  [[nodiscard]] virtual std::size_t size() const = 0;
  // All executors of a group show the same clocks.
  [[nodiscard]] virtual Executor& executor(std::size_t reactor) = 0;
  // The network of the main reactor.
  [[nodiscard]] virtual Network& network() = 0;

  // Runs `message` on reactor `to`, after the caller's earlier messages to that reactor. It takes
  // no lock and wakes the receiver only if it sleeps. The queue has no limit of its own, so the
  // caller must bound what it has in transit, and should send one batch per turn.
  virtual void send(std::size_t to, Closure message) = 0;
  // Moves a stream to reactor `to`, which is not the main reactor, and calls `on_arrival` there, in
  // order with send(). network() must have accepted the stream, and nobody may have used it.
  virtual void hand_over(std::unique_ptr<Stream> accepted, std::size_t to,
                         Network::OnAccept on_arrival) = 0;
  // Returns when all other reactors are stopped between two callbacks. Until resume_others(), the
  // main reactor may use their objects and change state that they read. The caller waits for the
  // longest current callback, so this is not for the path of a command. Calls may be nested.
  virtual void stop_others() = 0;
  virtual void resume_others() = 0;
  // Whether the caller runs on this reactor, or has stopped it.
  [[nodiscard]] virtual bool may_use(std::size_t reactor) const = 0;

  void run_exclusively(const std::function<void()>& work) {
    stop_others();
    work();
    resume_others();
  }
  // The executor of the calling reactor.
  [[nodiscard]] Executor& current_executor() {
    std::size_t reactor = kMainReactor;
    while (!may_use(reactor) && reactor + 1 < size()) {
      ++reactor;
    }
    return executor(reactor);
  }
};

}  // namespace ostraka::port
