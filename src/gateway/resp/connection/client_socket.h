// The stream of one client, with its flow control state and the times that timeouts need.
//
// Threads: the server's reactor.
#pragma once

#include "base/time.h"
#include "gateway/resp/server/server_context.h"
#include "port/network.h"

#include <cstddef>
#include <memory>
#include <string>
#include <utility>

namespace ostraka::gateway::resp {

class ClientSocket {
 public:
  ClientSocket(ServerContext& server, std::unique_ptr<port::Stream> stream)
      : server_(server), stream_(std::move(stream)) {}

  void start(port::StreamHandler& handler) { stream_->start(handler); }
  void scan_input(port::InputScanner scanner) { stream_->scan_input(std::move(scanner)); }
  [[nodiscard]] std::string peer_address() const { return stream_->peer_address(); }
  [[nodiscard]] bool uses_tls() const { return stream_->certified_names() != nullptr; }

  // False once the connection has ended. Calls and timers may still complete afterwards.
  [[nodiscard]] bool is_open() const { return is_open_; }
  void mark_ended() { is_open_ = false; }
  void close() { stream_->close(); }
  void abort() { stream_->abort(); }

  // Between these two calls requests are being parsed, and the parsing loop flushes at its end.
  // `unparsed` is the number of bytes that stay in the stream; `read_at` is when they were read.
  void begin_input(std::size_t presented);
  void end_input(std::size_t unparsed, base::Instant read_at);
  [[nodiscard]] bool is_processing_input() const { return is_processing_input_; }
  [[nodiscard]] std::size_t unparsed_bytes() const { return unparsed_bytes_; }

  void stop_reading();
  void resume_reading();
  [[nodiscard]] bool is_reading_stopped() const { return is_reading_stopped_; }
  // True if a partly received request grew too little during the progress window that has just
  // ended. Starts the next window.
  [[nodiscard]] bool check_starved(base::Instant now);

  // Passes all of `output` to the stream and leaves it empty.
  void write(std::string& output);
  [[nodiscard]] std::size_t pending_bytes() const { return stream_->pending_bytes(); }
  void note_large_reply() { large_reply_at_ = server_.executor.now(); }
  // When a large reply was last written, or the client last read a part of the pending output.
  [[nodiscard]] base::Instant last_output_progress() const;

 private:
  ServerContext& server_;
  std::unique_ptr<port::Stream> stream_;
  bool is_open_ = true;
  bool is_processing_input_ = false;
  bool is_reading_stopped_ = false;
  std::size_t unparsed_bytes_ = 0;
  base::Instant window_started_;  // the window in which a partly received request must progress
  std::size_t bytes_at_window_start_ = 0;
  base::Instant large_reply_at_;
};

}  // namespace ostraka::gateway::resp
