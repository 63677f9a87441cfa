// A TLS session on top of a stream of the underlying network.
//
// The network owns the connection during the handshake, and the user's stream handle owns it
// afterwards. Each callback holds its own reference, so a handler may destroy its stream.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "platform/tls/credentials.h"
#include "platform/tls/internal/encryption_batch.h"
#include "platform/tls/internal/send_queue.h"
#include "platform/tls/session.h"
#include "port/network.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::tls::internal {

class Connection final : public port::StreamHandler,
                         public std::enable_shared_from_this<Connection> {
 public:
  using OnHandshake = std::move_only_function<void(base::Status)>;

  Connection(EncryptionBatch& work, const Credentials& credentials, Role role,
             std::unique_ptr<port::Stream> stream);
  ~Connection() override;

  // Calls back once, from an event, unless close() is called first.
  void handshake(OnHandshake on_greeted);

  // These methods mirror port::Stream.
  void start(port::StreamHandler& handler);
  void write(base::ByteView bytes);
  void write(base::Buffer buffer);
  [[nodiscard]] std::size_t pending_bytes() const;
  [[nodiscard]] base::Instant partly_taken_at() const;
  void send_first() { stream_->send_first(); }
  void pause_reading();
  void resume_reading();
  void close();
  void abort();
  [[nodiscard]] bool is_half_closed() const;
  [[nodiscard]] const std::vector<std::string>& peer_names() const { return peer_names_; }
  // Requires a complete handshake.
  [[nodiscard]] std::string peer_common_name() const { return session_->peer_common_name(); }
  [[nodiscard]] port::Fingerprints fingerprints() const {
    return {.own = session_->own_fingerprint(), .peer = session_->peer_fingerprint()};
  }

  void encrypt();

  std::size_t on_bytes(base::ByteView bytes) override;
  void on_drained() override;
  void on_closed(const base::Error& reason) override;

 private:
  enum class State : std::uint8_t {
    handshake,
    greeted,  // start() not called yet
    open,
    ended  // on_closed or close() was called
  };
  // One handshake step, which runs on a pool thread.
  struct Step {
    std::string received;
    std::string plain;
    std::string cipher;
    base::Status status;
  };
  void continue_handshake(base::ByteView bytes);
  void end_step(Step& step);
  void refuse(const base::Error& reason);
  void receive(base::ByteView bytes);
  void present(std::string plain);
  void present_next_turn();
  void schedule();
  void encrypt_some(std::size_t window);
  void end_input(const base::Error& reason);
  void fail(const base::Error& reason);

  EncryptionBatch& work_;
  const Credentials& credentials_;
  Role role_;
  std::unique_ptr<port::Stream> stream_;  // null: closed
  // Used by a pool thread during the handshake; null: not started.
  std::shared_ptr<Session> session_;
  std::vector<std::string> peer_names_;
  OnHandshake on_handshake_;
  port::StreamHandler* handler_ = nullptr;
  SendQueue queue_;
  std::string held_;                // received and not consumed
  std::optional<base::Error> end_;  // end of input, reported after earlier input is presented
  base::Instant partly_taken_at_;
  State state_ = State::handshake;
  bool paused_ = false;
  bool has_stream_ended_ = false;  // the underlying stream has called on_closed()
  bool scheduled_ = false;         // encryption is scheduled for the end of the turn
};

}  // namespace ostraka::tls::internal
