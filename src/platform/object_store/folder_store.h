// A port::ObjectStore whose objects are the files below a folder, which may be on a network file
// system. Several processes may use it at once.
#pragma once

#include "base/result.h"
#include "port/object_store.h"

#include <memory>
#include <string>

namespace ostraka::object_store {

// `root` must exist, so that a volume that is not mounted is an error and not an empty store.
// Errors: invalid_argument.
[[nodiscard]] base::Result<std::unique_ptr<port::ObjectStore>> open_folder_store(
    const std::string& root);

}  // namespace ostraka::object_store
