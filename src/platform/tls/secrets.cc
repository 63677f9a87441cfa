#include "platform/tls/secrets.h"

#include "base/assert.h"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/rand.h>

namespace ostraka::tls {
namespace {

constexpr std::uint64_t kScryptBlockSize = 8;
constexpr std::uint64_t kScryptParallelism = 1;
// OpenSSL's default, 32 MiB, is just too low for the cost 15.
constexpr std::uint64_t kScryptMemoryMax = std::uint64_t{512} << 20;

unsigned char* writable_bytes(std::string& bytes) {
  return reinterpret_cast<unsigned char*>(bytes.data());
}

// An error left in the thread's queue would be attributed to a TLS connection.
std::unexpected<base::Error> secrets_failure(const char* what) {
  ERR_clear_error();
  return base::fail(base::ErrorCode::io_error, what);
}

class OpenSslSecrets final : public port::Secrets {
 public:
  base::Result<std::string> random_bytes(std::size_t count) override {
    OSTRAKA_ASSERT(count <= 4096, "secrets are short");
    std::string bytes(count, '\0');
    if (RAND_bytes(writable_bytes(bytes), static_cast<int>(count)) != 1) {
      return secrets_failure("OpenSSL has no random bytes");
    }
    return bytes;
  }

  base::Result<std::string> hash_password(base::ByteView password, base::ByteView salt,
                                          std::uint8_t cost) const override {
    OSTRAKA_ASSERT(cost < 64, "the cost is an exponent");
    std::string hash(port::kPasswordHashBytes, '\0');
    if (EVP_PBE_scrypt(password.data(), password.size(),
                       reinterpret_cast<const unsigned char*>(salt.data()), salt.size(),
                       std::uint64_t{1} << cost, kScryptBlockSize, kScryptParallelism,
                       kScryptMemoryMax, writable_bytes(hash), hash.size()) != 1) {
      return secrets_failure("OpenSSL could not compute scrypt");
    }
    return hash;
  }
};

}  // namespace

port::Secrets& secrets() {
  static OpenSslSecrets instance;
  return instance;
}

}  // namespace ostraka::tls
