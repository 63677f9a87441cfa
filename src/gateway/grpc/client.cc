#include "gateway/grpc/client.h"

#include "gateway/grpc/internal/byte_queue.h"
#include "gateway/grpc/internal/grpc_wire.h"
#include "port/task/task_group.h"

#include <array>
#include <limits>
#include <map>
#include <optional>
#include <set>

namespace ostraka::gateway::grpc {
namespace {

using port::Http2StreamId;

struct ClientCall {
  // A unary call has only on_response, and a streaming call has the other two.
  Client::OnResponse on_response = {};
  Client::OnMessage on_message = {};
  Client::OnEnd on_end = {};
  base::Instant deadline = base::Instant::never();
  ByteQueue output = {};
  ByteQueue input = {};
  std::optional<std::string> response = {};
  Status status = {.code = Code::internal};
  std::size_t unconsumed_bytes = 0;
  bool has_status = false;
  bool is_half_closed = false;
  bool is_paused = false;
  // No callback follows. The call stays until its stream closes, because a callback may be running.
  bool has_ended = false;
};

Status final_status(const ClientCall& call) {
  if (!call.has_status) {
    return {Code::internal, "the response has no gRPC status"};
  }
  const bool lacks_response = call.on_response != nullptr && !call.response.has_value();
  if (call.status.code == Code::ok && (lacks_response || !call.input.empty())) {
    return {Code::internal, "the response ended without a complete message"};
  }
  return call.status;
}

}  // namespace

// Every entry from the executor or the socket holds a reference, so a callback may destroy the
// Client.
class Client::Impl final : public port::StreamHandler,
                           public port::Http2Handler,
                           public std::enable_shared_from_this<Impl> {
 public:
  Impl(port::Executor& executor, port::Http2& http2, std::unique_ptr<port::Stream> stream,
       std::string authority, std::uint32_t window_bytes)
      : executor_(executor),
        stream_(std::move(stream)),
        authority_(std::move(authority)),
        session_(
            http2.make_session({.is_server = false, .stream_window_bytes = window_bytes}, *this)),
        timer_(executor.make_timer([this] { shared_from_this()->expire_calls(); })) {}

  void start() {
    stream_->start(*this);
    schedule_flush();
  }
  void abandon() {
    is_abandoned_ = true;
    stream_.reset();
    timer_->disarm();
  }
  [[nodiscard]] bool is_closed() const { return stream_ == nullptr; }

  CallId open(std::string_view path, ClientCall call, const CallOptions& options);
  void send(CallId id, base::ByteView message);
  void half_close(CallId id);
  void set_paused(CallId id, bool is_paused);
  void cancel(CallId id);

  std::size_t on_bytes(base::ByteView bytes) override;
  void on_closed(const base::Error& reason) override { shared_from_this()->fail(reason.context); }

  void on_header(Http2StreamId id, port::Http2Header header) override;
  void on_headers_end(Http2StreamId /*id*/) override {}
  void on_data(Http2StreamId id, base::ByteView bytes) override;
  void on_remote_end(Http2StreamId id) override {
    if (const ClientCall* const call = active(id)) {
      end(id, final_status(*call));
    }
  }
  void on_stream_closed(Http2StreamId id, port::Http2Error error) override;
  [[nodiscard]] port::Http2Body body(Http2StreamId id) override {
    const ClientCall& call = calls_.at(id);
    return {.ready_bytes = call.output.size(), .is_complete = call.is_half_closed};
  }
  void take_body(Http2StreamId id, std::size_t bytes, std::string& out) override {
    ByteQueue& output = calls_.at(id).output;
    out.append(output.view().substr(0, bytes));
    output.drop(bytes);
  }

 private:
  // Null if the call has ended.
  [[nodiscard]] ClientCall* active(CallId id);
  [[nodiscard]] base::Result<Http2StreamId> request(std::string_view path,
                                                    const CallOptions& options);
  void end(CallId id, const Status& status);
  void reset(CallId id);
  void fail(const std::string& reason);
  void expire_calls();
  void schedule_flush();
  void flush();

  port::Executor& executor_;
  std::unique_ptr<port::Stream> stream_;  // null: closed
  std::string authority_;
  std::unique_ptr<port::Http2Session> session_;
  std::unique_ptr<port::Timer> timer_;
  // By stream. A call that got no stream has a negative identifier.
  std::map<CallId, ClientCall> calls_;
  std::set<std::pair<base::Instant, CallId>> deadlines_;
  std::vector<port::Http2Header> headers_;  // reused by each request
  std::string frames_;                      // reused by each flush
  CallId last_refused_id_ = 0;
  bool is_flush_scheduled_ = false;
  bool is_abandoned_ = false;
  port::TaskGroup tasks_{executor_};
};

ClientCall* Client::Impl::active(CallId id) {
  const auto found = calls_.find(id);
  return is_abandoned_ || found == calls_.end() || found->second.has_ended ? nullptr
                                                                           : &found->second;
}

base::Result<Http2StreamId> Client::Impl::request(std::string_view path,
                                                  const CallOptions& options) {
  if (is_closed()) {
    return base::fail(base::ErrorCode::connection_closed, "the connection is closed");
  }
  headers_ = {{":method", "POST"},
              {":scheme", "http"},
              {":path", path},
              {":authority", authority_},
              {"content-type", kGrpcContentType},
              {"te", "trailers"}};
  std::string timeout;
  if (options.deadline != base::Instant::never()) {
    timeout = encode_timeout(options.deadline - executor_.now());
    headers_.push_back({"grpc-timeout", timeout});
  }
  for (const auto& [name, value] : options.metadata) {
    headers_.push_back({name, value});
  }
  return session_->request(headers_);
}

Client::CallId Client::Impl::open(std::string_view path, ClientCall call,
                                  const CallOptions& options) {
  const base::Result<Http2StreamId> stream = request(path, options);
  const CallId id = stream.has_value() ? *stream : --last_refused_id_;
  call.deadline = options.deadline;
  calls_.emplace(id, std::move(call));
  if (!stream.has_value()) {
    tasks_.post([this, id, reason = stream.error().context] {
      const auto self = shared_from_this();
      end(id, {Code::unavailable, reason});
      calls_.erase(id);
    });
    return id;
  }
  if (options.deadline != base::Instant::never()) {
    deadlines_.emplace(options.deadline, id);
    timer_->arm(deadlines_.begin()->first);
  }
  schedule_flush();
  return id;
}

void Client::Impl::send(CallId id, base::ByteView message) {
  ClientCall* const call = active(id);
  if (call != nullptr && id > 0 && !call->is_half_closed) {
    const std::array<char, kPrefixBytes> prefix = message_prefix(message.size());
    call->output.append({prefix.data(), prefix.size()}, message);
    session_->resume(static_cast<Http2StreamId>(id));
    schedule_flush();
  }
}

void Client::Impl::half_close(CallId id) {
  if (ClientCall* const call = active(id); call != nullptr && id > 0) {
    call->is_half_closed = true;
    session_->resume(static_cast<Http2StreamId>(id));
    schedule_flush();
  }
}

void Client::Impl::set_paused(CallId id, bool is_paused) {
  ClientCall* const call = active(id);
  if (call == nullptr) {
    return;
  }
  call->is_paused = is_paused;
  if (!is_paused && call->unconsumed_bytes > 0) {
    session_->consume(static_cast<Http2StreamId>(id), std::exchange(call->unconsumed_bytes, 0));
    schedule_flush();
  }
}

void Client::Impl::cancel(CallId id) {
  if (ClientCall* const call = active(id)) {
    call->has_ended = true;
    deadlines_.erase({call->deadline, id});
    reset(id);
  }
}

void Client::Impl::reset(CallId id) {
  if (id > 0) {
    session_->reset(static_cast<Http2StreamId>(id), port::Http2Error::cancel);
    schedule_flush();
  }
}

void Client::Impl::end(CallId id, const Status& status) {
  ClientCall* const call = active(id);
  if (call == nullptr) {
    return;
  }
  call->has_ended = true;
  deadlines_.erase({call->deadline, id});
  if (call->on_response == nullptr) {
    call->on_end(status);
  } else {
    call->on_response(status, status.code == Code::ok ? *call->response : base::ByteView());
  }
}

std::size_t Client::Impl::on_bytes(base::ByteView bytes) {
  const auto self = shared_from_this();
  if (const base::Status status = session_->receive(bytes); !status.has_value()) {
    fail(status.error().context);
  }
  schedule_flush();
  return bytes.size();
}

void Client::Impl::on_header(Http2StreamId id, port::Http2Header header) {
  ClientCall* const call = header.name.starts_with("grpc-") ? active(id) : nullptr;
  if (call != nullptr && header.name == "grpc-status") {
    call->status.code = decode_code(header.value);
    call->has_status = true;
  } else if (call != nullptr && header.name == "grpc-message") {
    call->status.message = decode_status_message(header.value);
  }
}

void Client::Impl::on_data(Http2StreamId id, base::ByteView bytes) {
  ClientCall* const call = active(id);
  if (call == nullptr) {
    return;
  }
  call->unconsumed_bytes += bytes.size();
  call->input.append(bytes);
  base::ByteView in = call->input.view();
  while (!call->has_ended && !is_abandoned_) {
    const NextMessage next = take_message(in, kMessageBytesMax);
    if (!next.has_value()) {
      reset(id);
      end(id, next.error());
    } else if (!next->has_value()) {
      break;
    } else if (call->on_response != nullptr) {
      call->response = **next;
    } else {
      call->on_message(**next);
    }
  }
  call->input.drop(call->input.size() - in.size());
  set_paused(id, call->is_paused);
}

void Client::Impl::on_stream_closed(Http2StreamId id, port::Http2Error error) {
  if (active(id) != nullptr) {
    end(id, {error == port::Http2Error::refused ? Code::unavailable : Code::internal,
             "the stream was reset with error " + std::to_string(std::to_underlying(error))});
  }
  calls_.erase(id);
}

void Client::Impl::fail(const std::string& reason) {
  stream_.reset();
  // Calls that the callbacks start have negative identifiers, and end later.
  for (auto next = calls_.upper_bound(0); next != calls_.end(); next = calls_.erase(next)) {
    end(next->first, {Code::unavailable, reason});
  }
}

void Client::Impl::expire_calls() {
  const base::Instant now = executor_.now();
  while (!is_abandoned_ && !deadlines_.empty()) {
    const auto [deadline, id] = *deadlines_.begin();
    if (deadline > now) {
      timer_->arm(deadline);
      return;
    }
    reset(id);
    end(id, {Code::deadline_exceeded, "context deadline exceeded"});
  }
}

void Client::Impl::schedule_flush() {
  if (!is_closed() && !std::exchange(is_flush_scheduled_, true)) {
    executor_.post_end_of_turn(tasks_.guard([this] { shared_from_this()->flush(); }));
  }
}

// The server's flow-control window bounds the socket's queue.
void Client::Impl::flush() {
  is_flush_scheduled_ = false;
  if (is_closed()) {
    return;
  }
  frames_.clear();
  const base::Status status = session_->produce(frames_, std::numeric_limits<std::size_t>::max());
  if (!is_closed() && !frames_.empty()) {
    stream_->write(base::ByteView(frames_));
  }
  if (!status.has_value()) {
    fail(status.error().context);
  } else if (session_->is_finished()) {
    fail("the server has ended the connection");
  }
}

Client::Client(port::Executor& executor, port::Http2& http2, std::unique_ptr<port::Stream> stream,
               std::string authority, std::uint32_t window_bytes)
    : impl_(std::make_shared<Impl>(executor, http2, std::move(stream), std::move(authority),
                                   window_bytes)) {
  impl_->start();
}

Client::~Client() { impl_->abandon(); }

Client::CallId Client::call(std::string_view path, base::ByteView request, OnResponse on_response,
                            const CallOptions& options) {
  const CallId id = impl_->open(path, {.on_response = std::move(on_response)}, options);
  impl_->send(id, request);
  impl_->half_close(id);
  return id;
}

Client::CallId Client::open(std::string_view path, OnMessage on_message, OnEnd on_end,
                            const CallOptions& options) {
  return impl_->open(path, {.on_message = std::move(on_message), .on_end = std::move(on_end)},
                     options);
}

void Client::send(CallId call, base::ByteView message) { impl_->send(call, message); }

void Client::half_close(CallId call) { impl_->half_close(call); }

void Client::set_paused(CallId call, bool is_paused) { impl_->set_paused(call, is_paused); }

void Client::cancel(CallId call) { impl_->cancel(call); }

bool Client::is_closed() const { return impl_->is_closed(); }

}  // namespace ostraka::gateway::grpc
