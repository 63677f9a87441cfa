#include "platform/tls/session.h"

#include "base/assert.h"
#include "platform/tls/internal/alpn.h"
#include "platform/tls/internal/certificate.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <cstring>

namespace ostraka::tls {

// The input and output of the current call.
struct Session::Wire {
  base::ByteView incoming;
  std::string* outgoing = nullptr;
};

namespace {

constexpr std::size_t kRecordBytesMax = 16U << 10;

template <class Wire>
int read_wire(BIO* bio, char* room, int size) {
  auto& wire = *static_cast<Wire*>(BIO_get_data(bio));
  BIO_clear_retry_flags(bio);
  if (wire.incoming.empty()) {
    BIO_set_retry_read(bio);
    return -1;
  }
  const std::size_t count = std::min(static_cast<std::size_t>(size), wire.incoming.size());
  std::memcpy(room, wire.incoming.data(), count);
  wire.incoming.remove_prefix(count);
  return static_cast<int>(count);
}

template <class Wire>
int write_wire(BIO* bio, const char* bytes, int size) {
  static_cast<Wire*>(BIO_get_data(bio))->outgoing->append(bytes, static_cast<std::size_t>(size));
  return size;
}

// The BIO buffers nothing, so a flush always succeeds.
long control_wire(BIO* /*bio*/, int command, long /*number*/, void* /*data*/) {
  return command == BIO_CTRL_FLUSH ? 1 : 0;
}

template <class Wire>
const BIO_METHOD* wire_method() {
  static BIO_METHOD* const kMethod = [] {
    BIO_METHOD* const made =
        BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "bytes of a stream");
    OSTRAKA_ASSERT(made != nullptr, "OpenSSL has no memory");
    BIO_meth_set_read(made, &read_wire<Wire>);
    BIO_meth_set_write(made, &write_wire<Wire>);
    BIO_meth_set_ctrl(made, &control_wire);
    return made;
  }();
  return kMethod;
}

bool is_address(const std::string& host) {
  std::array<unsigned char, 16> bytes = {};
  return ::inet_pton(AF_INET, host.c_str(), bytes.data()) == 1 ||
         ::inet_pton(AF_INET6, host.c_str(), bytes.data()) == 1;
}

void expect_host(SSL& ssl, const std::string& host) {
  X509_VERIFY_PARAM* const rules = SSL_get0_param(&ssl);
  if (is_address(host)) {
    X509_VERIFY_PARAM_set1_ip_asc(rules, host.c_str());
    return;
  }
  X509_VERIFY_PARAM_set1_host(rules, host.data(), host.size());
  SSL_set_tlsext_host_name(&ssl, host.c_str());
}

int verify_mode(PeerVerification verification) {
  switch (verification) {
    case PeerVerification::none:
      return SSL_VERIFY_NONE;
    case PeerVerification::optional:
      return SSL_VERIFY_PEER;
    case PeerVerification::required:
    case PeerVerification::of_node:
      return SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
  }
  OSTRAKA_UNREACHABLE("every authentication mode is handled");
}

// Explains common errors; other errors keep OpenSSL's text.
base::Error translate(int reason, const std::string& text) {
  switch (reason) {
    case SSL_R_HTTP_REQUEST:
    case SSL_R_WRONG_VERSION_NUMBER:
    case SSL_R_PACKET_LENGTH_TOO_LONG:
      return {base::ErrorCode::malformed, "the other side does not speak TLS"};
    case SSL_R_UNSUPPORTED_PROTOCOL:
    case SSL_R_TLSV1_ALERT_PROTOCOL_VERSION:
      return {
          base::ErrorCode::malformed,
          "no common TLS version (1.2 or later); the system's OpenSSL policy may allow only 1.3"};
    case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
      return {base::ErrorCode::unauthenticated, "the other side presented no certificate"};
    case SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED:
      return {base::ErrorCode::unauthenticated, "the other side asks for a certificate"};
    case SSL_R_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE:
      return {base::ErrorCode::unauthenticated,
              "the other side refuses this certificate's purpose: its extendedKeyUsage needs "
              "clientAuth to connect and serverAuth to accept connections"};
    case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
    case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_REVOKED:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN:
    case SSL_R_TLSV1_ALERT_ACCESS_DENIED:
      return {base::ErrorCode::unauthenticated,
              "the other side does not trust this certificate (" + text + ")"};
    default:
      return {base::ErrorCode::malformed, "TLS: " + text};
  }
}

}  // namespace

Session::Session(const Credentials& credentials, const Role& role)
    : wire_(std::make_unique<Wire>()),
      protocols_(internal::encode_protocols(role.application_protocols)),
      ssl_(SSL_new(&credentials.context()), &SSL_free),
      between_nodes_(role.verification == PeerVerification::of_node) {
  BIO* const bio = BIO_new(wire_method<Wire>());
  OSTRAKA_ASSERT(ssl_ != nullptr && bio != nullptr, "OpenSSL has no memory");
  BIO_set_data(bio, wire_.get());
  BIO_set_init(bio, 1);
  SSL_set_bio(ssl_.get(), bio, bio);
  SSL_set_verify(ssl_.get(), verify_mode(role.verification), nullptr);
  if (role.is_client) {
    SSL_set_connect_state(ssl_.get());
    if (!role.host.empty()) {
      expect_host(*ssl_, role.host);
    }
  } else {
    SSL_set_accept_state(ssl_.get());
  }
  if (!protocols_.empty()) {
    internal::use_protocols(*ssl_, protocols_);
  }
}

Session::~Session() = default;

base::Status Session::receive(base::ByteView bytes, std::string& plain, std::string& cipher) {
  *wire_ = {.incoming = bytes, .outgoing = &cipher};
  ERR_clear_error();
  if (!established_) {
    OSTRAKA_TRY(handshake());
  }
  while (established_ && !peer_ended_) {
    const std::size_t held = plain.size();
    int got = 0;
    plain.resize_and_overwrite(held + kRecordBytesMax, [&](char* room, std::size_t) {
      got = SSL_read(ssl_.get(), room + held, kRecordBytesMax);
      return held + static_cast<std::size_t>(std::max(got, 0));
    });
    if (got > 0) {
      continue;
    }
    const int reason = SSL_get_error(ssl_.get(), got);
    if (reason == SSL_ERROR_WANT_READ) {
      break;
    }
    if (reason != SSL_ERROR_ZERO_RETURN) {
      return std::unexpected(failure());
    }
    peer_ended_ = true;
  }
  return {};
}

base::Status Session::handshake() {
  const int result = SSL_do_handshake(ssl_.get());
  if (result != 1) {
    return SSL_get_error(ssl_.get(), result) == SSL_ERROR_WANT_READ ? base::Status()
                                                                    : std::unexpected(failure());
  }
  // Every node is also a server. A client-only certificate must not give access to the peer port.
  X509* const shown = SSL_get0_peer_certificate(ssl_.get());
  if (between_nodes_ &&
      (shown == nullptr || X509_check_purpose(shown, X509_PURPOSE_SSL_SERVER, 0) != 1)) {
    return base::fail(base::ErrorCode::unauthenticated,
                      "the other side's certificate is for clients, not for a node");
  }
  established_ = true;
  return {};
}

base::Status Session::send(base::ByteView plain, std::string& cipher) {
  OSTRAKA_ASSERT(established_, "no data is sent before the handshake completes");
  *wire_ = {.incoming = {}, .outgoing = &cipher};
  ERR_clear_error();
  std::size_t taken = 0;
  if (!plain.empty() && SSL_write_ex(ssl_.get(), plain.data(), plain.size(), &taken) != 1) {
    return std::unexpected(failure());
  }
  OSTRAKA_ASSERT(taken == plain.size(), "a memory BIO accepts every write");
  return {};
}

void Session::end(std::string& cipher) {
  if (established_) {
    *wire_ = {.incoming = {}, .outgoing = &cipher};
    static_cast<void>(SSL_shutdown(ssl_.get()));
    ERR_clear_error();
  }
}

base::Error Session::failure() const {
  const int reason = ERR_GET_REASON(ERR_peek_error());
  const long verify_result = SSL_get_verify_result(ssl_.get());
  const std::string text = internal::take_openssl_error();
  if (reason == SSL_R_CERTIFICATE_VERIFY_FAILED) {
    std::string cause = X509_verify_cert_error_string(verify_result);
    if (verify_result == X509_V_ERR_INVALID_PURPOSE) {
      cause += SSL_is_server(ssl_.get()) != 0 ? "; its extendedKeyUsage must include clientAuth"
                                              : "; its extendedKeyUsage must include serverAuth";
    }
    return {base::ErrorCode::unauthenticated,
            "the other side's certificate is not trusted: " + cause};
  }
  return translate(reason, text);
}

base::Status handshake(Session& session, const std::function<base::Status(std::string_view)>& send,
                       const std::function<base::Status(std::string&)>& receive) {
  std::string received;
  std::string early;  // stays empty: Redis and HTTP servers wait for a request
  for (;;) {
    std::string cipher;
    const base::Status status = session.receive(received, early, cipher);
    OSTRAKA_TRY(send(cipher));
    if (!status.has_value() || session.is_established()) {
      return status;
    }
    received.clear();
    OSTRAKA_TRY(receive(received));
  }
}

std::vector<std::string> Session::peer_names() const {
  const X509* const shown = SSL_get0_peer_certificate(ssl_.get());
  return shown == nullptr ? std::vector<std::string>() : internal::names_of(*shown);
}

std::string Session::peer_common_name() const {
  const X509* const shown = SSL_get0_peer_certificate(ssl_.get());
  const bool is_verified = shown != nullptr && SSL_get_verify_result(ssl_.get()) == X509_V_OK;
  return is_verified ? internal::common_name_of(*shown) : std::string();
}

std::string Session::own_fingerprint() const {
  return internal::fingerprint_of(SSL_get_certificate(ssl_.get()));
}

std::string Session::peer_fingerprint() const {
  return internal::fingerprint_of(SSL_get0_peer_certificate(ssl_.get()));
}

std::string_view Session::application_protocol() const {
  return internal::selected_protocol(*ssl_);
}

}  // namespace ostraka::tls
