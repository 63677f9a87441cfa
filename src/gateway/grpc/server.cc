#include "gateway/grpc/server.h"

#include "base/assert.h"
#include "gateway/grpc/internal/connection.h"
#include "gateway/grpc/internal/context.h"

#include <map>
#include <utility>
#include <vector>

namespace ostraka::gateway::grpc {
namespace {

constexpr base::Duration kSweepInterval = base::Duration::seconds(1);

}  // namespace

// Owns the listeners and the connections.
class Server::Impl {
 public:
  Impl(port::Executor& executor, port::Http2& http2, ServerOptions options)
      : context_{.executor = executor,
                 .http2 = http2,
                 .options = std::move(options),
                 .on_closed = [this](std::uint64_t id) { remove(id); }},
        sweep_timer_(executor.make_timer([this] { sweep(); })),
        destroy_timer_(executor.make_timer([this] { destroy_closed(); })) {}

  [[nodiscard]] Context& context() { return context_; }

  [[nodiscard]] base::Result<std::string> listen(port::Network& network,
                                                 const std::string& address) {
    OSTRAKA_ASSIGN(auto listener,
                   network.listen(address, [this](auto stream) { accept(std::move(stream)); }));
    return listeners_.emplace_back(std::move(listener))->address();
  }

  void drain(const std::string& message) {
    listeners_.clear();
    context_.drain_message = message;
    for (Connection* const connection : open_connections()) {
      connection->drain();
    }
  }

  // The destructor calls it, so it must not use the executor.
  void stop() {
    context_.is_stopping = true;
    listeners_.clear();
    for (Connection* const connection : open_connections()) {
      connection->close();
    }
    destroy_closed();
    context_.is_stopping = false;
  }

 private:
  void accept(std::unique_ptr<port::Stream> stream) {
    if (connections_.size() >= context_.options.connections_max && !close_longest_idle()) {
      ++context_.stats.refused;
      return;
    }
    if (connections_.empty()) {
      sweep_timer_->arm(context_.executor.now() + kSweepInterval);
    }
    const std::uint64_t id = ++last_id_;
    std::unique_ptr<Connection>& connection = connections_[id];
    connection = std::make_unique<Connection>(context_, id, std::move(stream));
    context_.stats.connections = connections_.size();
    connection->start();
  }

  // Returns false if every connection has a call.
  bool close_longest_idle() {
    Connection* oldest = nullptr;
    for (const auto& [id, connection] : connections_) {
      if (!connection->has_calls() &&
          (oldest == nullptr || connection->last_progress() < oldest->last_progress())) {
        oldest = connection.get();
      }
    }
    if (oldest != nullptr) {
      oldest->abort();
    }
    return oldest != nullptr;
  }

  // The connection or one of its handlers may be on the call stack, so it is destroyed later.
  void remove(std::uint64_t id) {
    auto node = connections_.extract(id);
    OSTRAKA_ASSERT(!node.empty(), "a connection closes once");
    closed_.push_back(std::move(node.mapped()));
    context_.stats.connections = connections_.size();
    if (!context_.is_stopping) {
      destroy_timer_->arm(context_.executor.now());
    }
  }

  // A handler's destructor may close further connections.
  void destroy_closed() {
    while (!closed_.empty()) {
      std::exchange(closed_, {}).clear();
    }
  }

  // A copy, because connections may close during the iteration.
  [[nodiscard]] std::vector<Connection*> open_connections() const {
    std::vector<Connection*> all;
    all.reserve(connections_.size());
    for (const auto& [id, connection] : connections_) {
      all.push_back(connection.get());
    }
    return all;
  }

  void sweep() {
    const base::Instant now = context_.executor.now();
    for (Connection* const connection : open_connections()) {
      connection->check_time(now);
    }
    if (!connections_.empty()) {
      sweep_timer_->arm(now + kSweepInterval);
    }
  }

  Context context_;
  std::unique_ptr<port::Timer> sweep_timer_;  // armed while there are connections
  std::unique_ptr<port::Timer> destroy_timer_;
  std::vector<std::unique_ptr<port::Listener>> listeners_;
  std::map<std::uint64_t, std::unique_ptr<Connection>> connections_;
  std::vector<std::unique_ptr<Connection>> closed_;
  std::uint64_t last_id_ = 0;
};

Server::Server(port::Executor& executor, port::Http2& http2, ServerOptions options)
    : impl_(std::make_unique<Impl>(executor, http2, std::move(options))) {}

Server::~Server() { stop(); }

void Server::add(Method method) {
  OSTRAKA_ASSERT(method.start != nullptr, "a method has a handler");
  OSTRAKA_ASSERT(method.json_paths.empty() ||
                     (method.request_from_json != nullptr && method.response_to_json != nullptr),
                 "a method of the JSON gateway has transcoders");
  Context& context = impl_->context();
  std::string path = method.path;
  const std::size_t stats_index = context.stats.methods.size();
  context.stats.methods.push_back({.path = path,
                                   .streams_requests = method.streams_requests,
                                   .streams_responses = method.streams_responses});
  const auto [added, is_new] =
      context.methods.emplace(std::move(path), ServedMethod{std::move(method), stats_index});
  OSTRAKA_ASSERT(is_new, "a method is added once");
  for (const std::string& json_path : added->second.json_paths) {
    const bool is_new_path = context.json_methods.emplace(json_path, &added->second).second;
    OSTRAKA_ASSERT(is_new_path, "a JSON path is added once");
  }
}

void Server::add_page(const std::string& path, PageHandler handler) {
  const bool is_new = impl_->context().pages.emplace(path, std::move(handler)).second;
  OSTRAKA_ASSERT(is_new, "a page is added once");
}

base::Result<std::string> Server::listen(port::Network& network, const std::string& address) {
  return impl_->listen(network, address);
}

void Server::drain(const std::string& message) { impl_->drain(message); }

void Server::stop() { impl_->stop(); }

const ServerStats& Server::stats() const { return impl_->context().stats; }

}  // namespace ostraka::gateway::grpc
