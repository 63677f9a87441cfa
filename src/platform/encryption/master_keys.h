// The master keys of a key file, and the text of that file.
//
// Threads: values.
#pragma once

#include "base/result.h"
#include "platform/encryption/keys.h"

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::encryption {

inline constexpr std::size_t kMasterKeysMax = 100;

struct MasterKeys {
  // Never empty. The first is the current key; the others only open what they still protect.
  std::vector<Key> keys;

  [[nodiscard]] const Key& current() const { return keys.front(); }
  // Null if there is no such key.
  [[nodiscard]] const Key* find(KeyId id) const;
};

[[nodiscard]] Key generate_key();

// Errors: invalid_argument. The context names the line and never quotes it.
[[nodiscard]] base::Result<MasterKeys> parse_master_keys(std::string_view text);
[[nodiscard]] std::string format_master_keys(const MasterKeys& masters);

}  // namespace ostraka::encryption
