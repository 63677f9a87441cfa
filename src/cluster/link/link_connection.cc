#include "cluster/link/link_connection.h"

#include "cluster/link/resp_link.h"
#include "codec/resp/resp_writer.h"

#include <algorithm>
#include <initializer_list>
#include <utility>

namespace ostraka::link {
namespace {

// A firewall may silently forget an idle connection, and the next call would then time out.
constexpr base::Duration kLinkIdleMax = base::Duration::seconds(30);

std::string link_command(std::initializer_list<base::ByteView> words) {
  std::string command;
  codec::RespWriter out(command, codec::RespProtocol::resp2);
  out.array(words.size());
  for (const base::ByteView word : words) {
    out.bulk(word);
  }
  return command;
}

}  // namespace

LinkConnection::LinkConnection(port::Executor& executor, port::Network& network, const Login& login,
                               std::string address, OnResult on_result)
    : executor_(executor),
      network_(network),
      login_(login),
      address_(std::move(address)),
      on_result_(std::move(on_result)),
      timer_(executor.make_timer([this] { on_timer(); })),
      reader_(kLinkReplyBytesMax) {}

LinkConnection::~LinkConnection() { drop_stream(); }

void LinkConnection::send(std::string_view command, std::string request, base::Instant deadline,
                          bool waits_for_progress) {
  command_ = command;
  request_ = std::move(request);
  deadline_ = deadline;
  waits_for_progress_ = waits_for_progress;
  awaits_reply_ = true;
  timer_->arm(deadline);
  if (stream_ != nullptr) {
    write_request();
    return;
  }
  network_.connect(address_, deadline, tasks_.guard([this](auto stream) {
    if (awaits_reply_) {
      on_connected(std::move(stream));
    }
  }));
}

// The request waits for the login's reply. After a failed login it might run as the default user,
// although the caller is told that it was refused.
void LinkConnection::on_connected(base::Result<std::unique_ptr<port::Stream>> stream) {
  if (!stream.has_value()) {
    finish(std::unexpected(std::move(stream).error()));
    return;
  }
  stream_ = *std::move(stream);
  is_open_ = true;
  stream_->start(*this);
  is_logging_in_ = !login_.password.empty();
  if (is_logging_in_) {
    stream_->write(link_command({"AUTH", login_.user, login_.password}));
  } else {
    write_request();
  }
}

void LinkConnection::write_request() {
  stream_->write(link_command({command_, std::exchange(request_, {})}));
}

std::size_t LinkConnection::on_bytes(base::ByteView bytes) {
  has_received_ = true;
  if (!awaits_reply_) {
    on_closed({base::ErrorCode::malformed, "a reply without a request"});
    return bytes.size();
  }
  base::Result<std::optional<codec::LinkReply>> read = reader_.read(bytes);
  if (!read.has_value()) {
    finish(std::unexpected(std::move(read).error()));
  } else if (std::optional<codec::LinkReply>& reply = *read; reply.has_value()) {
    on_reply(*std::move(reply));
  } else if (waits_for_progress_ && !is_logging_in_) {
    timer_->arm(std::max(deadline_, executor_.now() + kLinkReplyPauseMax));
  }
  return bytes.size();
}

void LinkConnection::on_reply(codec::LinkReply reply) {
  using Kind = codec::LinkReply::Kind;
  if (!std::exchange(is_logging_in_, false)) {
    if (reply.bytes.size() > codec::kStreamedLinkReplyAboveBytes) {
      drop_stream();  // the server is about to close it
    }
    finish(std::move(reply));
  } else if (reply.kind == Kind::status) {
    write_request();
  } else if (reply.kind == Kind::error) {
    base::Error error = codec::link_error_of(reply.bytes);
    error.context = "the login as '" + login_.user + "' failed: " + error.context;
    finish(std::unexpected(std::move(error)));
  } else {
    finish(base::fail(base::ErrorCode::malformed, "the reply to AUTH"));
  }
}

void LinkConnection::on_closed(const base::Error& reason) {
  drop_stream();
  if (result_.has_value()) {
    return;
  }
  // With TLS 1.3, a server refuses the client's certificate after the client's handshake has ended.
  // In all other cases the request may have run.
  const bool is_refused = reason.code == base::ErrorCode::unauthenticated && !has_received_;
  finish(base::fail(is_refused ? reason.code : base::ErrorCode::connection_closed, reason.context));
}

// The stream's callbacks only store the result, so that the owner never destroys a stream from
// within a call of that stream.
void LinkConnection::finish(base::Result<codec::LinkReply> result) {
  if (!result.has_value()) {
    drop_stream();
  }
  awaits_reply_ = false;
  result_ = std::move(result);
  timer_->arm(executor_.now());
}

void LinkConnection::drop_stream() {
  if (std::exchange(is_open_, false)) {
    stream_->abort();
  }
}

void LinkConnection::on_timer() {
  base::Result<codec::LinkReply> result =
      std::exchange(result_, std::nullopt).value_or(base::fail(base::ErrorCode::deadline_exceeded));
  awaits_reply_ = false;
  timer_->arm(executor_.now() + kLinkIdleMax);
  const OnResult on_result = on_result_;  // the call may destroy the connection
  on_result(std::move(result));
}

}  // namespace ostraka::link
