// A server with scripted methods, and its clients, on the simulated network.
#pragma once

#include "gateway/grpc/client.h"
#include "gateway/grpc/server.h"
#include "platform/http2/library.h"
#include "platform/sim_ports/sim_executor.h"
#include "platform/sim_ports/sim_network.h"
#include "platform/sim_ports/sim_scheduler.h"

#include <gtest/gtest.h>

#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::gateway::grpc {

// What the server's side of one call has seen.
struct Served {
  Call* call = nullptr;  // null once the handler is destroyed
  std::vector<std::string> messages = {};
  bool is_half_closed = false;
  int writable_count = 0;
};

// Records its call. As an echo, it returns its message, or fails with the rest of "fail:TEXT".
class Recorder final : public CallHandler {
 public:
  Recorder(Served& served, bool is_echo) : served_(served), is_echo_(is_echo) {}
  ~Recorder() override { served_.call = nullptr; }

  void on_message(base::ByteView message) override {
    served_.messages.emplace_back(message);
    if (is_echo_ && message.starts_with("fail:")) {
      served_.call->finish({Code::not_found, std::string(message.substr(5))});
    } else if (is_echo_) {
      served_.call->send(message);
      served_.call->finish({});
    }
  }
  void on_half_close() override { served_.is_half_closed = true; }
  void on_writable() override { ++served_.writable_count; }

 private:
  Served& served_;
  bool is_echo_;
};

// What the client's side of one call has seen.
struct Answer {
  Client::CallId id = 0;
  std::vector<std::string> messages = {};
  std::optional<Status> status = {};
};

// A client that sends and receives plain bytes.
struct RawClient final : port::StreamHandler {
  std::size_t on_bytes(base::ByteView bytes) override {
    received += bytes;
    return bytes.size();
  }
  void on_closed(const base::Error& /*reason*/) override { is_closed = true; }
  void send(base::ByteView bytes) const { stream->write(bytes); }

  std::unique_ptr<port::Stream> stream;
  std::string received;
  bool is_closed = false;
};

class Rig : public ::testing::Test {
 protected:
  static constexpr const char* kAddress = "server:2379";

  // "/t/Echo" and "/t/Hold" are unary, and "/t/Stream" streams in both directions. Their JSON paths
  // are "/echo", "/hold" and "/stream". The transcoders copy, but reject a request with a '!'.
  void serve(const ServerOptions& options = {}) {
    server.emplace(server_executor, library, options);
    for (const auto& [path, json_path] :
         {std::pair("/t/Echo", "/echo"), {"/t/Hold", "/hold"}, {"/t/Stream", "/stream"}}) {
      const bool is_echo = std::string_view(path) == "/t/Echo";
      const bool is_stream = std::string_view(path) == "/t/Stream";
      server->add({.path = path,
                   .streams_requests = is_stream,
                   .streams_responses = is_stream,
                   .start =
                       [this, is_echo](Call& call) {
                         return std::make_unique<Recorder>(served.emplace_back(&call), is_echo);
                       },
                   .json_paths = {json_path},
                   .request_from_json = [](base::ByteView json) -> base::Result<std::string> {
                     if (json.contains('!')) {
                       return base::fail(base::ErrorCode::malformed, "bad JSON");
                     }
                     return std::string(json);
                   },
                   .response_to_json = [](base::ByteView message) -> base::Result<std::string> {
                     return std::string(message);
                   }});
    }
    ASSERT_TRUE(server->listen(server_network, kAddress).has_value());
  }

  // Advances virtual time. By default that is long enough for any transfer in these tests.
  void run(base::Duration time = base::Duration::milliseconds(100)) {
    scheduler.run_until(scheduler.now() + time);
  }
  void run_seconds(int seconds) { run(base::Duration::seconds(seconds)); }

  // Null if the connection is refused.
  std::unique_ptr<port::Stream> dial() {
    std::optional<std::unique_ptr<port::Stream>> stream;
    client_network.connect(kAddress, base::Instant::never(), [&](auto result) {
      stream = result.has_value() ? std::move(*result) : nullptr;
    });
    while (!stream.has_value() && scheduler.step()) {
    }
    return std::move(*stream);
  }
  std::unique_ptr<Client> connect() {
    return std::make_unique<Client>(client_executor, library, dial(), kAddress);
  }
  RawClient& connect_raw() {
    RawClient& raw = raw_clients.emplace_back();
    raw.stream = dial();
    raw.stream->start(raw);
    return raw;
  }

  Answer& start_call(Client& client, std::string_view path, base::ByteView request,
                     const CallOptions& options = {}) {
    Answer& answer = answers.emplace_back();
    const auto on_response = [&answer](const Status& status, base::ByteView response) {
      EXPECT_FALSE(answer.status.has_value()) << "a call ends once";
      answer.status = status;
      answer.messages.emplace_back(response);
    };
    answer.id = client.call(path, request, on_response, options);
    return answer;
  }
  Answer& open_stream(Client& client, std::string_view path = "/t/Stream") {
    Answer& answer = answers.emplace_back();
    answer.id = client.open(
        path, [&answer](base::ByteView message) { answer.messages.emplace_back(message); },
        [&answer](const Status& status) { answer.status = status; });
    return answer;
  }
  static std::optional<Code> code_of(const Answer& answer) {
    return answer.status.transform([](const Status& status) { return status.code; });
  }

  sim_ports::SimScheduler scheduler;
  sim_ports::SimFabric fabric{scheduler, 1};
  sim_ports::SimClock clock;
  sim_ports::SimExecutor server_executor{scheduler, clock, 2};
  sim_ports::SimExecutor client_executor{scheduler, clock, 3};
  sim_ports::SimNetwork server_network{fabric, server_executor, "server"};
  sim_ports::SimNetwork client_network{fabric, client_executor, "client"};
  http2::Library library;
  ClientMemory memory{server_executor, 1U << 20};
  std::deque<Served> served;
  std::deque<Answer> answers;
  std::deque<RawClient> raw_clients;
  std::optional<Server> server;
};

}  // namespace ostraka::gateway::grpc
