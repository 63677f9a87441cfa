// Fuzzes one node with messages from an authenticated but faulty peer. The input encodes a
// schedule; no peer may be able to trigger an assertion.
#include "protocol/raft/testing/hostile.h"

#include <cstddef>
#include <cstdint>
#include <string>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string script(data, data + size);
  static_cast<void>(
      ostraka::protocol::testing::hostile_run(ostraka::protocol::raft::testing::hostile(), script));
  return 0;
}
