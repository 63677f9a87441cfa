// A simulated etcd client with one gRPC connection to a node's real front end.
//
// When a call finds its node unavailable, all calls in flight end, and the next call connects to a
// random node. Threads: one.
#pragma once

#include "base/prng.h"
#include "gateway/grpc/client.h"
#include "platform/http2/library.h"
#include "sim/world.h"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

namespace ostraka::sim::internal {

class EtcdClient {
 public:
  using Connection = gateway::grpc::Client;
  using CallId = std::uint64_t;

  EtcdClient(World& world, std::string host, std::uint64_t seed);

  // Sends one request, and calls `on_response` once, with the first response.
  void call(std::string path, std::string request, Connection::OnResponse on_response);
  // The same for a call with several responses.
  void download(std::string path, Connection::OnMessage on_message, Connection::OnEnd on_end);
  // Starts a stream with its first request. It has no deadline.
  CallId open(std::string path, std::string request, Connection::OnMessage on_message,
              Connection::OnEnd on_end);
  // Both do nothing before the stream has a connection, or after its end.
  void send(CallId id, const std::string& message);
  void set_paused(CallId id, bool is_paused);
  // Ends all calls with `unavailable`, later in this turn.
  void disconnect();
  [[nodiscard]] sim_ports::SimExecutor& executor() { return executor_; }

 private:
  struct Call {
    std::string path;
    std::string request;
    bool is_unary = false;
    Connection::OnMessage on_message;
    Connection::OnEnd on_end;
    std::optional<Connection::CallId> started = {};
  };

  CallId add(Call call);
  void connect();
  void start(CallId id, Call& call);
  void end(CallId id, const gateway::grpc::Status& status);

  World& world_;
  base::Prng prng_;
  sim_ports::SimClock clock_;
  sim_ports::SimExecutor executor_;
  sim_ports::SimNetwork network_;
  http2::Library http2_;
  std::unique_ptr<Connection> connection_;
  bool is_connecting_ = false;
  std::map<CallId, Call> calls_;
  CallId last_id_ = 0;
};

}  // namespace ostraka::sim::internal
