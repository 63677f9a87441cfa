// What the connections of a network do together: they encrypt at the end of a turn, what was
// written in it as one, and share room to work in.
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
  // Hands are shaken in the executor's `lane`.
  EncryptionBatch(port::Executor& executor, unsigned lane) : executor_(executor), lane_(lane) {}

  [[nodiscard]] port::Executor& executor() { return executor_; }
  [[nodiscard]] unsigned lane() const { return lane_; }
  // Calls encrypt() of the connection once at the end of this turn.
  void encrypt_at_end(Connection& connection);
  void cancel(Connection& connection);

  // Empty between two uses; whoever takes one gives it back.
  std::string plain;
  std::string cipher;

 private:
  void encrypt_all();

  port::Executor& executor_;
  unsigned lane_;
  std::vector<Connection*> writers_;  // null: cancelled
  // Posted closures hold a weak reference: they do nothing once this is gone.
  std::shared_ptr<EncryptionBatch*> self_ = std::make_shared<EncryptionBatch*>(this);
};

}  // namespace ostraka::tls::internal
