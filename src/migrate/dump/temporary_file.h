// Files for what is needed only as long as this process runs.
//
// Threads: one.
#pragma once

#include "base/result.h"

#include <string>

namespace ostraka::migrate {

// The descriptor of a new file in this folder, open for reading and writing. It has no name, so
// nothing of it stays. Errors: io_error, with the folder and the reason.
[[nodiscard]] base::Result<int> make_anonymous_file(const std::string& folder);

}  // namespace ostraka::migrate
