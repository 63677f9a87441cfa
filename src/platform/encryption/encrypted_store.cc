#include "platform/encryption/encrypted_store.h"

#include "platform/encryption/internal/ciphers.h"
#include "platform/encryption/store_keyring.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::encryption {
namespace {

// Larger: a read fetches more bytes that it does not need. Smaller: headers take more space.
constexpr std::size_t kSegmentBytes = std::size_t{8} << 10;
constexpr std::size_t kObjectSaltBytes = 24;
// Every segment repeats it, so that a ranged read needs no other part of the object.
constexpr std::size_t kSegmentHeaderBytes = sizeof(KeyId) + kObjectSaltBytes;
constexpr std::size_t kSegmentOverhead = kSegmentHeaderBytes + ChunkCipher::kTagBytes;
constexpr std::size_t kSealedSegmentBytes = kSegmentBytes + kSegmentOverhead;
// Beyond any object, and low enough that offsets cannot overflow.
constexpr std::uint64_t kObjectOffsetMax = std::uint64_t{1} << 60;

// The name is a part of the key, so one object cannot take the place of another.
ChunkCipher object_cipher(const Key& data_key, base::ByteView header, const std::string& name) {
  return ChunkCipher(derive_key(data_key, fmt::format("ostraka object 1{}{}", header, name)));
}

// The last segment is never full, so a reader recognises it without the size of the object.
std::string seal_object(const Key& data_key, const std::string& name, base::ByteView data) {
  std::array<char, kObjectSaltBytes> salt = {};
  fill_random(salt);
  std::string header;
  base::Writer(header).u64(id_of(data_key));
  header.append(salt.data(), salt.size());
  ChunkCipher cipher = object_cipher(data_key, header, name);
  const std::size_t last = data.size() / kSegmentBytes;
  std::string sealed;
  sealed.reserve(data.size() + (last + 1) * kSegmentOverhead);
  for (std::size_t number = 0; number <= last; ++number) {
    sealed += header;
    cipher.seal(number, number == last, data.substr(number * kSegmentBytes, kSegmentBytes), sealed);
  }
  return sealed;
}

std::uint64_t plaintext_bytes_of(std::uint64_t stored) {
  return stored / kSealedSegmentBytes * kSegmentBytes +
         std::max<std::uint64_t>(stored % kSealedSegmentBytes, kSegmentOverhead) - kSegmentOverhead;
}

class EncryptedStore final : public port::ObjectStore {
 public:
  EncryptedStore(std::shared_ptr<port::ObjectStore> stored, ReadMasterKeys read_masters)
      : stored_(std::move(stored)), read_masters_(std::move(read_masters)) {}

  base::Status put(const std::string& key, base::ByteView data, port::PutMode mode) override {
    OSTRAKA_ASSIGN(const Key data_key, current_key());
    return stored_->put(key, seal_object(data_key, key, data), mode);
  }

  base::Result<std::string> get(const std::string& key, std::uint64_t offset,
                                std::size_t length) override {
    offset = std::min(offset, kObjectOffsetMax);
    const std::uint64_t first = offset / kSegmentBytes;
    const std::uint64_t last =
        (offset + std::min<std::uint64_t>(length, kObjectOffsetMax) - 1) / kSegmentBytes;
    OSTRAKA_ASSIGN(const std::string sealed, fetch(key, first, last - first + 1));
    if (sealed.empty()) {
      OSTRAKA_TRY(check_ends_before(key, first));
      return std::string();
    }
    OSTRAKA_ASSIGN(std::string data, open_segments(key, first, last - first + 1, sealed));
    data.erase(0, offset % kSegmentBytes);
    data.resize(std::min(data.size(), length));
    return data;
  }

  base::Result<port::ObjectPage> list(const std::string& prefix,
                                      const std::string& token) override {
    OSTRAKA_ASSIGN(port::ObjectPage page, stored_->list(prefix, token));
    std::erase_if(page.objects, [](const port::ObjectInfo& object) {
      return object.key.starts_with(kStoreKeyringPrefix);
    });
    for (port::ObjectInfo& object : page.objects) {
      object.bytes = plaintext_bytes_of(object.bytes);
    }
    return page;
  }

  base::Status remove(const std::string& key) override { return stored_->remove(key); }
  void abort() override { stored_->abort(); }
  [[nodiscard]] std::string url() const override { return stored_->url(); }

 private:
  [[nodiscard]] std::unexpected<base::Error> damage(const std::string& key,
                                                    std::string_view what) const {
    return base::fail(base::ErrorCode::corruption, fmt::format("{}/{} {}", url(), key, what));
  }

  base::Result<std::string> fetch(const std::string& key, std::uint64_t first,
                                  std::uint64_t count) {
    return stored_->get(key, first * kSealedSegmentBytes, count * kSealedSegmentBytes);
  }

  // `sealed` is the reply to a request for `count` segments. If it has fewer, the loop meets the
  // last segment, or else an empty one that fails.
  base::Result<std::string> open_segments(const std::string& key, std::uint64_t first,
                                          std::uint64_t count, base::ByteView sealed) {
    const base::ByteView header = sealed.substr(0, kSegmentHeaderBytes);
    OSTRAKA_ASSIGN(const Key data_key, find_key(base::Reader(header).u64(), key));
    ChunkCipher cipher = object_cipher(data_key, header, key);
    std::string data;
    data.reserve(sealed.size());
    std::string plaintext;
    bool is_last = false;
    for (std::uint64_t i = 0; i < count && !is_last; ++i) {
      const base::ByteView segment = sealed.substr(i * kSealedSegmentBytes, kSealedSegmentBytes);
      is_last = segment.size() < kSealedSegmentBytes;
      if (segment.size() < kSegmentOverhead || !segment.starts_with(header) ||
          !cipher.open(first + i, is_last, segment.substr(header.size()), plaintext)) {
        return damage(key, fmt::format("is damaged or was modified at offset {}",
                                       (first + i) * kSealedSegmentBytes));
      }
      data += plaintext;
    }
    return data;
  }

  // Tells a read beyond the end from an object that was cut off.
  base::Status check_ends_before(const std::string& key, std::uint64_t segment) {
    OSTRAKA_ASSIGN(port::ObjectSizes sizes, port::list_objects(*stored_, key));
    const std::uint64_t last = sizes[key] / kSealedSegmentBytes;
    OSTRAKA_ASSIGN(const std::string sealed, fetch(key, last, 1));
    if (last >= segment || sealed.size() % kSealedSegmentBytes == 0) {
      return damage(key, "is truncated");
    }
    OSTRAKA_TRY(open_segments(key, last, 1, sealed));
    return {};
  }

  base::Result<Key> current_key() {
    OSTRAKA_ASSIGN(const std::vector<std::string> listed, list_store_keyrings(*stored_));
    if (const std::scoped_lock lock(mutex_); !listed.empty() && listed == listed_) {
      return current_;
    }
    return reload();
  }

  base::Result<Key> find_key(KeyId id, const std::string& object) {
    if (const std::scoped_lock lock(mutex_); keys_.contains(id)) {
      return keys_.at(id);
    }
    OSTRAKA_TRY(reload());
    if (const std::scoped_lock lock(mutex_); keys_.contains(id)) {
      return keys_.at(id);
    }
    return damage(object, "is damaged, or is not encrypted with a data key of this store");
  }

  // Returns the data key of new objects.
  base::Result<Key> reload() {
    OSTRAKA_ASSIGN(const MasterKeys masters, read_masters_());
    OSTRAKA_ASSIGN(StoreKeyring ring, load_store_keyring(*stored_, masters));
    std::map<KeyId, Key> keys;
    for (const Key& key : ring.keys) {
      keys[id_of(key)] = key;
    }
    const std::scoped_lock lock(mutex_);
    keys_.merge(keys);  // a concurrent reload may have found a newer keyring
    listed_ = std::move(ring.listed);
    current_ = ring.keys.back();
    return current_;
  }

  const std::shared_ptr<port::ObjectStore> stored_;
  const ReadMasterKeys read_masters_;
  std::mutex mutex_;  // never held during a request
  std::map<KeyId, Key> keys_;
  std::vector<std::string> listed_;  // the keyrings that `current_` comes from
  Key current_ = {};
};

}  // namespace

std::shared_ptr<port::ObjectStore> make_encrypted_store(std::shared_ptr<port::ObjectStore> stored,
                                                        ReadMasterKeys read_masters) {
  return std::make_shared<EncryptedStore>(std::move(stored), std::move(read_masters));
}

}  // namespace ostraka::encryption
