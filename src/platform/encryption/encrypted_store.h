// A port::ObjectStore that encrypts and authenticates the objects of another. Offsets and sizes are
// those of the plaintext, and listings omit the keyring. Format: docs/formats/encryption.md.
//
// A get is one request once its data key is known. A put first lists the keyrings, so that it uses
// the data key of the latest rotation and never writes to a store that has lost its keyring.
//
// Errors: corruption, for an object that was changed, cut off or renamed; those of
// store_keyring.h and of `read_masters`. Threads: as the other store.
#pragma once

#include "base/result.h"
#include "platform/encryption/master_keys.h"
#include "port/object_store.h"

#include <functional>
#include <memory>

namespace ostraka::encryption {

// Called whenever the keyring is read, so that a rotation needs no restart. Threads: any.
using ReadMasterKeys = std::function<base::Result<MasterKeys>()>;

// Sends no request.
[[nodiscard]] std::shared_ptr<port::ObjectStore> make_encrypted_store(
    std::shared_ptr<port::ObjectStore> stored, ReadMasterKeys read_masters);

}  // namespace ostraka::encryption
