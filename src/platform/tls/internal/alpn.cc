#include "platform/tls/internal/alpn.h"

#include "base/assert.h"

namespace ostraka::tls::internal {
namespace {

const unsigned char* bytes_of(const std::string& text) {
  const void* const data = text.data();
  return static_cast<const unsigned char*>(data);
}

// NOLINTNEXTLINE(readability-function-size): OpenSSL prescribes the parameters.
int select_protocol(SSL* ssl, const unsigned char** selected, unsigned char* selected_size,
                    const unsigned char* offered, unsigned offered_size, void* /*argument*/) {
  const auto* const own = static_cast<const std::string*>(SSL_get_app_data(ssl));
  if (own == nullptr) {
    return SSL_TLSEXT_ERR_NOACK;
  }
  unsigned char* match = nullptr;
  if (SSL_select_next_proto(&match, selected_size, bytes_of(*own),
                            static_cast<unsigned>(own->size()), offered,
                            offered_size) != OPENSSL_NPN_NEGOTIATED) {
    return SSL_TLSEXT_ERR_ALERT_FATAL;
  }
  *selected = match;
  return SSL_TLSEXT_ERR_OK;
}

}  // namespace

std::string encode_protocols(const std::vector<std::string>& names) {
  std::string encoded;
  for (const std::string& name : names) {
    OSTRAKA_ASSERT(!name.empty() && name.size() < 256, "the length of a name fits in a byte");
    encoded += static_cast<char>(name.size());
    encoded += name;
  }
  return encoded;
}

void enable_protocol_selection(SSL_CTX& context) {
  SSL_CTX_set_alpn_select_cb(&context, &select_protocol, nullptr);
}

void use_protocols(SSL& ssl, std::string& encoded) {
  const bool is_set = SSL_is_server(&ssl) != 0
                          ? SSL_set_app_data(&ssl, &encoded) == 1
                          : SSL_set_alpn_protos(&ssl, bytes_of(encoded),
                                                static_cast<unsigned>(encoded.size())) == 0;
  OSTRAKA_ASSERT(is_set, "OpenSSL has no memory");
}

std::string_view selected_protocol(const SSL& ssl) {
  const unsigned char* name = nullptr;
  unsigned size = 0;
  SSL_get0_alpn_selected(&ssl, &name, &size);
  const void* const data = name;
  return {static_cast<const char*>(data), size};
}

}  // namespace ostraka::tls::internal
