// Non-blocking sockets on epoll for the load generator. Linux only. Threads: one.
#pragma once

#include "base/result.h"
#include "cli/bench/wire/codec.h"
#include "platform/tls/session.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::bench::internal {

class Connection;

class Poll {
 public:
  Poll() = default;
  ~Poll();
  Poll(const Poll&) = delete;
  Poll& operator=(const Poll&) = delete;
  [[nodiscard]] base::Status open();
  // Waits up to `nanoseconds` and handles the ready events. If there are any, it first calls
  // `woken` once.
  void wait(std::uint64_t nanoseconds, const std::function<void()>& woken);

 private:
  friend class Connection;
  int epoll_ = -1;
};

class ConnectionUser {
 public:
  ConnectionUser() = default;
  ConnectionUser(const ConnectionUser&) = delete;
  ConnectionUser& operator=(const ConnectionUser&) = delete;
  virtual ~ConnectionUser() = default;
  virtual void on_ready(std::uint32_t id) = 0;
  virtual void on_answer(std::uint32_t id, Answer& answer) = 0;
  virtual void on_broken(std::uint32_t id) = 0;
};

class Connection {
 public:
  Connection(Poll& poll, ConnectionUser& user, std::uint32_t id, std::unique_ptr<Codec> codec)
      : poll_(poll), user_(user), id_(id), codec_(std::move(codec)) {}
  ~Connection();
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  // Blocks until connected. Errors: connection_refused, invalid_argument, and those of tls::Session
  // if `tls` is not null.
  [[nodiscard]] base::Status connect(const std::string& endpoint, const tls::Credentials* tls);
  [[nodiscard]] Codec& codec() { return *codec_; }
  // The buffer for encoded requests, which flush() sends.
  [[nodiscard]] std::string& out() { return out_; }
  void flush();

 private:
  friend class Poll;
  [[nodiscard]] base::Status handshake(const tls::Credentials& credentials,
                                       const std::string& endpoint);
  void on_event(std::uint32_t events);
  void read_some();
  void broken();

  Poll& poll_;
  ConnectionUser& user_;
  std::uint32_t id_;
  std::unique_ptr<Codec> codec_;
  int socket_ = -1;
  bool ready_reported_ = false;
  bool waits_for_writable_ = false;
  std::string out_;
  std::unique_ptr<tls::Session> session_;  // null: plaintext
  std::string cipher_;                     // encrypted output that is not sent yet
  std::string plain_;                      // the most recently decrypted input
  std::string in_;
  std::vector<Answer> answers_;
};

}  // namespace ostraka::bench::internal
