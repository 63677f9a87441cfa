// port::Secrets for simulations and tests: seeded and fast, and therefore not secure.
#pragma once

#include "base/digest/sha256.h"
#include "base/prng.h"
#include "port/secrets.h"

#include <cstddef>
#include <cstdint>
#include <string>

namespace ostraka::sim_ports {

class SimSecrets final : public port::Secrets {
 public:
  explicit SimSecrets(std::uint64_t seed) : prng_(seed) {}

  base::Result<std::string> random_bytes(std::size_t count) override {
    std::string bytes(count, '\0');
    for (char& byte : bytes) {
      byte = static_cast<char>(prng_.next());
    }
    return bytes;
  }

  base::Result<std::string> hash_password(base::ByteView password, base::ByteView salt,
                                          std::uint8_t cost) const override {
    const std::string cost_byte(1, static_cast<char>(cost));
    return std::string(base::as_bytes(base::hmac_sha256(salt, {cost_byte, password})));
  }

 private:
  base::Prng prng_;
};

}  // namespace ostraka::sim_ports
