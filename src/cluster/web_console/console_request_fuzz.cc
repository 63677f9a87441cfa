// Feeds arbitrary HTTP requests to the origin policy and to the reader of console commands.
#include "base/assert.h"
#include "cluster/web_console/command_request.h"
#include "cluster/web_console/origin_policy.h"
#include "codec/http/http.h"

#include <cstddef>
#include <cstdint>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace console = ostraka::web_console;
  ostraka::base::ByteView input(reinterpret_cast<const char*>(data), size);
  ostraka::codec::HttpRequestParser parser;
  if (!parser.next(input).value_or(false)) {
    return 0;
  }
  const ostraka::codec::HttpRequest& request = parser.request();
  OSTRAKA_ASSERT(console::origin_objection(request, false).empty() ||
                     !console::origin_objection(request, true).empty(),
                 "an open node rejects at least as much");
  OSTRAKA_ASSERT(!console::read_command_request(request, true).has_value() ||
                     console::read_command_request(request, false).has_value(),
                 "an admin may do whatever a viewer may");
  return 0;
}
