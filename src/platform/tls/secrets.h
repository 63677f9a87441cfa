// port::Secrets from OpenSSL: its generator, which the operating system seeds, and its scrypt.
//
// Threads: any.
#pragma once

#include "port/secrets.h"

namespace ostraka::tls {

// Has no state, and lives as long as the process.
[[nodiscard]] port::Secrets& secrets();

}  // namespace ostraka::tls
