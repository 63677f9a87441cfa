// Temporary files that disappear when the process exits.
//
// Threads: one.
#pragma once

#include "base/result.h"

#include <string>

namespace ostraka::migrate {

// Creates an unlinked file in `folder`, and returns a descriptor for reading and writing.
// Errors: io_error, with the directory and the reason.
[[nodiscard]] base::Result<int> make_anonymous_file(const std::string& folder);

}  // namespace ostraka::migrate
