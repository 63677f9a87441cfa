// The end of a relayed stream that the user holds. It keeps the input that the handler has not
// consumed, and gives the socket credit for more.
//
// The user's stream handle owns it. Each callback holds its own reference, so a handler may destroy
// its stream. Threads: the main reactor.
#pragma once

#include "base/bytes.h"
#include "base/time.h"
#include "platform/relay/internal/events.h"
#include "platform/relay/internal/outbox.h"
#include "port/network.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

namespace ostraka::relay::internal {

class UserEnd : public std::enable_shared_from_this<UserEnd> {
 public:
  UserEnd(Outbox<UserEvent>& outbox, StreamId id) : outbox_(outbox), id_(id) {}

  // These methods mirror port::Stream.
  void start(port::StreamHandler& handler);
  void scan_input(port::InputScanner scanner);
  void write(base::ByteView bytes);
  void write(base::Buffer buffer);
  [[nodiscard]] std::size_t pending_bytes() const { return can_write_ ? written_ - sent_ : 0; }
  [[nodiscard]] base::Instant partly_taken_at() const { return progress_at_; }
  [[nodiscard]] bool is_half_closed() const { return end_.has_value() && can_write_; }
  void pause_reading() { is_paused_ = true; }
  void resume_reading();
  void close(bool is_abort);

  void on_input(base::ByteView bytes, base::ByteView notes);
  void on_sent(std::uint64_t position);
  void on_ended(Ended ended);

 private:
  void note_written(std::size_t bytes);
  void present(base::ByteView fresh);
  void keep_unconsumed(base::ByteView fresh, std::size_t consumed);
  void give_credit();
  void report_end();
  [[nodiscard]] base::ByteView held() const { return base::ByteView(held_).substr(held_from_); }

  Outbox<UserEvent>& outbox_;
  StreamId id_;
  port::StreamHandler* handler_ = nullptr;  // null: no callbacks are due
  std::string held_;                        // unconsumed input, from held_from_ on
  std::size_t held_from_ = 0;
  std::uint64_t received_ = 0;
  std::uint64_t credit_ = 0;
  std::uint64_t written_ = 0;
  std::uint64_t sent_ = 0;
  base::Instant progress_at_;
  std::optional<base::Error> end_;  // after a half-close, it follows all earlier input
  bool is_closed_ = false;          // by the user
  bool can_write_ = true;
  bool is_paused_ = false;
  bool is_resuming_ = false;  // the held input will be presented in a posted closure
  bool is_above_high_water_ = false;
};

}  // namespace ostraka::relay::internal
