#include "cli/client/redis_client.h"

#include <fmt/format.h>

#include <charconv>

namespace ostraka::client {

namespace {

constexpr int kDepthMax = 8;
constexpr std::int64_t kItemsMax = 1 << 20;

base::Error malformed() { return {base::ErrorCode::malformed, "malformed reply from the server"}; }

base::Result<std::int64_t> parse_integer(std::string_view text) {
  std::int64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc{} || end != text.data() + text.size()) {
    return std::unexpected(malformed());
  }
  return value;
}

}  // namespace

void append_request(std::string& out, std::span<const std::string_view> words) {
  out += fmt::format("*{}\r\n", words.size());
  for (const std::string_view word : words) {
    out += fmt::format("${}\r\n", word.size());
    out += word;
    out += "\r\n";
  }
}

base::Result<RedisClient> RedisClient::connect(const std::string& address,
                                               const std::string& password, base::Duration limit,
                                               const tls::Credentials* tls) {
  RedisClient client;
  OSTRAKA_ASSIGN(client.socket_, Socket::connect(address, limit, tls));
  if (!password.empty()) {
    OSTRAKA_TRY(client.log_in({}, password));
  }
  return client;
}

base::Status RedisClient::log_in(std::string_view user, std::string_view password) {
  OSTRAKA_ASSIGN(const Reply reply,
                 user.empty() ? call({"AUTH", password}) : call({"AUTH", user, password}));
  if (reply.is_ok()) {
    return {};
  }
  // A secret that reaches the environment from a file keeps its line ending, which a server drops
  // when it reads that file. The exact password goes first, because it may really end like this.
  if (reply.text.starts_with("WRONGPASS") && password.ends_with('\n')) {
    return log_in(user, password.substr(0, password.find_last_not_of("\r\n") + 1));
  }
  return base::fail(
      reply.is_connection_limit() ? base::ErrorCode::busy : base::ErrorCode::unauthenticated,
      reply.text);
}

base::Result<Reply> RedisClient::call(std::initializer_list<std::string_view> words) {
  return call(std::span<const std::string_view>(words.begin(), words.size()));
}

base::Result<Reply> RedisClient::call(std::span<const std::string_view> words) {
  std::string request;
  append_request(request, words);
  OSTRAKA_TRY(send(request));
  return receive();
}

base::Status RedisClient::send(std::string_view requests) { return socket_.write(requests); }

base::Result<Reply> RedisClient::receive() {
  if (at_ > 0 && at_ == in_.size()) {
    in_.clear();
    at_ = 0;
  }
  return parse(0);
}

base::Result<Reply> RedisClient::receive_in_parts(const OnPart& on_part) {
  const std::size_t start = at_;
  OSTRAKA_ASSIGN(const std::string head, line());
  OSTRAKA_ASSIGN(const std::int64_t length,
                 head.starts_with('$') ? parse_integer(std::string_view(head).substr(1)) : -1);
  if (length < 0) {
    at_ = start;
    return parse(0);
  }
  const auto total = static_cast<std::uint64_t>(length);
  OSTRAKA_TRY(on_part(total, {}));
  for (std::uint64_t left = total; left > 0;) {
    if (at_ == in_.size()) {
      in_.clear();
      at_ = 0;
      OSTRAKA_TRY(socket_.read_some(in_));
      continue;
    }
    const std::string_view part = std::string_view(in_).substr(at_, left);
    OSTRAKA_TRY(on_part(total, part));
    at_ += part.size();
    left -= part.size();
  }
  OSTRAKA_ASSIGN(const std::string end, line());
  if (!end.empty()) {
    return std::unexpected(malformed());
  }
  Reply reply;
  reply.kind = Reply::Kind::text;
  return reply;
}

base::Result<std::string> RedisClient::line() {
  for (std::size_t searched = at_;;) {
    const std::size_t end = in_.find("\r\n", searched);
    if (end != std::string::npos) {
      std::string out = in_.substr(at_, end - at_);
      at_ = end + 2;
      return out;
    }
    searched = in_.size() > at_ ? in_.size() - 1 : at_;
    OSTRAKA_TRY(socket_.read_some(in_));
  }
}

base::Result<Reply> RedisClient::parse(int depth) {
  OSTRAKA_ASSIGN(const std::string head, line());
  if (head.empty() || depth > kDepthMax) {
    return std::unexpected(malformed());
  }
  const std::string_view rest = std::string_view(head).substr(1);
  Reply reply;
  switch (head.front()) {
    case '+':
      reply.kind = Reply::Kind::text;
      reply.text = rest;
      return reply;
    case '-':
      reply.kind = Reply::Kind::error;
      reply.text = rest;
      return reply;
    case ':': {
      reply.kind = Reply::Kind::integer;
      OSTRAKA_ASSIGN(reply.integer, parse_integer(rest));
      return reply;
    }
    case '$': {
      OSTRAKA_ASSIGN(const std::int64_t length, parse_integer(rest));
      if (length < 0) {
        return reply;
      }
      const std::size_t size = static_cast<std::size_t>(length);
      while (in_.size() < at_ + size + 2) {
        OSTRAKA_TRY(socket_.read_some(in_));
      }
      reply.kind = Reply::Kind::text;
      reply.text = in_.substr(at_, size);
      at_ += size + 2;
      return reply;
    }
    case '*': {
      OSTRAKA_ASSIGN(const std::int64_t count, parse_integer(rest));
      if (count > kItemsMax) {
        return std::unexpected(malformed());
      }
      reply.kind = count < 0 ? Reply::Kind::nil : Reply::Kind::array;
      for (std::int64_t i = 0; i < count; ++i) {
        OSTRAKA_ASSIGN(Reply item, parse(depth + 1));
        reply.items.push_back(std::move(item));
      }
      return reply;
    }
    default:
      return std::unexpected(malformed());
  }
}

}  // namespace ostraka::client
