// AES-256 in three modes, key derivation and random bytes. No other file of the module calls
// OpenSSL. With valid arguments OpenSSL fails only if it lacks memory or an algorithm, and the
// process then ends rather than write data that cannot be read.
#pragma once

#include "base/bytes.h"
#include "platform/encryption/keys.h"
#include "port/file_ciphers.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>

struct evp_cipher_ctx_st;  // NOLINT(readability-identifier-naming): the library's name

namespace ostraka::encryption {

struct FreeCipherContext {
  void operator()(evp_cipher_ctx_st* context) const;
};
using CipherContext = std::unique_ptr<evp_cipher_ctx_st, FreeCipherContext>;

void fill_random(std::span<char> out);

// HKDF-Expand (RFC 5869) with SHA-512. Keys are uniformly random, so the extract step is omitted.
[[nodiscard]] FileKey derive_key(const Key& key, base::ByteView info);

// CTR, with the number of each 16-byte block as its counter. Threads: any.
[[nodiscard]] std::unique_ptr<port::StreamCipher> make_stream_cipher(const FileKey& key);

// XTS, with the number of each sector as its tweak. Works in place on whole sectors. Threads: one
// at a time.
class SectorCipher {
 public:
  static constexpr std::size_t kSectorBytes = 512;

  explicit SectorCipher(const FileKey& key);
  void encrypt(std::uint64_t offset, std::span<char> sectors);
  // A sector of zeros was never written, and stays as it is.
  void decrypt(std::uint64_t offset, std::span<char> sectors);

 private:
  CipherContext encrypting_;
  CipherContext decrypting_;
};

// GCM for a sequence of chunks. The nonce is a chunk's number and whether it is the last, so a
// sequence that was reordered or cut short is rejected. Threads: one at a time.
class ChunkCipher {
 public:
  static constexpr std::size_t kTagBytes = 16;

  explicit ChunkCipher(const FileKey& key);
  // Appends the ciphertext and the tag to `out`. At most once for each number.
  void seal(std::uint64_t number, bool is_last, base::ByteView plaintext, std::string& out);
  // Sets `out` to the plaintext. Returns false, with `out` empty, if the chunk is not authentic.
  [[nodiscard]] bool open(std::uint64_t number, bool is_last, base::ByteView sealed,
                          std::string& out);

 private:
  void begin(std::uint64_t number, bool is_last, bool encrypts);

  CipherContext context_;
};

}  // namespace ostraka::encryption
