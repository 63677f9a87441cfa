// The cryptography that passwords need: unpredictable bytes, and a slow hash function.
//
// base::Prng must never produce a secret, because its seed has 64 bits and its output reveals its
// state. The server uses OpenSSL (platform/tls/secrets.h); the simulator has a seeded substitute
// (platform/sim_ports/sim_secrets.h).
#pragma once

#include "base/bytes.h"
#include "base/result.h"

#include <cstddef>
#include <cstdint>
#include <string>

namespace ostraka::port {

inline constexpr std::size_t kPasswordHashBytes = 32;

class Secrets {
 public:
  Secrets() = default;
  Secrets(const Secrets&) = delete;
  Secrets& operator=(const Secrets&) = delete;
  virtual ~Secrets() = default;

  // Threads: the reactor. Errors: io_error.
  [[nodiscard]] virtual base::Result<std::string> random_bytes(std::size_t count) = 0;

  // kPasswordHashBytes of scrypt (RFC 7914) with N = 2^cost, r = 8 and p = 1, which needs 2^cost
  // KiB of memory. Threads: any; it blocks, so never the reactor. Errors: io_error.
  [[nodiscard]] virtual base::Result<std::string> hash_password(base::ByteView password,
                                                                base::ByteView salt,
                                                                std::uint8_t cost) const = 0;
};

}  // namespace ostraka::port
