#include "platform/encryption/internal/ciphers.h"

#include "base/assert.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <mutex>
#include <utility>
#include <vector>

namespace ostraka::encryption {
namespace {

constexpr std::size_t kAesBlockBytes = 16;
constexpr int kKeepDirection = -1;

using Iv = std::array<unsigned char, kAesBlockBytes>;

const unsigned char* unsigned_bytes(const char* bytes) {
  return reinterpret_cast<const unsigned char*>(bytes);
}
unsigned char* unsigned_bytes(char* bytes) { return reinterpret_cast<unsigned char*>(bytes); }

void require(int result) { OSTRAKA_ASSERT(result == 1, "OpenSSL accepts valid arguments"); }

CipherContext make_context(const EVP_CIPHER* cipher, const FileKey& key, bool encrypts) {
  CipherContext context(EVP_CIPHER_CTX_new());
  OSTRAKA_ASSERT(context != nullptr, "OpenSSL has memory");
  require(EVP_CipherInit_ex2(context.get(), cipher, unsigned_bytes(key.data()), nullptr,
                             encrypts ? 1 : 0, nullptr));
  return context;
}

void set_iv(const CipherContext& context, const Iv& iv, int direction = kKeepDirection) {
  require(EVP_CipherInit_ex2(context.get(), nullptr, nullptr, iv.data(), direction, nullptr));
}

void update(const CipherContext& context, base::ByteView in, char* out) {
  constexpr std::size_t kStepBytes = std::size_t{1} << 30;  // OpenSSL counts in int
  for (std::size_t at = 0; at < in.size(); at += kStepBytes) {
    const auto bytes = static_cast<int>(std::min(kStepBytes, in.size() - at));
    int written = 0;
    require(EVP_CipherUpdate(context.get(), unsigned_bytes(out + at), &written,
                             unsigned_bytes(in.data() + at), bytes));
    OSTRAKA_ASSERT(written == bytes, "these modes buffer nothing");
  }
}

Iv little_endian_iv(std::uint64_t number) {
  static_assert(std::endian::native == std::endian::little);
  Iv iv = {};
  std::memcpy(iv.data(), &number, sizeof number);
  return iv;
}

void apply_to_sector(const CipherContext& context, std::uint64_t offset, char* sector) {
  set_iv(context, little_endian_iv(offset / SectorCipher::kSectorBytes));
  update(context, {sector, SectorCipher::kSectorBytes}, sector);
}

class CounterCipher final : public port::StreamCipher {
 public:
  explicit CounterCipher(const FileKey& key) : key_(key) {}
  CounterCipher(const CounterCipher&) = delete;
  CounterCipher& operator=(const CounterCipher&) = delete;
  ~CounterCipher() override { OPENSSL_cleanse(key_.data(), key_.size()); }

  void apply(std::uint64_t offset, base::ByteView in, char* out) const override {
    CipherContext context = take();
    Iv counter = {};
    const std::uint64_t block = std::byteswap(offset / kAesBlockBytes);
    std::memcpy(&counter[counter.size() - sizeof block], &block, sizeof block);
    set_iv(context, counter);
    std::array<char, kAesBlockBytes> skipped = {};
    update(context, {skipped.data(), offset % kAesBlockBytes}, skipped.data());
    update(context, in, out);
    const std::scoped_lock lock(mutex_);
    idle_.push_back(std::move(context));
  }

 private:
  // A context serves one thread at a time, and creating it takes as long as decrypting a block of a
  // table. Contexts are therefore kept.
  [[nodiscard]] CipherContext take() const {
    const std::scoped_lock lock(mutex_);
    if (idle_.empty()) {
      return make_context(EVP_aes_256_ctr(), key_, /*encrypts=*/true);
    }
    CipherContext context = std::move(idle_.back());
    idle_.pop_back();
    return context;
  }

  FileKey key_;
  mutable std::mutex mutex_;
  mutable std::vector<CipherContext> idle_;
};

}  // namespace

void FreeCipherContext::operator()(evp_cipher_ctx_st* context) const {
  EVP_CIPHER_CTX_free(context);
}

void fill_random(std::span<char> out) {
  require(RAND_priv_bytes(unsigned_bytes(out.data()), static_cast<int>(out.size())));
}

FileKey derive_key(const Key& key, base::ByteView info) {
  const std::string first_block = std::string(info) + '\x01';
  FileKey derived = {};
  unsigned size = 0;
  HMAC(EVP_sha512(), key.data(), static_cast<int>(key.size()), unsigned_bytes(first_block.data()),
       first_block.size(), unsigned_bytes(derived.data()), &size);
  OSTRAKA_ASSERT(size == derived.size(), "OpenSSL has HMAC-SHA-512");
  return derived;
}

std::unique_ptr<port::StreamCipher> make_stream_cipher(const FileKey& key) {
  return std::make_unique<CounterCipher>(key);
}

SectorCipher::SectorCipher(const FileKey& key)
    : encrypting_(make_context(EVP_aes_256_xts(), key, /*encrypts=*/true)),
      decrypting_(make_context(EVP_aes_256_xts(), key, /*encrypts=*/false)) {}

void SectorCipher::encrypt(std::uint64_t offset, std::span<char> sectors) {
  OSTRAKA_ASSERT((offset | sectors.size()) % kSectorBytes == 0, "whole sectors");
  for (std::size_t at = 0; at < sectors.size(); at += kSectorBytes) {
    apply_to_sector(encrypting_, offset + at, &sectors[at]);
  }
}

void SectorCipher::decrypt(std::uint64_t offset, std::span<char> sectors) {
  OSTRAKA_ASSERT((offset | sectors.size()) % kSectorBytes == 0, "whole sectors");
  static constexpr std::array<char, kSectorBytes> kZeros = {};
  for (std::size_t at = 0; at < sectors.size(); at += kSectorBytes) {
    if (std::memcmp(&sectors[at], kZeros.data(), kSectorBytes) != 0) {
      apply_to_sector(decrypting_, offset + at, &sectors[at]);
    }
  }
}

ChunkCipher::ChunkCipher(const FileKey& key)
    : context_(make_context(EVP_aes_256_gcm(), key, /*encrypts=*/true)) {}

void ChunkCipher::begin(std::uint64_t number, bool is_last, bool encrypts) {
  Iv nonce = little_endian_iv(number);  // GCM uses the first 12 bytes
  nonce[sizeof number] = is_last ? 1 : 0;
  set_iv(context_, nonce, encrypts ? 1 : 0);
}

void ChunkCipher::seal(std::uint64_t number, bool is_last, base::ByteView plaintext,
                       std::string& out) {
  begin(number, is_last, /*encrypts=*/true);
  const std::size_t at = out.size();
  out.resize(at + plaintext.size() + kTagBytes);
  update(context_, plaintext, &out[at]);
  char* const tag = &out[at + plaintext.size()];
  int written = 0;
  require(EVP_CipherFinal_ex(context_.get(), unsigned_bytes(tag), &written));
  require(EVP_CIPHER_CTX_ctrl(context_.get(), EVP_CTRL_AEAD_GET_TAG, int{kTagBytes}, tag));
}

bool ChunkCipher::open(std::uint64_t number, bool is_last, base::ByteView sealed,
                       std::string& out) {
  out.clear();
  if (sealed.size() < kTagBytes) {
    return false;
  }
  begin(number, is_last, /*encrypts=*/false);
  out.resize(sealed.size() - kTagBytes);
  update(context_, sealed.substr(0, out.size()), out.data());
  std::string tag(sealed.substr(out.size()));
  require(EVP_CIPHER_CTX_ctrl(context_.get(), EVP_CTRL_AEAD_SET_TAG, int{kTagBytes}, tag.data()));
  int written = 0;
  if (EVP_CipherFinal_ex(context_.get(), unsigned_bytes(tag.data()), &written) != 1) {
    out.clear();
    return false;
  }
  return true;
}

}  // namespace ostraka::encryption
