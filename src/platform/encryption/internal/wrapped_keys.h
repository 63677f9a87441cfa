// The bytes of a keyring: data keys that are wrapped by a master key. Format:
// docs/formats/encryption.md.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "platform/encryption/keyring.h"
#include "platform/encryption/keys.h"
#include "platform/encryption/master_keys.h"

#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::encryption {

inline constexpr std::uint64_t kKeyringBytesMax = std::uint64_t{1} << 20;

// One copy, as views of the file's bytes.
struct WrappedKeys {
  Content content = Content::node;
  KeyId master = 0;
  base::ByteView header;  // the wrapping key is derived from it, which authenticates it
  base::ByteView sealed;
};

[[nodiscard]] std::string wrap(Content content, const Key& master, const std::vector<Key>& keys);
// Needs no key. Errors: corruption, format_unknown.
[[nodiscard]] base::Result<WrappedKeys> decode_either_copy(base::ByteView bytes);
// Errors: unauthenticated (`masters` lacks the key), corruption.
[[nodiscard]] base::Result<std::vector<Key>> unwrap(const WrappedKeys& wrapped,
                                                    const MasterKeys& masters);
[[nodiscard]] std::unexpected<base::Error> damaged_keyring();

}  // namespace ostraka::encryption
