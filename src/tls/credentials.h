// A certificate, its key, and the authorities that are believed, from files in PEM.
//
// Threads: values; copies share what they hold. Blocking: load() reads small files.
#pragma once

#include "base/result.h"
#include "base/time.h"

#include <memory>
#include <string>
#include <vector>

struct ssl_ctx_st;

namespace ostraka::tls {

struct NamedFile {
  const char* flag = "";  // that names it, without dashes: for messages
  std::string path = {};  // empty: none
};

struct Files {
  NamedFile certificate;  // followed by those between it and its authority
  NamedFile key;
  // Certificates of authorities, and their lists of revoked ones; none: what the system believes.
  NamedFile ca_certificates;
};

class Credentials {
 public:
  // Errors: invalid_argument; the context names the flag, the file and what is wrong with it: it
  // cannot be read, has something else, has ended, or the key is of another certificate.
  [[nodiscard]] static base::Result<Credentials> load(const Files& files);

  // The first day on which one of the shown certificates does not count any more. 0: there is none.
  [[nodiscard]] base::WallTime expires_at() const { return expires_at_; }
  // Whom the certificate is for: its alternative names and addresses.
  [[nodiscard]] const std::vector<std::string>& names() const { return names_; }
  // False if the certificate has an extendedKeyUsage without clientAuth, or there is no
  // certificate.
  [[nodiscard]] bool allows_client_auth() const;
  [[nodiscard]] ssl_ctx_st& context() const { return *context_; }

 private:
  std::shared_ptr<ssl_ctx_st> context_;  // shared by the connections that began with it
  std::vector<std::string> names_;
  base::WallTime expires_at_;
};

// "2026-12-21 03:47 UTC".
[[nodiscard]] std::string date_of(base::WallTime time);

}  // namespace ostraka::tls
