// TLS credentials loaded from PEM files: a certificate, its private key, and the trusted CAs.
//
// Threads: values; copies share their state. load() blocks to read small files.
#pragma once

#include "base/result.h"
#include "base/time.h"

#include <memory>
#include <string>
#include <vector>

struct ssl_ctx_st;

namespace ostraka::tls {

struct NamedFile {
  const char* flag = "";  // the flag that sets the path, without dashes; for messages
  std::string path = {};  // empty: none
};

struct Files {
  NamedFile certificate;  // followed by its intermediate certificates
  NamedFile key;
  // CA certificates and their CRLs. Without a path, the system's trust store is used.
  NamedFile ca_certificates;
};

class Credentials {
 public:
  // Errors: invalid_argument. The context names the flag, the file and the problem: the file is
  // unreadable or has other content, a certificate has expired, or the key does not match.
  [[nodiscard]] static base::Result<Credentials> load(const Files& files);

  // The earliest expiry in the presented certificate chain, or 0 if there is no certificate.
  [[nodiscard]] base::WallTime expires_at() const { return expires_at_; }
  // The certificate's subject alternative names: host names and addresses.
  [[nodiscard]] const std::vector<std::string>& names() const { return names_; }
  // False if the certificate has an extendedKeyUsage without clientAuth, or there is no
  // certificate.
  [[nodiscard]] bool allows_client_auth() const;
  [[nodiscard]] ssl_ctx_st& context() const { return *context_; }

 private:
  std::shared_ptr<ssl_ctx_st> context_;  // shared with the connections that use it
  std::vector<std::string> names_;
  base::WallTime expires_at_;
};

// Formats a time as "2026-12-21 03:47 UTC".
[[nodiscard]] std::string date_of(base::WallTime time);

}  // namespace ostraka::tls
