// The first line of a script that begins with "#!": its language and its flags.
#pragma once

#include "base/bytes.h"

#include <string>
#include <vector>

namespace ostraka::gateway::resp {

struct ScriptHeader {
  base::ByteView body;      // what the interpreter gets; lines keep their numbers
  bool no_writes = false;   // flag no-writes
  bool no_cluster = false;  // flag no-cluster
  std::string error = {};   // empty: it is fine
};

// Of the first line, for libraries too: parted by any white space, without quotation marks.
[[nodiscard]] std::vector<std::string> header_fields(base::ByteView text);

// The view is one into `text`.
[[nodiscard]] ScriptHeader read_script_header(base::ByteView text);

}  // namespace ostraka::gateway::resp
