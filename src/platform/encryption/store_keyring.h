// The data keys of an encrypted object store. They are in its objects STORE-KEYRING.N.ID, each of
// which is wrapped by a master key and never changes.
//
// Invariant: a keyring is removed only after a newer one has all its data keys. Readers use the
// keys of all keyrings, so concurrent or interrupted changes lose none, and need neither a lock nor
// conditional writes.
//
// Errors: those of the store; unauthenticated if the keyring is missing or damaged, or `masters`
// lacks its key. That is never `corruption`, which would make callers take tables for lost.
// Threads: blocking.
#pragma once

#include "base/result.h"
#include "platform/encryption/keys.h"
#include "platform/encryption/master_keys.h"
#include "port/object_store.h"

#include <string>
#include <string_view>
#include <vector>

namespace ostraka::encryption {

inline constexpr std::string_view kStoreKeyringPrefix = "STORE-KEYRING.";

struct StoreKeyring {
  std::vector<std::string> listed = {};  // the names of all keyrings, newest first
  std::vector<std::string> opened = {};  // those that `keys` come from
  std::vector<Key> keys = {};            // the last is that of new objects
  KeyId master = 0;                      // of the newest keyring
  // The current master key wraps every opened keyring.
  bool is_current = true;
  bool has_damaged_copy = false;
};

// Newest first.
[[nodiscard]] base::Result<std::vector<std::string>> list_store_keyrings(port::ObjectStore& stored);
[[nodiscard]] base::Result<StoreKeyring> load_store_keyring(port::ObjectStore& stored,
                                                            const MasterKeys& masters);

// Returns false if the store already has a keyring that `masters` open. Errors: also
// invalid_argument, if it has other objects: they are plaintext, or their keyring is lost.
[[nodiscard]] base::Result<bool> create_store_keyring(port::ObjectStore& stored,
                                                      const MasterKeys& masters);
// Adds a data key and wraps all of them with the current master key. Returns false, and changes
// nothing, if the store has one intact keyring with that key. Errors: also too_large.
[[nodiscard]] base::Result<bool> rotate_store_keyring(port::ObjectStore& stored,
                                                      const MasterKeys& masters);

}  // namespace ostraka::encryption
