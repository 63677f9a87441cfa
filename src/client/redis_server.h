// Where a Redis server is, ours or another, and how to get in.
//
// Threads: one.
#pragma once

#include "base/result.h"
#include "client/redis_client.h"
#include "tls/credentials.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>

namespace ostraka::client {

struct RedisServer {
  std::string address;
  std::string user;  // empty: the default one
  std::string password;
  std::shared_ptr<const tls::Credentials> tls;  // null: without

  // Errors: as RedisClient::connect().
  [[nodiscard]] base::Result<RedisClient> connect(base::Duration limit) const;
};

// redis://[[USER]:PASSWORD@]HOST:PORT, or rediss:// for TLS, which the caller adds. Errors:
// invalid_argument.
[[nodiscard]] base::Result<RedisServer> parse_redis_url(const std::string& url);
[[nodiscard]] inline bool asks_for_tls(std::string_view url) {
  return url.starts_with("rediss://");
}

// Milliseconds since 1970, as Redis tells deadlines.
[[nodiscard]] std::int64_t now_ms();

// Of one word of a command, as our nodes take it.
inline constexpr std::size_t kArgumentBytesMax = std::size_t{64} << 20;
inline constexpr std::string_view kArgumentTooLong = "longer than 64 MB";

// An error reply for what passes by itself: the same request may be done later, or may have been.
[[nodiscard]] bool is_retryable(std::string_view error);
// One of a server that is too old for the command.
[[nodiscard]] bool is_unknown_command(std::string_view error);

// Begins the refusal of an answer with too much in it.
inline constexpr std::string_view kTooLarge = "ERR more elements than one command";
// `ask` for a page of `count`, and for a tenth of it again where that is too much.
[[nodiscard]] base::Result<Reply> ask_page(
    std::uint64_t& count, const std::function<base::Result<Reply>(std::uint64_t count)>& ask);

// An error reply as a result.
[[nodiscard]] base::Result<Reply> ask(RedisClient& client,
                                      std::initializer_list<std::string_view> words);

}  // namespace ostraka::client
