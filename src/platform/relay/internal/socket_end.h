// The end of a relayed stream that owns the socket. It passes input on as far as its credit allows,
// writes the user's output, and reports how much of that output the kernel has accepted.
//
// Threads: the socket's reactor.
#pragma once

#include "base/bytes.h"
#include "base/time.h"
#include "platform/relay/internal/events.h"
#include "platform/relay/internal/outbox.h"
#include "port/executor.h"
#include "port/network.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

namespace ostraka::relay::internal {

class SocketEnd final : public port::StreamHandler {
 public:
  SocketEnd(Outbox<SocketEvent>& outbox, StreamId id, std::unique_ptr<port::Stream> socket);

  // The first credit starts the socket.
  void allow_input(std::uint64_t position);
  void set_scanner(port::InputScanner scanner) { scanner_ = std::move(scanner); }
  void write(base::ByteView bytes);
  void write(base::Buffer buffer);
  // Destruction without this call closes the socket after its queued output.
  void abort() { socket_->abort(); }

  std::size_t on_bytes(base::ByteView bytes) override;
  void on_drained() override { report_output(); }
  void on_closed(const base::Error& reason) override;

 private:
  void note_written(std::size_t bytes);
  void schedule_check();
  void check_output();
  void report_output();

  Outbox<SocketEvent>& outbox_;
  StreamId id_;
  std::unique_ptr<port::Stream> socket_;
  port::InputScanner scanner_;
  std::uint64_t received_ = 0;
  std::uint64_t credit_ = 0;
  std::uint64_t written_ = 0;
  std::uint64_t reported_ = 0;  // the position of the last Sent
  std::unique_ptr<port::Timer> check_;
  base::Duration check_delay_;
  bool is_check_scheduled_ = false;
  bool is_paused_ = false;
  bool has_ended_ = false;  // on_closed() was called
};

}  // namespace ostraka::relay::internal
