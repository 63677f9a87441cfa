#include "platform/net/reactor_group.h"

#include "base/assert.h"
#include "platform/net/internal/socket_transfer.h"
#include "platform/net/network.h"

#include <pthread.h>

#include <string>
#include <utility>

namespace ostraka::net {

struct ReactorGroup::Worker {
  Reactor reactor;
  std::unique_ptr<port::Network> network = make_network(reactor);
  std::uint64_t connections = 0;  // handed over; only the main thread uses it
  std::thread thread;
};

ReactorGroup::ReactorGroup(Reactor& main, port::Network& network, std::size_t size)
    : main_(main), network_(network) {
  OSTRAKA_ASSERT(size >= 1, "a group includes the main reactor");
  for (std::size_t index = 1; index < size; ++index) {
    Worker& worker = *workers_.emplace_back(std::make_unique<Worker>());
    worker.thread = internal::start_without_signals([&worker] { worker.reactor.run(); });
    const std::string name = "reactor-" + std::to_string(index);  // for top and perf
    ::pthread_setname_np(worker.thread.native_handle(), name.c_str());
  }
}

ReactorGroup::~ReactorGroup() {
  for (const std::unique_ptr<Worker>& worker : workers_) {
    // A message, because a direct stop() would overtake earlier messages.
    worker->reactor.post_remote([&reactor = worker->reactor] { reactor.stop(); });
  }
  for (const std::unique_ptr<Worker>& worker : workers_) {
    worker->thread.join();
  }
}

Reactor& ReactorGroup::executor(std::size_t reactor) {
  OSTRAKA_ASSERT(reactor < size(), "the group has no such reactor");
  return reactor == port::kMainReactor ? main_ : workers_[reactor - 1]->reactor;
}

void ReactorGroup::send(std::size_t to, port::Closure message) {
  executor(to).post_remote(std::move(message));
}

void ReactorGroup::hand_over(std::unique_ptr<port::Stream> accepted, std::size_t to,
                             port::Network::OnAccept on_arrival) {
  OSTRAKA_ASSERT(may_use(port::kMainReactor) && to != port::kMainReactor && to < size(),
                 "the main reactor hands streams to the other reactors");
  Worker& worker = *workers_[to - 1];
  ++worker.connections;
  send(to, [&worker, socket = internal::release_socket(std::move(accepted)),
            call = std::move(on_arrival)]() mutable {
    call(internal::adopt_socket(*worker.network, std::move(socket)));
  });
}

void ReactorGroup::stop_others() {
  OSTRAKA_ASSERT(may_use(port::kMainReactor), "only the main reactor may stop the others");
  if (stop_depth_++ > 0) {
    return;
  }
  // Only this thread changes rounds_done_, so it can read it without the lock.
  for (const std::unique_ptr<Worker>& worker : workers_) {
    worker->reactor.post_remote([this, &reactor = worker->reactor, round = rounds_done_ + 1] {
      reactor.lend([this, round] { wait_for_release(round); });
    });
  }
  std::unique_lock lock(mutex_);
  all_stopped_.wait(lock, [this] { return stopped_ == workers_.size(); });
}

void ReactorGroup::resume_others() {
  OSTRAKA_ASSERT(stop_depth_ > 0, "the other reactors are stopped");
  if (--stop_depth_ > 0) {
    return;
  }
  {
    const std::scoped_lock lock(mutex_);
    stopped_ = 0;
    ++rounds_done_;
  }
  released_.notify_all();
}

void ReactorGroup::wait_for_release(std::uint64_t round) {
  std::unique_lock lock(mutex_);
  if (++stopped_ == workers_.size()) {
    all_stopped_.notify_one();
  }
  released_.wait(lock, [this, round] { return rounds_done_ >= round; });
}

bool ReactorGroup::may_use(std::size_t reactor) const {
  const std::thread::id caller = std::this_thread::get_id();
  if (caller == main_thread_) {
    return reactor == port::kMainReactor || stop_depth_ > 0;
  }
  return reactor != port::kMainReactor && reactor < size() &&
         caller == workers_[reactor - 1]->thread.get_id();
}

base::Status ReactorGroup::open_rings() {
  for (const std::unique_ptr<Worker>& worker : workers_) {
    worker->reactor.post_remote(
        [&reactor = worker->reactor] { static_cast<void>(reactor.open_ring()); });
  }
  return main_.open_ring();
}

std::vector<ReactorStats> ReactorGroup::stats() {
  std::vector<ReactorStats> all{main_.stats()};
  run_exclusively([&] {
    for (const std::unique_ptr<Worker>& worker : workers_) {
      all.push_back(worker->reactor.stats());
      all.back().connections = worker->connections;
    }
  });
  return all;
}

}  // namespace ostraka::net
