#include "platform/http2/library.h"

#include "base/assert.h"

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <limits>
#include <string>
#include <vector>

namespace ostraka::http2 {
namespace {

using port::Http2StreamId;

constexpr std::size_t kFrameHeaderBytes = 9;
// A stream queues at most headers, a window update, trailers and a reset.
constexpr std::size_t kQueuedFramesPerStream = 4;
constexpr std::size_t kQueuedFramesSpare = 10'000;

std::string_view text_of(const std::uint8_t* bytes, std::size_t size) {
  const void* const data = bytes;
  return {static_cast<const char*>(data), size};
}

// The library's header type is not const, although it only reads the bytes.
std::uint8_t* bytes_of(std::string_view text) {
  void* const data = const_cast<char*>(text.data());
  return static_cast<std::uint8_t*>(data);
}

// Every other failure of a submission means that the stream is already closed.
void expect_memory(int result) {
  OSTRAKA_ASSERT(result != NGHTTP2_ERR_NOMEM, "libnghttp2 has no memory");
}

std::unexpected<base::Error> protocol_error(ssize_t result) {
  return base::fail(base::ErrorCode::malformed,
                    std::string("HTTP/2: ") + nghttp2_strerror(static_cast<int>(result)));
}

bool ends_stream(const nghttp2_frame& frame) {
  return (frame.hd.type == NGHTTP2_HEADERS || frame.hd.type == NGHTTP2_DATA) &&
         (frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
}

class Session final : public port::Http2Session {
 public:
  Session(const port::Http2Options& options, port::Http2Handler& handler);
  ~Session() override { nghttp2_session_del(session_); }

  [[nodiscard]] base::Status receive(base::ByteView bytes) override;
  [[nodiscard]] base::Status produce(std::string& out, std::size_t bytes_max) override;
  [[nodiscard]] bool is_finished() const override {
    return nghttp2_session_want_read(session_) == 0 && nghttp2_session_want_write(session_) == 0;
  }
  [[nodiscard]] base::Result<Http2StreamId> request(
      std::span<const port::Http2Header> headers) override;
  void respond(Http2StreamId stream, std::span<const port::Http2Header> headers,
               bool has_body) override;
  void resume(Http2StreamId stream) override {
    expect_memory(nghttp2_session_resume_data(session_, stream));
  }
  void consume(Http2StreamId stream, std::size_t bytes) override {
    expect_memory(nghttp2_session_consume_stream(session_, stream, bytes));
  }
  void reset(Http2StreamId stream, port::Http2Error error) override {
    expect_memory(nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, stream,
                                            static_cast<std::uint32_t>(error)));
  }
  void go_away() override;

 private:
  enum class Shutdown : std::uint8_t { none, announced, final };

  static Session& self(void* user) { return *static_cast<Session*>(user); }
  static void set_receive_callbacks(nghttp2_session_callbacks* callbacks);
  static void set_send_callbacks(nghttp2_session_callbacks* callbacks);
  static nghttp2_data_provider body_provider();
  void send_settings();
  void set_fields(std::span<const port::Http2Header> headers);
  void on_stream_opened(Http2StreamId stream);
  void on_frame_received(const nghttp2_frame& frame);
  void on_frame_sent(const nghttp2_frame& frame);
  ssize_t plan_data(Http2StreamId stream, std::size_t bytes_max, std::uint32_t& flags);

  port::Http2Options options_;
  port::Http2Handler& handler_;
  nghttp2_session* session_ = nullptr;
  std::vector<nghttp2_nv> fields_;  // reused by each submission
  std::string* out_ = nullptr;      // during produce()
  std::size_t out_bytes_max_ = 0;
  Shutdown shutdown_ = Shutdown::none;
};

Session::Session(const port::Http2Options& options, port::Http2Handler& handler)
    : options_(options), handler_(handler) {
  nghttp2_session_callbacks* callbacks = nullptr;
  expect_memory(nghttp2_session_callbacks_new(&callbacks));
  set_receive_callbacks(callbacks);
  set_send_callbacks(callbacks);
  nghttp2_option* option = nullptr;
  expect_memory(nghttp2_option_new(&option));
  nghttp2_option_set_no_auto_window_update(option, 1);
  nghttp2_option_set_no_closed_streams(option, 1);
  // etcd's Go client 3.4 sends a whole URL as :authority, and the library's checks of HTTP
  // semantics would reset those streams.
  nghttp2_option_set_no_http_messaging(option, options.is_server ? 1 : 0);
  // The library refills this allowance by the real clock. An endless allowance keeps the session
  // deterministic; the handler limits resets by its own clock.
  nghttp2_option_set_stream_reset_rate_limit(option, std::numeric_limits<std::uint64_t>::max(), 0);
  expect_memory(options.is_server
                    ? nghttp2_session_server_new2(&session_, callbacks, this, option)
                    : nghttp2_session_client_new2(&session_, callbacks, this, option));
  nghttp2_option_del(option);
  nghttp2_session_callbacks_del(callbacks);
  send_settings();
}

// NOLINTBEGIN(readability-function-size): the library prescribes the callbacks' parameters.
void Session::set_receive_callbacks(nghttp2_session_callbacks* callbacks) {
  nghttp2_session_callbacks_set_on_begin_headers_callback(
      callbacks, [](nghttp2_session*, const nghttp2_frame* frame, void* user) {
        if (frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST) {
          self(user).on_stream_opened(frame->hd.stream_id);
        }
        return 0;
      });
  nghttp2_session_callbacks_set_on_header_callback(
      callbacks, [](nghttp2_session* session, const nghttp2_frame* frame, const std::uint8_t* name,
                    std::size_t name_size, const std::uint8_t* value, std::size_t value_size,
                    std::uint8_t, void* user) {
        // The stream may have closed while its headers were arriving.
        if (nghttp2_session_get_stream_local_close(session, frame->hd.stream_id) >= 0) {
          self(user).handler_.on_header(frame->hd.stream_id, {.name = text_of(name, name_size),
                                                              .value = text_of(value, value_size)});
        }
        return 0;
      });
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(
      callbacks, [](nghttp2_session* session, std::uint8_t, Http2StreamId stream,
                    const std::uint8_t* bytes, std::size_t size, void* user) {
        expect_memory(nghttp2_session_consume_connection(session, size));
        self(user).handler_.on_data(stream, text_of(bytes, size));
        return 0;
      });
  nghttp2_session_callbacks_set_on_frame_recv_callback(
      callbacks, [](nghttp2_session*, const nghttp2_frame* frame, void* user) {
        self(user).on_frame_received(*frame);
        return 0;
      });
  nghttp2_session_callbacks_set_on_stream_close_callback(
      callbacks, [](nghttp2_session*, Http2StreamId stream, std::uint32_t error, void* user) {
        self(user).handler_.on_stream_closed(stream, static_cast<port::Http2Error>(error));
        return 0;
      });
}

void Session::set_send_callbacks(nghttp2_session_callbacks* callbacks) {
  // Bodies go from the handler straight to the output, without the library's frame buffer.
  nghttp2_session_callbacks_set_send_data_callback(
      callbacks, [](nghttp2_session*, nghttp2_frame* frame, const std::uint8_t* header,
                    std::size_t size, nghttp2_data_source*, void* user) {
        Session& session = self(user);
        session.out_->append(text_of(header, kFrameHeaderBytes));
        if (size > 0) {
          session.handler_.take_body(frame->hd.stream_id, size, *session.out_);
        }
        return session.out_->size() < session.out_bytes_max_ ? 0 : int{NGHTTP2_ERR_PAUSE};
      });
  nghttp2_session_callbacks_set_on_frame_send_callback(
      callbacks, [](nghttp2_session*, const nghttp2_frame* frame, void* user) {
        self(user).on_frame_sent(*frame);
        return 0;
      });
}

nghttp2_data_provider Session::body_provider() {
  return {
      .source = {},
      .read_callback = [](nghttp2_session*, Http2StreamId stream, std::uint8_t*,
                          std::size_t bytes_max, std::uint32_t* flags, nghttp2_data_source*,
                          void* user) { return self(user).plan_data(stream, bytes_max, *flags); }};
}
// NOLINTEND(readability-function-size)

void Session::send_settings() {
  const std::array<nghttp2_settings_entry, 5> settings = {{
      {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, options_.streams_max},
      {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, options_.stream_window_bytes},
      {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, options_.header_bytes_max},
      {NGHTTP2_SETTINGS_NO_RFC7540_PRIORITIES, 1},
      {NGHTTP2_SETTINGS_ENABLE_PUSH, 0},  // last, because only a client sends it
  }};
  const std::size_t count = settings.size() - (options_.is_server ? 1 : 0);
  int result = nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, settings.data(), count);
  OSTRAKA_ASSERT(result == 0, "the settings are valid");
  result = nghttp2_session_set_local_window_size(
      session_, NGHTTP2_FLAG_NONE, 0, static_cast<std::int32_t>(options_.connection_window_bytes));
  OSTRAKA_ASSERT(result == 0, "the connection's window is valid");
}

base::Status Session::receive(base::ByteView bytes) {
  const ssize_t result = nghttp2_session_mem_recv(session_, bytes_of(bytes), bytes.size());
  if (result < 0) {
    return protocol_error(result);
  }
  // Each invalid request queues a reset, so a client that never reads could grow the queue forever.
  if (options_.is_server &&
      nghttp2_session_get_outbound_queue_size(session_) >
          kQueuedFramesPerStream * options_.streams_max + kQueuedFramesSpare) {
    return protocol_error(NGHTTP2_ERR_FLOODED);
  }
  return {};
}

base::Status Session::produce(std::string& out, std::size_t bytes_max) {
  OSTRAKA_ASSERT(out_ == nullptr, "produce() is not called from a callback");
  out_ = &out;
  out_bytes_max_ = bytes_max;
  ssize_t size = 1;
  while (size > 0 && out.size() < bytes_max) {
    const std::uint8_t* frame = nullptr;
    size = nghttp2_session_mem_send(session_, &frame);
    if (size > 0) {
      out.append(text_of(frame, static_cast<std::size_t>(size)));
    }
  }
  out_ = nullptr;
  return size < 0 ? protocol_error(size) : base::Status();
}

void Session::set_fields(std::span<const port::Http2Header> headers) {
  fields_.clear();
  for (const auto& [name, value] : headers) {
    fields_.push_back(
        {bytes_of(name), bytes_of(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE});
  }
}

base::Result<Http2StreamId> Session::request(std::span<const port::Http2Header> headers) {
  OSTRAKA_ASSERT(!options_.is_server, "only a client sends requests");
  if (nghttp2_session_check_request_allowed(session_) == 0) {
    return base::fail(base::ErrorCode::connection_closed, "the connection accepts no new stream");
  }
  set_fields(headers);
  const nghttp2_data_provider provider = body_provider();
  const Http2StreamId stream =
      nghttp2_submit_request(session_, nullptr, fields_.data(), fields_.size(), &provider, nullptr);
  OSTRAKA_ASSERT(stream > 0, "libnghttp2 accepts an allowed request");
  return stream;
}

void Session::respond(Http2StreamId stream, std::span<const port::Http2Header> headers,
                      bool has_body) {
  OSTRAKA_ASSERT(options_.is_server, "only a server responds");
  set_fields(headers);
  const nghttp2_data_provider provider = body_provider();
  expect_memory(nghttp2_submit_response(session_, stream, fields_.data(), fields_.size(),
                                        has_body ? &provider : nullptr));
}

// The answer to the ping proves that every stream sent before the announcement has arrived. The
// library sends pings ahead of other frames, so on_frame_sent() submits the ping.
void Session::go_away() {
  OSTRAKA_ASSERT(options_.is_server, "only a server announces its shutdown");
  if (shutdown_ == Shutdown::none) {
    shutdown_ = Shutdown::announced;
    expect_memory(nghttp2_submit_shutdown_notice(session_));
  }
}

void Session::on_stream_opened(Http2StreamId stream) {
  // Incremental streams take turns. Otherwise one large response would delay all later streams.
  const nghttp2_extpri priority = {.urgency = NGHTTP2_EXTPRI_DEFAULT_URGENCY, .inc = 1};
  expect_memory(nghttp2_session_change_extpri_stream_priority(session_, stream, &priority, 1));
  handler_.on_stream_opened(stream);
}

void Session::on_frame_received(const nghttp2_frame& frame) {
  if (frame.hd.type == NGHTTP2_HEADERS) {
    handler_.on_headers_end(frame.hd.stream_id);
  } else if (frame.hd.type == NGHTTP2_RST_STREAM) {
    handler_.on_remote_reset();
  } else if (frame.hd.type == NGHTTP2_PING && (frame.hd.flags & NGHTTP2_FLAG_ACK) != 0 &&
             shutdown_ == Shutdown::announced) {
    shutdown_ = Shutdown::final;
    expect_memory(nghttp2_submit_goaway(session_, NGHTTP2_FLAG_NONE,
                                        nghttp2_session_get_last_proc_stream_id(session_),
                                        NGHTTP2_NO_ERROR, nullptr, 0));
  }
  if (ends_stream(frame)) {
    handler_.on_remote_end(frame.hd.stream_id);
  }
}

void Session::on_frame_sent(const nghttp2_frame& frame) {
  if (frame.hd.type == NGHTTP2_GOAWAY && shutdown_ == Shutdown::announced) {
    expect_memory(nghttp2_submit_ping(session_, NGHTTP2_FLAG_NONE, nullptr));
  }
  // After a complete response, the rest of the request is not needed (RFC 9113, section 8.1).
  if (options_.is_server && ends_stream(frame) &&
      nghttp2_session_get_stream_remote_close(session_, frame.hd.stream_id) == 0) {
    reset(frame.hd.stream_id, port::Http2Error::none);
  }
}

// Returns the size of the stream's next DATA frame.
ssize_t Session::plan_data(Http2StreamId stream, std::size_t bytes_max, std::uint32_t& flags) {
  const port::Http2Body body = handler_.body(stream);
  if (body.ready_bytes == 0 && !body.is_complete) {
    return NGHTTP2_ERR_DEFERRED;
  }
  flags |= NGHTTP2_DATA_FLAG_NO_COPY;
  if (body.is_complete && body.ready_bytes <= bytes_max) {
    flags |= NGHTTP2_DATA_FLAG_EOF;
    if (!body.trailers.empty()) {
      flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
      set_fields(body.trailers);
      expect_memory(nghttp2_submit_trailer(session_, stream, fields_.data(), fields_.size()));
    }
  }
  return static_cast<ssize_t>(std::min(body.ready_bytes, bytes_max));
}

}  // namespace

std::unique_ptr<port::Http2Session> Library::make_session(const port::Http2Options& options,
                                                          port::Http2Handler& handler) {
  return std::make_unique<Session>(options, handler);
}

}  // namespace ostraka::http2
