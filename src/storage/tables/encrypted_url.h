// The URL of a store says whether it is encrypted. Every node and tool that knows the URL therefore
// agrees on that, and one without the key cannot upload plaintext.
#pragma once

#include <string>
#include <string_view>

namespace ostraka::tables {

inline constexpr std::string_view kEncryptedUrlPrefix = "encrypted+";

[[nodiscard]] inline bool is_encrypted_url(std::string_view url) {
  return url.starts_with(kEncryptedUrlPrefix);
}

// Where the objects are.
[[nodiscard]] inline std::string underlying_url(const std::string& url) {
  return url.substr(is_encrypted_url(url) ? kEncryptedUrlPrefix.size() : 0);
}

}  // namespace ostraka::tables
