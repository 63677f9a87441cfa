// A copy under messages of a peer that is authenticated and wrong: the first byte chooses the rules
// and the rest spells a schedule; no assertion that a peer can fire.
#include "protocol/primary_backup/testing/hostile.h"

#include <cstddef>
#include <cstdint>
#include <string>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace protocol = ostraka::protocol;
  if (size > 0) {
    const std::string script(data + 1, data + size);
    static_cast<void>(
        protocol::testing::hostile_run(protocol::primary_backup::hostile(data[0]), script));
  }
  return 0;
}
