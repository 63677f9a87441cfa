// A blocking TCP connection with a timeout on every operation, for the command-line tools.
//
// Threads: one. Closes on destruction.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "platform/tls/session.h"

#include <memory>
#include <string>
#include <string_view>

namespace ostraka::client {

class Socket {
 public:
  Socket() = default;
  ~Socket();
  Socket(Socket&& other) noexcept;
  Socket& operator=(Socket&& other) noexcept;
  Socket(const Socket&) = delete;
  Socket& operator=(const Socket&) = delete;

  // Uses TLS if credentials are given; the server's certificate must match the host. Errors:
  // invalid_argument, connection_refused, and with TLS the errors of tls::Session.
  [[nodiscard]] static base::Result<Socket> connect(const std::string& address,
                                                    base::Duration limit,
                                                    const tls::Credentials* credentials = nullptr);
  // Errors: connection_closed, deadline_exceeded.
  [[nodiscard]] base::Status write(std::string_view bytes);
  // Appends the available bytes, at least one. Errors: connection_closed, deadline_exceeded.
  [[nodiscard]] base::Status read_some(std::string& out);
  // Sets the timeout of every later operation.
  void set_limit(base::Duration limit) const;
  [[nodiscard]] bool is_open() const { return fd_ >= 0; }
  void close();

 private:
  [[nodiscard]] base::Status handshake(const tls::Credentials& credentials,
                                       const std::string& host);
  [[nodiscard]] base::Status send_all(std::string_view bytes) const;
  [[nodiscard]] base::Status receive(std::string& out) const;

  int fd_ = -1;
  std::unique_ptr<tls::Session> session_;  // null: plaintext
};

}  // namespace ostraka::client
