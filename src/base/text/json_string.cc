#include "base/text/json_string.h"

#include "base/text/hex.h"

namespace ostraka::base {

void append_json_string(ByteView text, std::string& out, JsonEscape escape) {
  out += '"';
  for (const char each : text) {
    const auto byte = static_cast<unsigned char>(each);
    if (byte < ' ' || (byte > '~' && escape == JsonEscape::all_but_printable_ascii)) {
      out.append("\\u00").append(to_hex({&each, 1}));
    } else if (each == '"' || each == '\\') {
      out += {'\\', each};
    } else {
      out += each;
    }
  }
  out += '"';
}

}  // namespace ostraka::base
