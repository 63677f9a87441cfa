#include "sim/workloads/etcd/etcd_client.h"

#include <utility>
#include <vector>

namespace ostraka::sim::internal {
namespace {

constexpr base::Duration kCallTimeout = base::Duration::seconds(3);
constexpr base::Duration kConnectTimeout = base::Duration::milliseconds(300);
constexpr base::Duration kConnectPause = base::Duration::milliseconds(20);
// Small, so that the node soon notices a watcher that does not read.
constexpr std::uint32_t kCallWindowBytes = 64U << 10;

}  // namespace

EtcdClient::EtcdClient(World& world, std::string host, std::uint64_t seed)
    : world_(world),
      prng_(seed),
      executor_(world.scheduler(), clock_, prng_.next()),
      network_(world.fabric(), executor_, std::move(host)) {}

void EtcdClient::call(std::string path, std::string request, Connection::OnResponse on_response) {
  const auto response = std::make_shared<std::optional<std::string>>();
  add({.path = std::move(path),
       .request = std::move(request),
       .is_unary = true,
       .on_message = [response](base::ByteView message) { response->emplace(message); },
       .on_end =
           [response, done = std::move(on_response)](const gateway::grpc::Status& status) mutable {
             done(response->has_value() ? gateway::grpc::Status() : status,
                  response->value_or(std::string()));
           }});
}

void EtcdClient::download(std::string path, Connection::OnMessage on_message,
                          Connection::OnEnd on_end) {
  add({.path = std::move(path),
       .request = {},
       .is_unary = true,
       .on_message = std::move(on_message),
       .on_end = std::move(on_end)});
}

EtcdClient::CallId EtcdClient::open(std::string path, std::string request,
                                    Connection::OnMessage on_message, Connection::OnEnd on_end) {
  return add({.path = std::move(path),
              .request = std::move(request),
              .on_message = std::move(on_message),
              .on_end = std::move(on_end)});
}

EtcdClient::CallId EtcdClient::add(Call call) {
  const CallId id = ++last_id_;
  Call& added = calls_.emplace(id, std::move(call)).first->second;
  if (connection_ != nullptr) {
    start(id, added);
  } else if (!std::exchange(is_connecting_, true)) {
    connect();
  }
  return id;
}

void EtcdClient::connect() {
  const std::vector<std::string> names = world_.present();
  const std::string address = names[prng_.below(names.size())] + ":2379";
  network_.connect(address, executor_.now() + kConnectTimeout,
                   [this, address](base::Result<std::unique_ptr<port::Stream>> stream) {
                     if (!stream.has_value()) {
                       executor_.run_at(world_.now() + kConnectPause, [this] { connect(); });
                       return;
                     }
                     is_connecting_ = false;
                     connection_ = std::make_unique<Connection>(
                         executor_, http2_, *std::move(stream), address, kCallWindowBytes);
                     for (auto& [id, call] : calls_) {
                       start(id, call);
                     }
                   });
}

void EtcdClient::start(CallId id, Call& call) {
  call.started = connection_->open(
      call.path, std::move(call.on_message),
      [this, id](const gateway::grpc::Status& status) { end(id, status); },
      {.deadline = call.is_unary ? executor_.now() + kCallTimeout : base::Instant::never()});
  connection_->send(*call.started, call.request);
  if (call.is_unary) {
    connection_->half_close(*call.started);
  }
}

void EtcdClient::end(CallId id, const gateway::grpc::Status& status) {
  Connection::OnEnd on_end = std::move(calls_.extract(id).mapped().on_end);
  if (status.code == gateway::grpc::Code::unavailable ||
      status.code == gateway::grpc::Code::deadline_exceeded) {
    disconnect();
  }
  on_end(status);
}

void EtcdClient::send(CallId id, const std::string& message) {
  if (const auto found = calls_.find(id); found != calls_.end() && found->second.started) {
    connection_->send(*found->second.started, message);
  }
}

void EtcdClient::set_paused(CallId id, bool is_paused) {
  if (const auto found = calls_.find(id); found != calls_.end() && found->second.started) {
    connection_->set_paused(*found->second.started, is_paused);
  }
}

void EtcdClient::disconnect() {
  connection_.reset();
  for (auto& [id, call] : std::exchange(calls_, {})) {
    executor_.post([on_end = std::move(call.on_end)]() mutable {
      on_end({.code = gateway::grpc::Code::unavailable, .message = "the client has disconnected"});
    });
  }
}

}  // namespace ostraka::sim::internal
