#include "storage/versioned/terminated.h"

#include <cstddef>

namespace ostraka::versioned {

void append_terminated(std::string& out, base::ByteView bytes) {
  for (const char byte : bytes) {
    out.push_back(byte);
    if (byte == '\0') {
      out.push_back('\xff');
    }
  }
  out.append("\0\x01", 2);
}

bool take_terminated(base::ByteView& in, std::string& out) {
  out.clear();
  for (std::size_t i = 0; i < in.size(); ++i) {
    if (in[i] != '\0') {
      out.push_back(in[i]);
      continue;
    }
    if (++i == in.size()) {
      return false;
    }
    if (in[i] == '\x01') {
      in.remove_prefix(i + 1);
      return true;
    }
    if (in[i] != '\xff') {
      return false;
    }
    out.push_back('\0');
  }
  return false;
}

}  // namespace ostraka::versioned
