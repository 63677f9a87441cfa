// The Redis user as which a node logs in to another cluster. Threads: values.
#pragma once

#include <string>

namespace ostraka::link {

struct Login {
  std::string user = "default";
  std::string password = {};  // empty: no login
};

}  // namespace ostraka::link
