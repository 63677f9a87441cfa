// Creates a certificate authority (CA) and issues certificates, with ECDSA P-256 keys.
//
// The certificates have the extensions that RFC 5280 requires, so strict verifiers accept them.
// They are valid from an hour ago, which tolerates clocks that are behind.
// Threads: any. Errors: invalid_argument; the context is a complete message.
#pragma once

#include "base/result.h"

#include <string>
#include <vector>

namespace ostraka::tls {

struct PemPair {
  std::string certificate;
  std::string key;  // not encrypted
};

struct CertificateRequest {
  std::string name;  // the common name; for a node, also a DNS name
  // A node accepts and opens connections. A client only opens them, so it cannot pose as a node.
  bool is_node = false;
  std::vector<std::string> hosts = {};  // a node's further DNS names and IP addresses
  int days = 365;                       // shortened if the CA expires earlier
};

struct IssuedCertificate {
  PemPair pem;
  std::string expiry;  // as 2030-01-31
};

[[nodiscard]] base::Result<IssuedCertificate> create_ca(int days);
[[nodiscard]] base::Result<IssuedCertificate> issue_certificate(const PemPair& ca,
                                                                const CertificateRequest& request);

}  // namespace ostraka::tls
