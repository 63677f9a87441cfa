#include "gateway/etcd/server.h"

#include "base/assert.h"
#include "gateway/etcd/call/replica_catch_up.h"
#include "gateway/etcd/services.h"

#include <algorithm>
#include <utility>

namespace ostraka::gateway::etcd_api {
namespace {

constexpr base::Duration kDrainCheckInterval = base::Duration::milliseconds(5);

}  // namespace

Server::Server(port::Executor& executor, port::Http2& http2, router::Router& router, Host& host,
               const ServerOptions& options)
    : executor_(executor),
      services_(std::make_unique<Services>(executor, router, host, options.services)),
      transport_(executor, http2, options.transport),
      drain_timer_(executor.make_timer([this] { check_drained(); })) {
  catch_up_.spawn(await_replica_catch_up(&services_->context().client));
  for (const grpc::Method& method : services_->methods()) {
    transport_.add(method);
  }
  for (Page& page : services_->pages()) {
    transport_.add_page(page.path, std::move(page.handler));
  }
}

Server::~Server() = default;

base::Result<std::string> Server::listen(port::Network& network, const std::string& address) {
  return transport_.listen(network, address);
}

void Server::drain(base::Instant deadline, port::Closure on_drained) {
  OSTRAKA_ASSERT(on_drained_ == nullptr, "already draining");
  drain_deadline_ = deadline;
  on_drained_ = std::move(on_drained);
  catch_up_.cancel();
  services_->drain();
  transport_.drain(std::string(etcd::text_of(etcd::Error::stopped)));
  drain_timer_->arm(executor_.now());
}

// Commands can outlive their calls: a lock waiter that was ended still removes its key.
void Server::check_drained() {
  const base::Instant now = executor_.now();
  const bool is_idle =
      transport_.stats().connections == 0 && services_->context().client.in_flight() == 0;
  if (is_idle || now >= drain_deadline_) {
    std::exchange(on_drained_, nullptr)();
  } else {
    drain_timer_->arm(std::min(now + kDrainCheckInterval, drain_deadline_));
  }
}

ServerStats Server::stats() const {
  const Context& context = services_->context();
  return {.services = context.stats,
          .transport = transport_.stats(),
          .watches = context.watches->stats()};
}

}  // namespace ostraka::gateway::etcd_api
