#include "platform/encryption/internal/wrapped_keys.h"

#include "base/hash.h"
#include "platform/encryption/internal/ciphers.h"

#include <fmt/format.h>

#include <array>
#include <utility>

namespace ostraka::encryption {
namespace {

using base::ErrorCode;

constexpr base::ByteView kKeyringMagic = "OSTRKKEY";
constexpr std::uint16_t kKeyringVersion = 1;
constexpr std::size_t kKeyringSaltBytes = 32;
// Every file of the directory depends on KEYRING, so it holds two copies in separate disk blocks.
constexpr std::size_t kCopyAlignment = 4096;

// The checksum needs no key, so damage is never reported as a wrong key, nor the reverse.
base::Result<WrappedKeys> decode_copy(base::ByteView copy) {
  if (copy.size() < kCopyAlignment || !copy.starts_with(kKeyringMagic)) {
    return damaged_keyring();
  }
  const base::ByteView covered = copy.substr(0, copy.size() - sizeof(std::uint64_t));
  if (base::Reader(copy.substr(covered.size())).u64() != base::hash64(covered)) {
    return damaged_keyring();
  }
  base::Reader in(covered.substr(kKeyringMagic.size()));
  const std::uint16_t version = in.u16();
  const std::uint16_t content = in.u16();
  if (version != kKeyringVersion || content == 0 || content > std::to_underlying(Content::store)) {
    return base::fail(ErrorCode::format_unknown,
                      fmt::format("{} was written by a newer release", kKeyringName));
  }
  const std::size_t count = in.u32();
  const KeyId master = in.u64();
  in.raw(kKeyringSaltBytes);
  const base::ByteView header = covered.substr(0, covered.size() - in.remaining());
  const base::ByteView sealed = in.raw(count * kKeyBytes + ChunkCipher::kTagBytes);
  if (count == 0 || !in.ok()) {
    return damaged_keyring();
  }
  return WrappedKeys{.content = static_cast<Content>(content),
                     .master = master,
                     .header = header,
                     .sealed = sealed};
}

}  // namespace

std::unexpected<base::Error> damaged_keyring() {
  return base::fail(ErrorCode::corruption, fmt::format("{} is damaged", kKeyringName));
}

std::string wrap(Content content, const Key& master, const std::vector<Key>& keys) {
  std::array<char, kKeyringSaltBytes> salt = {};
  fill_random(salt);
  std::string copy(kKeyringMagic);
  base::Writer out(copy);
  out.u16(kKeyringVersion);
  out.u16(std::to_underlying(content));
  out.u32(static_cast<std::uint32_t>(keys.size()));
  out.u64(id_of(master));
  out.raw({salt.data(), salt.size()});
  std::string plaintext;
  for (const Key& key : keys) {
    plaintext.append(key.data(), key.size());
  }
  ChunkCipher(derive_key(master, copy)).seal(0, /*is_last=*/true, plaintext, copy);
  constexpr std::size_t kChecksumBytes = sizeof(std::uint64_t);
  const std::size_t blocks = (copy.size() + kChecksumBytes + kCopyAlignment - 1) / kCopyAlignment;
  copy.resize(blocks * kCopyAlignment - kChecksumBytes, '\0');
  out.u64(base::hash64(copy));
  return copy + copy;
}

base::Result<WrappedKeys> decode_either_copy(base::ByteView bytes) {
  const base::Result<WrappedKeys> wrapped = decode_copy(bytes.substr(0, bytes.size() / 2));
  return !wrapped.has_value() && wrapped.error().code == ErrorCode::corruption
             ? decode_copy(bytes.substr(bytes.size() / 2))
             : wrapped;
}

base::Result<std::vector<Key>> unwrap(const WrappedKeys& wrapped, const MasterKeys& masters) {
  const Key* const master = masters.find(wrapped.master);
  if (master == nullptr) {
    return base::fail(ErrorCode::unauthenticated,
                      fmt::format("it is encrypted with master key {}, which is not in the key "
                                  "file; use the key file that has this key",
                                  id_text(wrapped.master)));
  }
  std::string plaintext;
  if (!ChunkCipher(derive_key(*master, wrapped.header))
           .open(0, /*is_last=*/true, wrapped.sealed, plaintext)) {
    return damaged_keyring();
  }
  std::vector<Key> keys(plaintext.size() / kKeyBytes);
  for (std::size_t i = 0; i < keys.size(); ++i) {
    plaintext.copy(keys[i].data(), kKeyBytes, i * kKeyBytes);
  }
  return keys;
}

}  // namespace ostraka::encryption
