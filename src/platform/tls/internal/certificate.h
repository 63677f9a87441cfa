// Helpers that read certificate fields and OpenSSL errors.
//
// Threads: none. The error queue is that of the calling thread.
#pragma once

#include "base/time.h"

#include <openssl/x509.h>

#include <string>
#include <vector>

namespace ostraka::tls::internal {

// The subject alternative names: host names, and addresses as text. The common name is ignored.
[[nodiscard]] std::vector<std::string> names_of(const X509& certificate);
// The subject's last common name, as UTF-8; empty if there is none.
[[nodiscard]] std::string common_name_of(const X509& certificate);
// SHA-256, in lowercase hexadecimal digits; empty for null.
[[nodiscard]] std::string fingerprint_of(const X509* certificate);
[[nodiscard]] base::WallTime time_of(const ASN1_TIME& time);
// Returns the text of the oldest queued error, and clears the queue.
[[nodiscard]] std::string take_openssl_error();

}  // namespace ostraka::tls::internal
