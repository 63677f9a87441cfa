// HTTP/2: each stream is an exchange. Responses wait in their streams, and the session takes from
// them once per turn, as far as flow control and the socket allow.
#include "base/assert.h"
#include "gateway/grpc/internal/byte_queue.h"
#include "gateway/grpc/internal/connection.h"
#include "gateway/grpc/internal/dispatch.h"
#include "gateway/grpc/internal/exchange.h"
#include "gateway/grpc/internal/transport.h"
#include "port/http2.h"

#include <algorithm>
#include <array>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::gateway::grpc {
namespace {

using port::Http2StreamId;

// A stream stops being writable when it has queued this much, or when it writes while all streams
// of its connection have queued kConnectionQueueBytes. An empty stream is always writable, so
// streams that the client does not read cannot stop the others.
constexpr std::size_t kStreamQueueBytes = 256U << 10;
constexpr std::size_t kConnectionQueueBytes = 4U << 20;
// Larger output is handed to the socket instead of being copied.
constexpr std::size_t kCopiedBytesMax = 128U << 10;
// A reset frees a stream at once, but not the work that it started (CVE-2023-44487). A client may
// reset all its streams twice in a second, because calls often time out together.
constexpr base::Duration kResetPeriod = base::Duration::seconds(1);
constexpr std::size_t kResetsMin = 1000;

// What the streams of a connection share.
struct SharedByStreams {
  Connection& connection;
  std::unique_ptr<port::Http2Session> session = {};
  std::vector<Http2StreamId> to_wake = {};
  std::size_t request_bytes = 0;
  std::size_t response_bytes = 0;
  std::size_t open_responses = 0;
};

class Http2Exchange final : public Exchange {
 public:
  Http2Exchange(SharedByStreams& shared, Http2StreamId id)
      : shared_(shared), id_(id), opened_at_(shared.connection.received_at()) {
    ++shared_.open_responses;
  }
  ~Http2Exchange() override {
    handler_.reset();
    shared_.request_bytes -= head_.bytes() + held_bytes_;
    shared_.response_bytes -= output_.size();
    shared_.open_responses -= has_ended_ ? 0 : 1;
  }

  [[nodiscard]] Connection& connection() const override { return shared_.connection; }
  [[nodiscard]] const RequestHead& head() const override { return head_; }
  [[nodiscard]] bool is_http2() const override { return true; }
  void respond(const codec::HttpResponse& response) override;
  void begin(std::string_view content_type) override;
  void write(base::ByteView prefix, base::ByteView bytes) override;
  void end(std::span<const port::Http2Header> trailers) override;
  [[nodiscard]] bool is_writable() const override { return !is_blocked_; }
  void consume(std::size_t bytes) override { shared_.session->consume(id_, bytes); }
  [[nodiscard]] bool hold(std::size_t bytes) override;
  void wake() override;

  void on_header(port::Http2Header header);
  void on_headers_end();
  void on_wake();
  [[nodiscard]] port::Http2Body body();
  void take_body(std::size_t bytes, std::string& out);
  // Null if the request was answered by its headers alone.
  [[nodiscard]] ExchangeHandler* handler() const { return handler_.get(); }
  // When the headers began to arrive; never() once they are complete.
  [[nodiscard]] base::Instant awaits_head_since() const {
    return has_head_ ? base::Instant::never() : opened_at_;
  }

 private:
  void resume();

  SharedByStreams& shared_;
  Http2StreamId id_;
  base::Instant opened_at_;
  RequestHead head_;
  ByteQueue output_;
  std::span<const port::Http2Header> trailers_;
  std::size_t held_bytes_ = 0;
  bool has_head_ = false;
  bool has_ended_ = false;
  bool is_blocked_ = false;
  bool is_deferred_ = false;  // the session waits for resume()
  bool is_waking_ = false;
  std::unique_ptr<ExchangeHandler> handler_;
};

void Http2Exchange::on_header(port::Http2Header header) {
  if (!has_head_) {  // a request's trailers mean nothing here
    const std::size_t before = head_.bytes();
    head_.add(header.name, header.value);
    shared_.request_bytes += head_.bytes() - before;
  }
}

void Http2Exchange::on_headers_end() {
  if (!std::exchange(has_head_, true)) {
    handler_ = dispatch(*this);
  }
}

void Http2Exchange::respond(const codec::HttpResponse& response) {
  const std::string status = std::to_string(response.status);
  std::vector<port::Http2Header> headers = {{":status", status},
                                            {"content-type", response.content_type}};
  for (const auto& [name, value] : response.headers) {
    headers.push_back({name, value});
  }
  const bool has_body = !response.body.empty() && head_.find(":method") != "HEAD";
  shared_.session->respond(id_, headers, has_body);
  if (has_body) {
    write({}, response.body);
  }
  end({});
}

void Http2Exchange::begin(std::string_view content_type) {
  const std::array<port::Http2Header, 2> headers = {
      {{":status", "200"}, {"content-type", content_type}}};
  shared_.session->respond(id_, headers, true);
}

void Http2Exchange::write(base::ByteView prefix, base::ByteView bytes) {
  OSTRAKA_ASSERT(!has_ended_, "nothing follows the end of a response");
  output_.append(prefix, bytes);
  shared_.response_bytes += prefix.size() + bytes.size();
  is_blocked_ = is_blocked_ || output_.size() >= kStreamQueueBytes ||
                shared_.response_bytes >= kConnectionQueueBytes;
  resume();
}

void Http2Exchange::end(std::span<const port::Http2Header> trailers) {
  OSTRAKA_ASSERT(!has_ended_, "a response ends once");
  has_ended_ = true;
  --shared_.open_responses;
  trailers_ = trailers;
  resume();
}

void Http2Exchange::resume() {
  if (std::exchange(is_deferred_, false)) {
    shared_.session->resume(id_);
  }
  shared_.connection.schedule_flush();
}

port::Http2Body Http2Exchange::body() {
  is_deferred_ = output_.empty() && !has_ended_;
  return {.ready_bytes = output_.size(), .is_complete = has_ended_, .trailers = trailers_};
}

void Http2Exchange::take_body(std::size_t bytes, std::string& out) {
  out.append(output_.view().substr(0, bytes));
  output_.drop(bytes);
  shared_.response_bytes -= bytes;
  if (is_blocked_ && output_.empty()) {
    is_blocked_ = false;
    wake();
  }
}

bool Http2Exchange::hold(std::size_t bytes) {
  const bool grows = bytes > held_bytes_;
  shared_.request_bytes = shared_.request_bytes - held_bytes_ + bytes;
  held_bytes_ = bytes;
  return !grows || shared_.request_bytes <= connection().context().options.request_bytes_max;
}

void Http2Exchange::wake() {
  if (!std::exchange(is_waking_, true)) {
    shared_.to_wake.push_back(id_);
    shared_.connection.schedule_flush();
  }
}

void Http2Exchange::on_wake() {
  is_waking_ = false;
  if (handler_ != nullptr) {
    handler_->on_wake();
  }
}

class Http2Transport final : public Transport, public port::Http2Handler {
 public:
  explicit Http2Transport(Connection& connection) : shared_{.connection = connection} {
    Context& context = connection.context();
    shared_.session = context.http2.make_session(
        {.streams_max = context.options.streams_max, .header_bytes_max = RequestHead::kBytesMax},
        *this);
  }

  [[nodiscard]] std::size_t on_bytes(base::ByteView bytes) override;
  void flush() override;
  void check_time(base::Instant now) override;
  void retire() override { shared_.session->go_away(); }
  void drain_calls() override;
  [[nodiscard]] bool has_calls() const override { return shared_.open_responses > 0; }
  [[nodiscard]] std::size_t held_bytes() const override {
    return shared_.request_bytes + shared_.response_bytes;
  }

  void on_stream_opened(Http2StreamId id) override {
    latest_ = &streams_.try_emplace(streams_.end(), id, shared_, id)->second;
    latest_id_ = id;
  }
  void on_header(Http2StreamId id, port::Http2Header header) override {
    if (Http2Exchange* const exchange = find(id)) {
      exchange->on_header(header);
    }
  }
  void on_headers_end(Http2StreamId id) override {
    if (Http2Exchange* const exchange = find(id);
        exchange != nullptr && shared_.connection.is_open()) {
      exchange->on_headers_end();
    }
  }
  void on_data(Http2StreamId id, base::ByteView bytes) override {
    if (ExchangeHandler* const handler = handler_of(id)) {
      handler->on_body(bytes);
    }
  }
  void on_remote_end(Http2StreamId id) override {
    if (ExchangeHandler* const handler = handler_of(id)) {
      handler->on_body_end();
    }
  }
  void on_remote_reset() override;
  void on_stream_closed(Http2StreamId id, port::Http2Error /*error*/) override {
    latest_id_ = 0;
    streams_.erase(id);
  }
  [[nodiscard]] port::Http2Body body(Http2StreamId id) override { return sender(id).body(); }
  void take_body(Http2StreamId id, std::size_t bytes, std::string& out) override {
    sender(id).take_body(bytes, out);
  }

 private:
  [[nodiscard]] Http2Exchange* find(Http2StreamId id);
  [[nodiscard]] ExchangeHandler* handler_of(Http2StreamId id) {
    const Http2Exchange* const exchange = find(id);
    return exchange == nullptr ? nullptr : exchange->handler();
  }
  [[nodiscard]] Http2Exchange& sender(Http2StreamId id) {
    Http2Exchange* const exchange = find(id);
    OSTRAKA_ASSERT(exchange != nullptr, "only an open stream sends");
    return *exchange;
  }
  void wake_streams();

  SharedByStreams shared_;
  std::map<Http2StreamId, Http2Exchange> streams_;
  // Consecutive callbacks usually name the same stream. No stream has the identifier 0.
  Http2StreamId latest_id_ = 0;
  Http2Exchange* latest_ = nullptr;
  std::vector<Http2StreamId> waking_;  // reused by wake_streams()
  base::Instant resets_since_;
  std::size_t resets_ = 0;
};

Http2Exchange* Http2Transport::find(Http2StreamId id) {
  if (id != latest_id_) {
    const auto found = streams_.find(id);
    if (found == streams_.end()) {
      return nullptr;
    }
    latest_ = &found->second;
    latest_id_ = id;
  }
  return latest_;
}

std::size_t Http2Transport::on_bytes(base::ByteView bytes) {
  if (!shared_.session->receive(bytes).has_value()) {
    shared_.connection.abort();
  }
  return bytes.size();
}

void Http2Transport::on_remote_reset() {
  Connection& connection = shared_.connection;
  if (connection.received_at() - resets_since_ >= kResetPeriod) {
    resets_since_ = connection.received_at();
    resets_ = 0;
  }
  const std::size_t streams_max = connection.context().options.streams_max;
  if (++resets_ > std::max(kResetsMin, 2 * streams_max)) {
    connection.abort();
  }
}

void Http2Transport::wake_streams() {
  waking_.swap(shared_.to_wake);
  for (const Http2StreamId id : waking_) {
    if (Http2Exchange* const exchange = find(id)) {
      exchange->on_wake();
    }
  }
  waking_.clear();
}

void Http2Transport::flush() {
  wake_streams();
  Connection& connection = shared_.connection;
  std::string& frames = connection.context().frames;
  const base::Status status = shared_.session->produce(frames, connection.room());
  if (frames.size() > kCopiedBytesMax) {
    connection.write(base::Buffer::take(std::exchange(frames, {})));
  } else {
    connection.write(base::ByteView(frames));
    frames.clear();
  }
  if (!status.has_value()) {
    connection.abort();
  } else if (shared_.session->is_finished()) {
    connection.close();
  }
}

void Http2Transport::check_time(base::Instant now) {
  const base::Instant too_old = now - shared_.connection.context().options.request_timeout;
  for (const auto& [id, exchange] : streams_) {
    if (exchange.awaits_head_since() < too_old) {
      shared_.connection.abort();  // no other frame can follow incomplete headers
    } else if (exchange.handler() != nullptr) {
      exchange.handler()->check_time(now);
    }
  }
}

void Http2Transport::drain_calls() {
  for (const auto& [id, exchange] : streams_) {
    if (exchange.handler() != nullptr) {
      exchange.handler()->on_drain();
    }
  }
}

}  // namespace

std::unique_ptr<Transport> make_http2_transport(Connection& connection) {
  return std::make_unique<Http2Transport>(connection);
}

}  // namespace ostraka::gateway::grpc
