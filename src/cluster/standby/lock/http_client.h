// Posts JSON to one of several equivalent HTTP servers, over a connection that it keeps open.
//
// Threads: one reactor. Callbacks run in a later turn, and may destroy the client. Destruction runs
// no callbacks.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "codec/http/response_parser.h"
#include "port/executor.h"
#include "port/network.h"
#include "port/task/task_group.h"

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::standby {

using HttpReply = codec::HttpReply;

struct HttpEndpoint {
  std::string address;  // HOST:PORT
  bool is_secure = false;
  friend bool operator==(const HttpEndpoint&, const HttpEndpoint&) = default;
};

// Accepts http://HOST:PORT and https://HOST:PORT. Errors: invalid_argument.
[[nodiscard]] base::Result<HttpEndpoint> parse_lock_url(std::string_view url);

// All outlive their users.
struct HttpPorts {
  port::Executor& executor;
  port::Network& plain_network;
  port::Network* secure_network;  // null: https is unsupported
};

class HttpClient final : private port::StreamHandler {
 public:
  // Errors, which name the URL: those of the network and of the parser; deadline_exceeded;
  // invalid_argument, unsupported (the URL).
  using OnReply = std::move_only_function<void(base::Result<HttpReply>)>;

  // `urls` must not be empty.
  HttpClient(const HttpPorts& ports, std::vector<std::string> urls, base::Duration timeout);

  // Sends the request once. One request at a time. After an error, or a status from 500 on, the
  // next request goes to the next URL. `authorization` may be empty, and has no control characters.
  void post(std::string_view path, std::string_view authorization, std::string_view body,
            OnReply on_reply);

 private:
  std::size_t on_bytes(base::ByteView bytes) override;
  void on_closed(const base::Error& reason) override;
  void connect(const HttpEndpoint& endpoint, std::string request);
  void disconnect();
  // Only the first outcome of a request counts.
  void conclude(base::Result<HttpReply> outcome);
  void on_timer();

  const HttpPorts ports_;
  const std::vector<std::string> urls_;
  const base::Duration timeout_;
  std::size_t current_ = 0;
  std::unique_ptr<port::Stream> stream_;
  bool is_usable_ = false;  // `stream_` is open, and its next bytes answer the next request
  std::optional<codec::HttpResponseParser> parser_;
  OnReply on_reply_;
  std::optional<base::Result<HttpReply>> outcome_;
  std::unique_ptr<port::Timer> timer_;
  port::TaskGroup connecting_;  // cancelled when the attempt is abandoned
};

}  // namespace ostraka::standby
