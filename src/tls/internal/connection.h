// A stream of the other network with a TLS session on it.
//
// Ownership: the network while hands are shaken, then the stream handle of the user; whoever is on
// the stack holds a reference of its own, so a handler may drop its stream from within.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "port/network.h"
#include "tls/credentials.h"
#include "tls/internal/encryption_batch.h"
#include "tls/internal/send_queue.h"
#include "tls/session.h"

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

  // Calls back once, from an event, unless close() comes before.
  void handshake(OnHandshake on_greeted);

  // As port::Stream.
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
  [[nodiscard]] const std::vector<std::string>& peer_names() const { return peer_names_; }

  void encrypt();

  std::size_t on_bytes(base::ByteView bytes) override;
  void on_drained() override;
  void on_closed(const base::Error& reason) override;

 private:
  enum class State : std::uint8_t {
    greeting,
    greeted,  // start() not called yet
    open,
    ended  // on_closed was called, or close()
  };
  // A step of the handshake, on another thread.
  struct Step {
    std::string received;
    std::string plain;
    std::string cipher;
    base::Status status;
  };
  void greet(base::ByteView bytes);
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
  std::shared_ptr<Session> session_;      // another thread has it while greeting; null: not begun
  std::vector<std::string> peer_names_;
  OnHandshake on_handshake_;
  port::StreamHandler* handler_ = nullptr;
  SendQueue queue_;
  std::string held_;                // received and not consumed
  std::optional<base::Error> end_;  // nothing more comes; told when what came before was presented
  base::Instant partly_taken_at_;
  State state_ = State::greeting;
  bool paused_ = false;
  bool scheduled_ = false;  // to encrypt at the end of the turn
};

}  // namespace ostraka::tls::internal
