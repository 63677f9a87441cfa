// State shared by the TLS connections of a network. It encrypts each connection's output of a turn
// as one batch at the end of the turn, and provides scratch buffers.
//
// Threads: the reactor's.
#pragma once

#include "port/executor.h"

#include <memory>
#include <string>
#include <vector>

namespace ostraka::tls::internal {

class Connection;

class EncryptionBatch {
 public:
  // Handshakes run on the executor's `lane`.
  EncryptionBatch(port::Executor& executor, unsigned lane) : executor_(executor), lane_(lane) {}

  [[nodiscard]] port::Executor& executor() { return executor_; }
  [[nodiscard]] unsigned lane() const { return lane_; }
  // Calls encrypt() of the connection once at the end of this turn.
  void encrypt_at_end(Connection& connection);
  void cancel(Connection& connection);

  // Scratch buffers, empty between uses. A connection that takes a buffer must return it.
  std::string plain;
  std::string cipher;

 private:
  void encrypt_all();

  port::Executor& executor_;
  unsigned lane_;
  std::vector<Connection*> writers_;  // null: cancelled
  // Posted closures hold a weak reference, and do nothing after this object is destroyed.
  std::shared_ptr<EncryptionBatch*> self_ = std::make_shared<EncryptionBatch*>(this);
};

}  // namespace ostraka::tls::internal
