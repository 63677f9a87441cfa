// Fuzzes a whole connection, in either version of HTTP or as a WebSocket: no input may break an
// invariant, and no call may remain once the client has gone.
//
// The first byte selects the size of the pieces, whether the server drains halfway, and whether the
// client finally stays silent until the server's time limits have passed. If the second byte is 'W'
// or 'w', it stands for a WebSocket handshake, so that mutations reach the frame parser.
#include "base/assert.h"
#include "gateway/grpc/server.h"
#include "platform/http2/library.h"
#include "platform/sim_ports/sim_executor.h"
#include "platform/sim_ports/sim_network.h"
#include "platform/sim_ports/sim_scheduler.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <numeric>
#include <string>
#include <utility>

namespace {

using namespace ostraka;
using namespace ostraka::gateway::grpc;

constexpr std::size_t kRequestBytesMax = 64;
constexpr base::Duration kTimeLimit = base::Duration::seconds(5);

// Returns each message. A message that starts with 'p' pauses the call for good.
class EchoHandler final : public CallHandler {
 public:
  EchoHandler(Call& call, bool is_stream) : call_(call), is_stream_(is_stream) {}

  void on_message(base::ByteView message) override {
    OSTRAKA_ASSERT(expects_input_ && message.size() <= kRequestBytesMax, "the message is allowed");
    call_.send(message);
    expects_input_ = is_stream_ && !message.starts_with('p');
    call_.set_paused(!expects_input_);
    if (!is_stream_) {
      call_.finish({});
    }
  }
  void on_half_close() override {
    OSTRAKA_ASSERT(std::exchange(expects_input_, false), "the call is neither paused nor finished");
    call_.finish({Code::aborted, std::string(call_.metadata("token"))});
  }

 private:
  Call& call_;
  bool is_stream_;
  bool expects_input_ = true;
};

class DiscardingReader final : public port::StreamHandler {
 public:
  std::size_t on_bytes(base::ByteView bytes) override { return bytes.size(); }
  void on_closed(const base::Error& /*reason*/) override {}
};

void add_routes(Server& server) {
  const auto copy = [](base::ByteView bytes) -> base::Result<std::string> {
    return std::string(bytes);
  };
  for (const bool is_stream : {false, true}) {
    const std::string path = is_stream ? "/s" : "/u";
    server.add({.path = path,
                .streams_requests = is_stream,
                .streams_responses = is_stream,
                .start = [is_stream](
                             Call& call) { return std::make_unique<EchoHandler>(call, is_stream); },
                .json_paths = {path},
                .request_from_json = copy,
                .response_to_json = copy});
  }
  server.add_page("/", [](std::string_view query, PageResponder respond) {
    respond({.body = std::string(query)});
  });
}

std::string expand_handshake(std::string bytes) {
  if (bytes.starts_with('W') || bytes.starts_with('w')) {
    bytes.replace(0, 1,
                  std::string(bytes.front() == 'W' ? "GET /s" : "GET /u") +
                      " HTTP/1.1\r\nHost: h\r\nUpgrade: websocket\r\nConnection: upgrade\r\n"
                      "Sec-WebSocket-Version: 13\r\n"
                      "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n");
  }
  return bytes;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) {
    return 0;
  }
  sim_ports::SimScheduler scheduler;
  sim_ports::SimFabric fabric(scheduler, 1);
  sim_ports::SimClock clock;
  sim_ports::SimExecutor executor(scheduler, clock, 1);
  sim_ports::SimNetwork network(fabric, executor, "h");
  const auto run = [&] { scheduler.run_until(scheduler.now() + base::Duration::milliseconds(5)); };
  http2::Library library;
  Server server(executor, library,
                {.streams_max = 4,
                 .message_bytes_max = kRequestBytesMax,
                 .request_bytes_max = 512,
                 .request_timeout = kTimeLimit,
                 .idle_timeout = kTimeLimit});
  add_routes(server);
  OSTRAKA_ASSERT(server.listen(network, "h:1").has_value(), "the address is free");
  DiscardingReader reader;
  std::unique_ptr<port::Stream> stream;
  network.connect("h:1", base::Instant::never(), [&](auto result) { stream = std::move(*result); });
  run();
  stream->start(reader);
  const std::string bytes = expand_handshake({data + 1, data + size});
  const std::size_t step = data[0] % 64U + 1U;
  const bool stays_silent = (data[0] & 64U) != 0;
  bool drains = (data[0] & 128U) != 0;
  for (std::size_t at = 0; at < bytes.size(); at += step) {
    if (at >= bytes.size() / 2 && std::exchange(drains, false)) {
      server.drain();
    }
    stream->write(base::ByteView(bytes).substr(at, step));
    run();
  }
  if (stays_silent) {
    scheduler.run_until(scheduler.now() + kTimeLimit + kTimeLimit + base::Duration::seconds(3));
  }
  stream->abort();
  run();
  OSTRAKA_ASSERT(server.stats().connections == 0 && server.stats().open_calls == 0,
                 "nothing outlives the client");
  for (const MethodStats& method : server.stats().methods) {
    OSTRAKA_ASSERT(method.started == std::reduce(method.ended.begin(), method.ended.end()),
                   "each call ends once");
  }
  return 0;
}
