#include "platform/encryption/keyring.h"

#include "platform/encryption/internal/ciphers.h"
#include "platform/encryption/internal/file_header.h"
#include "platform/encryption/internal/wrapped_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <functional>
#include <string>
#include <utility>

namespace ostraka::encryption {
namespace {

using base::ErrorCode;

// 1 for KEYRING, N for KEYRING.N.ID, and 0 for any other name.
std::uint32_t generation_of(std::string_view name) {
  constexpr std::string_view kPrefix = "KEYRING.";
  constexpr std::ptrdiff_t kSuffixBytes = 17;
  if (!name.starts_with(kPrefix)) {
    return name == kKeyringName ? 1 : 0;
  }
  std::uint32_t generation = 0;
  const auto parsed = std::from_chars(name.begin() + kPrefix.size(), name.end(), generation);
  return name.end() - parsed.ptr == kSuffixBytes ? generation : 0;
}

struct StoredKeys {
  Content content = Content::node;
  KeyId master = 0;
  std::vector<Key> keys;
  bool has_damaged_copy = false;
  friend bool operator==(const StoredKeys&, const StoredKeys&) = default;
};

// 0 if the file cannot be read.
std::size_t count_data_keys(port::FileSystem& files, const std::string& name) {
  const std::string bytes = port::read_whole_file(files, name, kKeyringBytesMax).value_or("");
  const base::Result<WrappedKeys> wrapped = decode_either_copy(bytes);
  return wrapped.has_value() ? wrapped->sealed.size() / kKeyBytes : 0;
}

// Only a backup from cluster version 6 on has this file (docs/formats/backup.md).
bool has_point_with_timeline(port::FileSystem& files) {
  return std::ranges::any_of(
      files.list(".").value_or(std::vector<std::string>()), [&files](const std::string& name) {
        return name.starts_with("point-") && files.exists(name + "/timeline").value_or(false);
      });
}

base::Result<StoredKeys> read_keyring(port::FileSystem& files, const std::string& name,
                                      const MasterKeys& masters) {
  const base::Result<std::string> bytes = port::read_whole_file(files, name, kKeyringBytesMax);
  if (!bytes.has_value()) {
    return bytes.error().code == ErrorCode::too_large ? damaged_keyring()
                                                      : std::unexpected(bytes.error());
  }
  const base::ByteView first = base::ByteView(*bytes).substr(0, bytes->size() / 2);
  const base::ByteView second = base::ByteView(*bytes).substr(first.size());
  OSTRAKA_ASSIGN(const WrappedKeys wrapped, decode_either_copy(*bytes));
  if (wrapped.content == Content::store) {
    return damaged_keyring();
  }
  OSTRAKA_ASSIGN(std::vector<Key> keys, unwrap(wrapped, masters));
  return StoredKeys{wrapped.content, wrapped.master, std::move(keys), first != second};
}

}  // namespace

std::vector<std::string> keyrings_among(std::vector<std::string> names) {
  std::erase_if(names, [](const std::string& name) { return generation_of(name) == 0; });
  std::ranges::sort(names, std::greater(), generation_of);
  return names;
}

Keyring::Keyring(Content content) : content_(content), writer_(id_of(generate_key())) {}

base::Result<std::shared_ptr<Keyring>> Keyring::create(port::FileSystem& files,
                                                       const MasterKeys& masters, Content content) {
  std::shared_ptr<Keyring> keyring(new Keyring(content));
  OSTRAKA_TRY(keyring->store(files, masters.current(), {generate_key()}));
  return keyring;
}

base::Result<std::shared_ptr<Keyring>> Keyring::load(port::FileSystem& files,
                                                     const MasterKeys& masters) {
  OSTRAKA_ASSIGN(const auto listed, files.list("."));
  const std::vector<std::string> names = keyrings_among(listed);
  std::vector<std::string> by_age = names;
  if (names.size() > 1 && names.back() == kKeyringName &&
      count_data_keys(files, kKeyringName) > count_data_keys(files, names.front())) {
    std::swap(by_age.front(), by_age.back());  // an older release has rotated it since
  }
  OSTRAKA_ASSIGN(StoredKeys all,
                 read_keyring(files, names.empty() ? kKeyringName : by_age.front(), masters));
  bool is_mirrored = false;
  // Older keyrings remain after an interrupted rotation, and in a copy of a backup. They have keys
  // of their own only if the copy and the original were rotated separately.
  for (std::size_t i = 1; i < names.size(); ++i) {
    const base::Result<StoredKeys> older = read_keyring(files, by_age[i], masters);
    is_mirrored = names.size() == 2 && by_age[i] == kKeyringName && older == all;
    if (!older.has_value() && (older.error().code == ErrorCode::unauthenticated ||
                               older.error().code == ErrorCode::corruption)) {
      continue;  // open_directory() notices if a file needs it
    }
    OSTRAKA_TRY(older);
    for (const Key& key : older->keys) {
      if (std::ranges::find(all.keys, key) == all.keys.end()) {
        all.keys.insert(all.keys.begin(), key);
        all.master = older->master == id_of(masters.current()) ? all.master : older->master;
      }
    }
  }
  std::shared_ptr<Keyring> keyring(new Keyring(all.content));
  keyring->adopt(all.master, std::move(all.keys));
  keyring->names_ = names;
  keyring->needs_rewrite_ = all.has_damaged_copy || (names.size() > 1 && !is_mirrored);
  return keyring;
}

base::Result<bool> Keyring::rotate(port::FileSystem& files, const MasterKeys& masters) {
  // No lock is needed to read the members, because only this function changes them.
  const bool is_due = master_key_ != id_of(masters.current());
  if (!is_due && !needs_rewrite_) {
    return false;
  }
  std::vector<Key> keys = keys_;
  if (is_due) {
    if (keys.size() >= kDataKeysMax) {
      return base::fail(ErrorCode::too_large,
                        fmt::format("{} has reached its limit of {} data keys; use a new directory",
                                    kKeyringName, kDataKeysMax));
    }
    keys.push_back(generate_key());
  }
  // After a failure the file may hold either version, so the next call must write it in any case.
  needs_rewrite_ = true;
  OSTRAKA_TRY(store(files, masters.current(), std::move(keys)));
  needs_rewrite_ = false;
  return is_due;
}

base::Status Keyring::store(port::FileSystem& files, const Key& master, std::vector<Key> keys) {
  const std::string name = next_name();
  std::erase(names_, name);
  names_.insert(names_.begin(), name);  // the file may exist even if the write fails
  const std::string wrapped = wrap(content_, master, keys);
  OSTRAKA_TRY(port::replace_file(files, name, wrapped));
  // With an old keyring, a leaked master key would still open the backup.
  for (std::size_t i = names_.size() - 1; i > 0; --i) {
    if (names_[i] == kKeyringName && !has_point_with_timeline(files)) {
      OSTRAKA_TRY(port::replace_file(files, kKeyringName, wrapped));  // for older releases
      continue;
    }
    OSTRAKA_TRY(files.remove_tree(names_[i]));
    OSTRAKA_TRY(files.sync_directory("."));
    names_.erase(names_.begin() + static_cast<std::ptrdiff_t>(i));
  }
  adopt(id_of(master), std::move(keys));
  return {};
}

std::string Keyring::next_name() const {
  return content_ == Content::node || names_.empty()
             ? kKeyringName
             : fmt::format("{}.{}.{}", kKeyringName, generation_of(names_.front()) + 1,
                           id_text(writer_));
}

void Keyring::adopt(KeyId master, std::vector<Key> keys) {
  const std::scoped_lock lock(mutex_);
  for (std::size_t i = keys_.size(); i < keys.size(); ++i) {
    data_key_ = id_of(keys[i]);
    positions_[data_key_] = i;
  }
  master_key_ = master;
  keys_ = std::move(keys);
}

KeyId Keyring::master_key() const {
  const std::scoped_lock lock(mutex_);
  return master_key_;
}

KeyId Keyring::data_key() const {
  const std::scoped_lock lock(mutex_);
  return data_key_;
}

bool Keyring::has_data_key(KeyId id) const {
  const std::scoped_lock lock(mutex_);
  return positions_.contains(id);
}

base::Result<FileKey> Keyring::key_of(base::ByteView header) const {
  OSTRAKA_ASSIGN(const FileHeader decoded, decode_file_header(header));
  const std::scoped_lock lock(mutex_);
  const auto found = positions_.find(decoded.data_key);
  if (found == positions_.end()) {
    return base::fail(
        ErrorCode::unauthenticated,
        fmt::format("its data key {} is not in {}", id_text(decoded.data_key), kKeyringName));
  }
  return derive_key(keys_[found->second], header);
}

port::FileCiphers::NewFile Keyring::new_stream() const {
  std::string header = make_file_header(Mode::stream, *this);
  std::unique_ptr<port::StreamCipher> cipher = make_stream_cipher(key_of(header).value());
  return {.header = std::move(header), .cipher = std::move(cipher)};
}

base::Result<std::unique_ptr<port::StreamCipher>> Keyring::open_stream(
    base::ByteView header) const {
  OSTRAKA_ASSIGN(const FileKey key, key_of(header));
  return make_stream_cipher(key);
}

}  // namespace ostraka::encryption
