// A small blocking Redis client with pipelining.
//
// Threads: one. Errors: connection_refused (nothing was sent), connection_closed and
// deadline_exceeded (the outcome of requests already sent is unknown), malformed.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cli/client/socket.h"
#include "codec/resp/resp_reply.h"

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::client {

struct Reply {
  enum class Kind : std::uint8_t { nil, text, error, integer, array };
  Kind kind = Kind::nil;
  std::string text;  // simple and bulk strings, errors
  std::int64_t integer = 0;
  std::vector<Reply> items;

  [[nodiscard]] bool is_error() const { return kind == Kind::error; }
  // Whether this is the error that a server at its connection limit sends before it disconnects.
  [[nodiscard]] bool is_connection_limit() const {
    return is_error() && text.starts_with("ERR max number of clients");
  }
  [[nodiscard]] bool is_ok() const { return kind == Kind::text && text == "OK"; }
};

// Appends a request as RESP.
void append_request(std::string& out, std::span<const std::string_view> words);

class RedisClient {
 public:
  [[nodiscard]] static base::Result<RedisClient> connect(const std::string& address,
                                                         const std::string& password,
                                                         base::Duration limit,
                                                         const tls::Credentials* tls = nullptr);
  // An empty `user` is the default user. Errors: unauthenticated; busy at the connection limit.
  [[nodiscard]] base::Status log_in(std::string_view user, std::string_view password);
  // Sets the timeout of every later operation.
  void set_limit(base::Duration limit) const { socket_.set_limit(limit); }
  [[nodiscard]] base::Result<Reply> call(std::initializer_list<std::string_view> words);
  [[nodiscard]] base::Result<Reply> call(std::span<const std::string_view> words);
  // For pipelining: send several requests, then call receive() once for each.
  [[nodiscard]] base::Status send(std::string_view requests);
  [[nodiscard]] base::Result<Reply> receive();
  // As receive(), but passes a bulk string on as it arrives, and leaves Reply::text empty. The
  // first call of `on_part` has no bytes. After an error, the connection is unusable.
  using OnPart = std::function<base::Status(std::uint64_t total_bytes, std::string_view part)>;
  [[nodiscard]] base::Result<Reply> receive_in_parts(const OnPart& on_part);

 private:
  // Reads from the socket until `take` has a token. Its text is valid until the next read.
  [[nodiscard]] base::Result<codec::RespToken> read_token(decltype(&codec::take_resp_token) take);
  [[nodiscard]] base::Result<Reply> parse(int depth);
  [[nodiscard]] std::string_view unread() const { return std::string_view(in_).substr(at_); }

  Socket socket_;
  std::string in_;
  std::size_t at_ = 0;  // bytes of in_ already consumed
};

}  // namespace ostraka::client
