#include "platform/encryption/store_keyring.h"

#include "platform/encryption/internal/wrapped_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <functional>
#include <set>
#include <string_view>
#include <utility>

namespace ostraka::encryption {
namespace {

using base::ErrorCode;

// A load reads them all. Only interrupted rotations and copies of a store leave more than one.
constexpr std::size_t kStoreKeyringsMax = 1000;
// A rotation may remove a keyring between the listing and the read.
constexpr int kLoadAttemptsMax = 5;

// 0 for any other name.
std::uint32_t store_generation_of(std::string_view name) {
  constexpr std::ptrdiff_t kSuffixBytes = 17;
  name.remove_prefix(kStoreKeyringPrefix.size());
  std::uint32_t generation = 0;
  const auto parsed = std::from_chars(name.begin(), name.end(), generation);
  return name.end() - parsed.ptr == kSuffixBytes ? generation : 0;
}

// The zeros make a sorted listing that runs during a rotation find the old or the new name.
base::Status put_store_keyring(port::ObjectStore& stored, std::uint32_t generation,
                               const MasterKeys& masters, std::vector<Key> keys) {
  if (keys.size() >= kDataKeysMax || generation == 0) {
    return base::fail(ErrorCode::too_large,
                      fmt::format("{} has reached its limit of {} data keys; move the store",
                                  stored.url(), kDataKeysMax));
  }
  keys.push_back(generate_key());
  return stored.put(
      fmt::format("{}{:05}.{}", kStoreKeyringPrefix, generation, id_text(id_of(keys.back()))),
      wrap(Content::store, masters.current(), keys), port::PutMode::replace);
}

// `ring` has the newer keyrings already.
base::Status add_store_keyring(base::ByteView bytes, const MasterKeys& masters,
                               StoreKeyring& ring) {
  OSTRAKA_ASSIGN(const WrappedKeys wrapped, decode_either_copy(bytes));
  if (wrapped.content != Content::store) {
    return damaged_keyring();
  }
  OSTRAKA_ASSIGN(std::vector<Key> keys, unwrap(wrapped, masters));
  ring.master = ring.keys.empty() ? wrapped.master : ring.master;
  ring.is_current = ring.is_current && wrapped.master == id_of(masters.current());
  ring.has_damaged_copy =
      ring.has_damaged_copy || !bytes.starts_with(bytes.substr(bytes.size() / 2));
  const std::set<Key> known(ring.keys.begin(), ring.keys.end());
  std::erase_if(keys, [&known](const Key& key) { return known.contains(key); });
  ring.keys.insert(ring.keys.begin(), keys.begin(), keys.end());
  return {};
}

base::Result<StoreKeyring> read_store_keyrings(port::ObjectStore& stored,
                                               const MasterKeys& masters) {
  StoreKeyring ring;
  OSTRAKA_ASSIGN(ring.listed, list_store_keyrings(stored));
  if (ring.listed.empty()) {
    return base::fail(ErrorCode::unauthenticated,
                      fmt::format("{} has no keyring: run 'ostraka key init' for a new store, or "
                                  "restore its objects {}*",
                                  stored.url(), kStoreKeyringPrefix));
  }
  for (const std::string& name : ring.listed) {
    OSTRAKA_ASSIGN(const std::string bytes, stored.get(name, 0, kKeyringBytesMax));
    // A copy of a store may keep keyrings whose master key was retired long ago.
    if (const base::Status added = add_store_keyring(bytes, masters, ring); added.has_value()) {
      ring.opened.push_back(name);
    } else if (store_generation_of(name) == store_generation_of(ring.listed.front())) {
      return base::fail(ErrorCode::unauthenticated,
                        fmt::format("{}/{}: {}", stored.url(), name, added.error().context));
    }
  }
  return ring;
}

// Ignores keyrings, because another process may be creating one.
base::Status check_store_is_empty(port::ObjectStore& stored) {
  port::ObjectPage page;
  for (std::size_t pages = 0; pages == 0 || !page.next.empty(); ++pages) {
    OSTRAKA_ASSIGN(page, stored.list("", page.next));
    if (pages == port::kListedObjectsMax ||
        std::ranges::any_of(page.objects, [](const port::ObjectInfo& object) {
          return !object.key.starts_with(kStoreKeyringPrefix);
        })) {
      return base::fail(ErrorCode::invalid_argument,
                        fmt::format("{} has objects but no keyring: use an empty location for a "
                                    "new store, or restore its objects {}*",
                                    stored.url(), kStoreKeyringPrefix));
    }
  }
  return {};
}

}  // namespace

base::Result<std::vector<std::string>> list_store_keyrings(port::ObjectStore& stored) {
  OSTRAKA_ASSIGN(const port::ObjectSizes objects,
                 port::list_objects(stored, std::string(kStoreKeyringPrefix)));
  std::vector<std::string> names;
  for (const auto& [name, bytes] : objects) {
    if (store_generation_of(name) != 0) {
      names.push_back(name);
    }
  }
  if (names.size() > kStoreKeyringsMax) {
    return base::fail(ErrorCode::too_large,
                      fmt::format("{} has more than {} keyrings", stored.url(), kStoreKeyringsMax));
  }
  std::ranges::sort(names, std::greater(), [](std::string_view name) {
    return std::pair(store_generation_of(name), name);
  });
  return names;
}

base::Result<StoreKeyring> load_store_keyring(port::ObjectStore& stored,
                                              const MasterKeys& masters) {
  for (int attempt = 1;; ++attempt) {
    base::Result<StoreKeyring> ring = read_store_keyrings(stored, masters);
    if (ring.has_value() ||
        (ring.error().code != ErrorCode::not_found && ring.error().code != ErrorCode::corruption)) {
      return ring;
    }
    if (attempt == kLoadAttemptsMax) {
      return base::fail(ErrorCode::unauthenticated, ring.error().context);
    }
  }
}

base::Result<bool> create_store_keyring(port::ObjectStore& stored, const MasterKeys& masters) {
  OSTRAKA_ASSIGN(const std::vector<std::string> names, list_store_keyrings(stored));
  if (names.empty()) {
    OSTRAKA_TRY(check_store_is_empty(stored));
    OSTRAKA_TRY(put_store_keyring(stored, 1, masters, {}));
  }
  OSTRAKA_TRY(load_store_keyring(stored, masters));  // finds another creator with another key
  return names.empty();
}

base::Result<bool> rotate_store_keyring(port::ObjectStore& stored, const MasterKeys& masters) {
  OSTRAKA_ASSIGN(const StoreKeyring ring, load_store_keyring(stored, masters));
  if (ring.is_current && !ring.has_damaged_copy && ring.opened.size() == 1) {
    return false;
  }
  OSTRAKA_TRY(
      put_store_keyring(stored, store_generation_of(ring.listed.front()) + 1, masters, ring.keys));
  for (const std::string& name : ring.opened) {
    OSTRAKA_TRY(stored.remove(name));
  }
  return true;
}

}  // namespace ostraka::encryption
