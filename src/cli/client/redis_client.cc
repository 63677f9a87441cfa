#include "cli/client/redis_client.h"

#include "codec/resp/resp_writer.h"

namespace ostraka::client {

namespace {

using codec::RespType;

constexpr int kDepthMax = 8;
constexpr std::int64_t kItemsMax = 1 << 20;

base::Error malformed() { return {base::ErrorCode::malformed, "malformed reply from the server"}; }

}  // namespace

void append_request(std::string& out, std::span<const std::string_view> words) {
  codec::RespWriter request(out, codec::RespProtocol::resp2);
  request.array(words.size());
  for (const std::string_view word : words) {
    request.bulk(word);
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
  OSTRAKA_ASSIGN(const codec::RespToken header, read_token(codec::take_resp_header));
  if (header.type != RespType::bulk || header.is_null()) {
    at_ = start;
    return parse(0);
  }
  const auto total = static_cast<std::uint64_t>(header.number);
  OSTRAKA_TRY(on_part(total, {}));
  for (std::uint64_t left = total; left > 0;) {
    if (at_ == in_.size()) {
      in_.clear();
      at_ = 0;
      OSTRAKA_TRY(socket_.read_some(in_));
      continue;
    }
    const std::string_view part = unread().substr(0, left);
    OSTRAKA_TRY(on_part(total, part));
    at_ += part.size();
    left -= part.size();
  }
  constexpr std::string_view kEnd = "\r\n";
  while (unread().size() < kEnd.size()) {
    OSTRAKA_TRY(socket_.read_some(in_));
  }
  if (!unread().starts_with(kEnd)) {
    return std::unexpected(malformed());
  }
  at_ += kEnd.size();
  Reply reply;
  reply.kind = Reply::Kind::text;
  return reply;
}

base::Result<codec::RespToken> RedisClient::read_token(decltype(&codec::take_resp_token) take) {
  for (codec::RespToken token;;) {
    std::string_view rest = unread();
    const codec::RespParse parsed = take(rest, token, {});
    if (parsed == codec::RespParse::complete) {
      at_ = in_.size() - rest.size();
      return token;
    }
    if (parsed != codec::RespParse::incomplete) {
      return std::unexpected(malformed());
    }
    OSTRAKA_TRY(socket_.read_some(in_));
  }
}

base::Result<Reply> RedisClient::parse(int depth) {
  OSTRAKA_ASSIGN(const codec::RespToken token, read_token(codec::take_resp_token));
  if (depth > kDepthMax) {
    return std::unexpected(malformed());
  }
  Reply reply;
  if (token.is_null()) {
    return reply;
  }
  if (token.type == RespType::status || token.type == RespType::bulk) {
    reply.kind = Reply::Kind::text;
    reply.text = token.text;
  } else if (token.type == RespType::error) {
    reply.kind = Reply::Kind::error;
    reply.text = token.text;
  } else if (token.type == RespType::integer) {
    reply.kind = Reply::Kind::integer;
    reply.integer = token.number;
  } else if (token.type == RespType::array && token.number <= kItemsMax) {
    reply.kind = Reply::Kind::array;
    for (std::int64_t i = 0; i < token.number; ++i) {
      OSTRAKA_ASSIGN(Reply item, parse(depth + 1));
      reply.items.push_back(std::move(item));
    }
  } else {
    return std::unexpected(malformed());
  }
  return reply;
}

}  // namespace ostraka::client
