// A blocking TCP connection with a time limit on every step: all that the tools need.
//
// Threads: one. Closes on destruction.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "tls/session.h"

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

  // With TLS when there are credentials for it; the server's certificate must be for the host.
  // Errors: invalid_argument, connection_refused; with TLS those of tls::Session too.
  [[nodiscard]] static base::Result<Socket> connect(const std::string& address,
                                                    base::Duration limit,
                                                    const tls::Credentials* credentials = nullptr);
  // Errors: connection_closed, deadline_exceeded.
  [[nodiscard]] base::Status write(std::string_view bytes);
  // Appends what is there, at least one byte. Errors: connection_closed, deadline_exceeded.
  [[nodiscard]] base::Status read_some(std::string& out);
  // Of every later step.
  void set_limit(base::Duration limit) const;
  [[nodiscard]] bool is_open() const { return fd_ >= 0; }
  void close();

 private:
  [[nodiscard]] base::Status handshake(const tls::Credentials& credentials,
                                       const std::string& host);
  [[nodiscard]] base::Status send_all(std::string_view bytes) const;
  [[nodiscard]] base::Status receive(std::string& out) const;

  int fd_ = -1;
  std::unique_ptr<tls::Session> session_;  // null: nothing is encrypted
};

}  // namespace ostraka::client
