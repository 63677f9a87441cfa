// One side of a TLS connection without any I/O: it maps input bytes to output bytes.
//
// Bytes for the peer are appended to `cipher`. A failed call also appends bytes: the alert with the
// reason. Threads: one at a time.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "platform/tls/credentials.h"
#include "platform/tls/network.h"

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

struct ssl_st;

namespace ostraka::tls {

struct Role {
  bool is_client = false;
  PeerVerification verification = PeerVerification::none;  // for the peer's certificate
  // The dialled host, which the server's certificate must match. Empty accepts any name.
  std::string host = {};
  std::vector<std::string> application_protocols = {};  // see NetworkOptions
};

class Session {
 public:
  Session(const Credentials& credentials, const Role& role);
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;
  ~Session();

  // Consumes all of `bytes` and appends the decrypted data to `plain`. A client starts the
  // handshake by passing no bytes. Errors: unauthenticated (either side's certificate is missing or
  // untrusted), malformed (not TLS, or an old version), connection_closed.
  [[nodiscard]] base::Status receive(base::ByteView bytes, std::string& plain, std::string& cipher);
  // The handshake is complete.
  [[nodiscard]] bool is_established() const { return established_; }
  // The peer has sent close_notify.
  [[nodiscard]] bool has_peer_ended() const { return peer_ended_; }
  // Requires is_established().
  [[nodiscard]] base::Status send(base::ByteView plain, std::string& cipher);
  // Sends close_notify.
  void end(std::string& cipher);
  // The names in the peer's certificate; empty if it presented none.
  [[nodiscard]] std::vector<std::string> peer_names() const;
  // The common name in the peer's certificate; empty unless the certificate was verified.
  [[nodiscard]] std::string peer_common_name() const;
  // As port::Fingerprints.
  [[nodiscard]] std::string own_fingerprint() const;
  [[nodiscard]] std::string peer_fingerprint() const;
  // The name that ALPN selected, or empty.
  [[nodiscard]] std::string_view application_protocol() const;

 private:
  struct Wire;  // the buffers that OpenSSL reads and writes
  [[nodiscard]] base::Status handshake();
  [[nodiscard]] base::Error failure() const;

  std::unique_ptr<Wire> wire_;
  std::string protocols_;  // in ALPN's wire format; OpenSSL points to it
  std::unique_ptr<ssl_st, void (*)(ssl_st*)> ssl_;
  bool established_ = false;
  bool peer_ended_ = false;
  bool between_nodes_ = false;
};

// A blocking handshake. `send` must send all of its bytes, and `receive` appends received bytes.
// Errors: those of the two callbacks and of Session::receive().
[[nodiscard]] base::Status handshake(Session& session,
                                     const std::function<base::Status(std::string_view)>& send,
                                     const std::function<base::Status(std::string&)>& receive);

}  // namespace ostraka::tls
