// The real port::ReactorGroup: the caller's reactor, and further reactors on threads of their own.
//
// Threads: created and destroyed on the thread of the main reactor. The destructor lets each
// reactor run the messages that the main reactor has sent, and then joins its thread. All other
// objects of those reactors must have been destroyed before.
#pragma once

#include "platform/net/reactor.h"
#include "port/reactor_group.h"

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

namespace ostraka::net {

class ReactorGroup final : public port::ReactorGroup {
 public:
  // `network` is make_network(main). `size` includes the main reactor, so 1 starts no thread.
  ReactorGroup(Reactor& main, port::Network& network, std::size_t size);
  ~ReactorGroup() override;

  [[nodiscard]] std::size_t size() const override { return workers_.size() + 1; }
  [[nodiscard]] Reactor& executor(std::size_t reactor) override;
  [[nodiscard]] port::Network& network() override { return network_; }
  void send(std::size_t to, port::Closure message) override;
  void hand_over(std::unique_ptr<port::Stream> accepted, std::size_t to,
                 port::Network::OnAccept on_arrival) override;
  void stop_others() override;
  void resume_others() override;
  [[nodiscard]] bool may_use(std::size_t reactor) const override;

  // Reactor::open_ring() for all reactors. Returns the result of the main reactor; another reactor
  // that gets no ring uses plain system calls.
  [[nodiscard]] base::Status open_rings();
  // By reactor. Uses run_exclusively().
  [[nodiscard]] std::vector<ReactorStats> stats();

 private:
  struct Worker;
  void wait_for_release(std::uint64_t round);

  Reactor& main_;
  port::Network& network_;
  const std::thread::id main_thread_ = std::this_thread::get_id();
  std::size_t stop_depth_ = 0;  // of nested stop_others(); only the main thread uses it
  std::mutex mutex_;            // for stop_others(); guards the two counters
  std::condition_variable all_stopped_;
  std::condition_variable released_;
  std::size_t stopped_ = 0;        // workers that wait for the end of the current round
  std::uint64_t rounds_done_ = 0;  // finished stops
  std::vector<std::unique_ptr<Worker>> workers_;
};

}  // namespace ostraka::net
