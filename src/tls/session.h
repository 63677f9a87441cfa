// One side of a TLS connection without its socket: bytes in, bytes out.
//
// Threads: one at a time. Bytes for the other side are appended to `cipher`, also when a call
// fails: they tell it why.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "tls/credentials.h"
#include "tls/network.h"

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

struct ssl_st;

namespace ostraka::tls {

struct Role {
  bool is_client = false;
  PeerVerification verification =
      PeerVerification::none;  // what the other side's certificate is worth
  // Of the server, as dialled: its certificate must be for it. Empty: for anybody.
  std::string host = {};
};

class Session {
 public:
  Session(const Credentials& credentials, const Role& role);
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;
  ~Session();

  // Takes what came, all of it; with nothing, a client begins. What was said is appended to
  // `plain`. Errors: unauthenticated (a certificate is missing or not believed, here or there),
  // malformed (no TLS, or of an old version), connection_closed.
  [[nodiscard]] base::Status receive(base::ByteView bytes, std::string& plain, std::string& cipher);
  // Both sides know each other.
  [[nodiscard]] bool is_established() const { return established_; }
  // The other side has said that nothing more comes.
  [[nodiscard]] bool has_peer_ended() const { return peer_ended_; }
  // Requires that it is established.
  [[nodiscard]] base::Status send(base::ByteView plain, std::string& cipher);
  // Says that nothing more comes.
  void end(std::string& cipher);
  // Whom the other side's certificate is for; empty when it has shown none.
  [[nodiscard]] std::vector<std::string> peer_names() const;

 private:
  struct Wire;  // what OpenSSL reads from and writes to
  [[nodiscard]] base::Status handshake();
  [[nodiscard]] base::Error failure() const;

  std::unique_ptr<Wire> wire_;
  std::unique_ptr<ssl_st, void (*)(ssl_st*)> ssl_;
  bool established_ = false;
  bool peer_ended_ = false;
  bool between_nodes_ = false;
};

// Both sides get to know each other, for who may block: `send` sends all of it, `receive` appends
// what comes. Errors: theirs and those of Session::receive().
[[nodiscard]] base::Status handshake(Session& session,
                                     const std::function<base::Status(std::string_view)>& send,
                                     const std::function<base::Status(std::string&)>& receive);

}  // namespace ostraka::tls
