#include "platform/encryption/master_keys.h"

#include "base/bytes.h"
#include "base/text/hex.h"
#include "base/text/text_encoding.h"
#include "platform/encryption/internal/ciphers.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <optional>

namespace ostraka::encryption {
namespace {

std::string_view trimmed(std::string_view line) {
  constexpr std::string_view kSpace = " \t";
  line.remove_prefix(std::min(line.find_first_not_of(kSpace), line.size()));
  return line.substr(0, line.find_last_not_of(kSpace) + 1);
}

std::optional<Key> key_of_hex(std::string_view digits) {
  if (digits.size() != 2 * kKeyBytes) {
    return std::nullopt;
  }
  Key key = {};
  for (std::size_t i = 0; i < key.size(); ++i) {
    const std::string_view pair = digits.substr(2 * i, 2);
    unsigned char byte = 0;
    if (std::from_chars(pair.begin(), pair.end(), byte, 16).ptr != pair.end()) {
      return std::nullopt;
    }
    key[i] = static_cast<char>(byte);
  }
  return key;
}

}  // namespace

std::string id_text(KeyId id) { return fmt::format("{:016x}", id); }

KeyId id_of(const Key& key) {
  const FileKey derived = derive_key(key, "ostraka key id");
  return base::Reader({derived.data(), derived.size()}).u64();
}

const Key* MasterKeys::find(KeyId id) const {
  const auto found = std::ranges::find(keys, id, id_of);
  return found == keys.end() ? nullptr : &*found;
}

Key generate_key() {
  Key key = {};
  fill_random(key);
  return key;
}

base::Result<MasterKeys> parse_master_keys(std::string_view text) {
  // What cannot be converted, such as a key in binary, gets the error that describes the format.
  const std::string decoded = base::to_utf8(text).value_or(std::string(text));
  text = decoded;
  MasterKeys masters;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::size_t end = std::min(text.find_first_of("\r\n"), text.size());
    const std::string_view line = trimmed(text.substr(0, end));
    text.remove_prefix(std::min(end + (text.substr(end).starts_with("\r\n") ? 2 : 1), text.size()));
    if (line.empty() || line.starts_with('#')) {
      continue;
    }
    const std::optional<Key> key = key_of_hex(line);
    if (!key.has_value()) {
      return base::fail(base::ErrorCode::invalid_argument,
                        fmt::format("line {} is not a key of 64 hexadecimal digits", number));
    }
    if (masters.keys.size() == kMasterKeysMax) {
      return base::fail(base::ErrorCode::invalid_argument,
                        fmt::format("it has more than {} keys", kMasterKeysMax));
    }
    masters.keys.push_back(*key);
  }
  if (masters.keys.empty()) {
    return base::fail(base::ErrorCode::invalid_argument, "it contains no key");
  }
  return masters;
}

std::string format_master_keys(const MasterKeys& masters) {
  std::string text =
      "# Ostraka master keys. The first key is current. Without them the data cannot be read.\n";
  for (const Key& key : masters.keys) {
    text += fmt::format("# ID {}\n", id_text(id_of(key)));
    text += base::to_hex({key.data(), key.size()});
    text += '\n';
  }
  return text;
}

}  // namespace ostraka::encryption
