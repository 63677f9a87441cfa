// Fuzzes one replica with messages from an authenticated but faulty peer. The first byte selects
// the rules and the rest encodes a schedule; no peer may be able to trigger an assertion.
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
