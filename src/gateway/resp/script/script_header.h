// Parses the shebang line ("#!") of a script: its language and flags.
#pragma once

#include "base/bytes.h"

#include <string>
#include <vector>

namespace ostraka::gateway::resp {

struct ScriptHeader {
  base::ByteView body;      // the text for the interpreter; line numbers are preserved
  bool no_writes = false;   // flag no-writes
  bool no_cluster = false;  // flag no-cluster
  std::string error = {};   // empty on success
};

// Splits the first line of a script or library at white space, and removes quotation marks.
[[nodiscard]] std::vector<std::string> header_fields(base::ByteView text);

// `body` in the result points into `text`.
[[nodiscard]] ScriptHeader read_script_header(base::ByteView text);

}  // namespace ostraka::gateway::resp
