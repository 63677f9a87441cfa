// Application-layer protocol negotiation (RFC 7301). Listeners share a context, so each connection
// carries its own list of protocols.
//
// Threads: one at a time for each connection.
#pragma once

#include <openssl/ssl.h>

#include <string>
#include <string_view>
#include <vector>

namespace ostraka::tls::internal {

// The wire format: each name follows its length.
[[nodiscard]] std::string encode_protocols(const std::vector<std::string>& names);
// Has no effect on connections without use_protocols().
void enable_protocol_selection(SSL_CTX& context);
// A client offers the protocols, and a server selects among them. `encoded` must outlive `ssl`.
void use_protocols(SSL& ssl, std::string& encoded);
[[nodiscard]] std::string_view selected_protocol(const SSL& ssl);

}  // namespace ostraka::tls::internal
