#include "cli/chunk_store/connections.h"

#include <fmt/format.h>

#include <chrono>
#include <thread>
#include <utility>

namespace ostraka::chunk_store {
namespace {

constexpr std::chrono::milliseconds kChunkRetryPause{200};

base::Status status_of(const client::Reply& reply) {
  if (!reply.is_error()) {
    return {};
  }
  const std::string& text = reply.text;
  return base::fail(client::is_retryable(text) ? base::ErrorCode::busy
                    : text.starts_with("NOAUTH") || text.starts_with("NOPERM")
                        ? base::ErrorCode::permission_denied
                    : text.starts_with("ERR DB index") ? base::ErrorCode::invalid_argument
                                                       : base::ErrorCode::io_error,
                    text);
}

}  // namespace

base::Result<client::RedisClient> Connections::take() {
  {
    const std::scoped_lock lock(mutex_);
    if (!idle_.empty()) {
      client::RedisClient client = std::move(idle_.back());
      idle_.pop_back();
      return client;
    }
  }
  const client::RedisServer& server = options_.servers[server_ % options_.servers.size()];
  OSTRAKA_ASSIGN(client::RedisClient client, server.connect(options_.reply_limit));
  OSTRAKA_ASSIGN(const client::Reply selected, client.call({"SELECT", options_.database}));
  OSTRAKA_TRY(status_of(selected));
  return client;
}

// After an error the connection is dropped, because replies may still be on their way.
base::Result<std::vector<client::Reply>> Connections::call_once(const Pipeline& requests) {
  OSTRAKA_ASSIGN(client::RedisClient client, take());
  OSTRAKA_TRY(client.send(requests.bytes()));
  std::vector<client::Reply> replies(requests.count());
  for (client::Reply& reply : replies) {
    OSTRAKA_ASSIGN(reply, client.receive());
    OSTRAKA_TRY(status_of(reply));
  }
  const std::scoped_lock lock(mutex_);
  idle_.push_back(std::move(client));
  return replies;
}

base::Result<std::vector<client::Reply>> Connections::call(const Pipeline& requests) {
  const auto deadline = std::chrono::steady_clock::now() +
                        std::chrono::milliseconds(options_.retry_limit.as_milliseconds());
  for (;; ++server_) {
    base::Result<std::vector<client::Reply>> replies = call_once(requests);
    if (replies.has_value()) {
      return replies;
    }
    const base::Error& error = replies.error();
    if (!base::is_retryable(error.code)) {
      const bool is_denied = error.code == base::ErrorCode::unauthenticated;
      return base::fail(is_denied ? base::ErrorCode::permission_denied : error.code,
                        fmt::format("{}: {}", options_.url, error.context));
    }
    if (std::chrono::steady_clock::now() >= deadline) {
      return base::fail(base::ErrorCode::deadline_exceeded,
                        fmt::format("{} is unavailable: {}", options_.url, error.to_string()));
    }
    std::this_thread::sleep_for(kChunkRetryPause);
  }
}

base::Result<client::Reply> Connections::call(std::initializer_list<std::string_view> words) {
  OSTRAKA_ASSIGN(std::vector<client::Reply> replies, call(Pipeline().add(words)));
  return std::move(replies.front());
}

}  // namespace ostraka::chunk_store
