// A client's socket. It selects the transport by the first bytes, and enforces the limits on memory
// and time that the transports share.
#pragma once

#include "base/bytes.h"
#include "base/time.h"
#include "gateway/grpc/internal/context.h"
#include "gateway/grpc/internal/transport.h"
#include "gateway/memory/client_memory.h"
#include "port/network.h"
#include "port/task/task_group.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::gateway::grpc {

class Connection final : public port::StreamHandler, public MemoryConsumer {
 public:
  Connection(Context& context, std::uint64_t id, std::unique_ptr<port::Stream> stream);
  ~Connection() override;

  void start() { stream_->start(*this); }
  void check_time(base::Instant now);
  void drain();
  [[nodiscard]] bool has_calls() const { return transport_ != nullptr && transport_->has_calls(); }
  // Sends what the socket has queued. The calls get no more callbacks, and are destroyed with the
  // connection.
  void close();
  // Closes the connection of a client that has exceeded a limit, and drops its output.
  void abort();

  [[nodiscard]] Context& context() const { return context_; }
  [[nodiscard]] bool is_open() const { return stream_ != nullptr; }
  [[nodiscard]] const std::string& common_name() const { return common_name_; }
  [[nodiscard]] std::string peer_address() const {
    return is_open() ? stream_->peer_address() : std::string();
  }
  // When the latest bytes arrived. It saves each call a reading of the clock.
  [[nodiscard]] base::Instant received_at() const { return received_at_; }

  // Counts the connection in the account from its first call on. Returns false at the limit.
  [[nodiscard]] bool join(KeyspaceAccount& account) {
    return membership_.is_set() || account.join(membership_);
  }

  // Replaces the transport when its on_bytes() returns. `successor` gets the remaining input.
  void upgrade(std::unique_ptr<Transport> successor) { successor_ = std::move(successor); }

  // These do nothing once the connection is closed.
  void write(base::ByteView bytes);
  void write(base::Buffer buffer);
  void set_reading(bool is_reading);
  void schedule_flush();
  // How much more the socket should queue. If it is zero, a flush follows once the queue is empty.
  [[nodiscard]] std::size_t room() const;

  std::size_t on_bytes(base::ByteView bytes) override;
  void on_drained() override { schedule_flush(); }
  void on_closed(const base::Error& /*reason*/) override { close(); }

  [[nodiscard]] base::Instant last_progress() override;
  void on_memory_reserved() override {}
  void evict_for_memory() override { abort(); }

 private:
  void flush();
  void count_memory();
  void note_write(std::size_t bytes);
  void retire();
  [[nodiscard]] base::Instant write_progress() const;

  Context& context_;
  std::uint64_t id_;
  std::unique_ptr<port::Stream> stream_;  // null: closed
  std::string common_name_;
  std::optional<MemoryShare> share_;
  CountedIn membership_;
  base::Instant accepted_at_;
  base::Instant received_at_;
  base::Instant queued_at_;  // when the socket's queue last stopped being empty
  bool is_flush_scheduled_ = false;
  bool is_retired_ = false;
  std::unique_ptr<Transport> transport_;  // null until the first bytes; uses the members above
  std::unique_ptr<Transport> successor_;
  port::TaskGroup tasks_{context_.executor};
};

}  // namespace ostraka::gateway::grpc
