// Arbitrary bytes as a manifest, as a block and as its rows. Checksums are made
// right first, or nothing behind them would be reached.
#include "backup/internal/block.h"
#include "backup/manifest.h"
#include "backup/plan.h"
#include "base/assert.h"
#include "base/hash.h"

#include <cstddef>
#include <cstdint>
#include <string>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace ostraka;
  const std::string bytes(data, data + size);
  std::string sealed = bytes;
  base::Writer(sealed).u64(base::hash64(bytes));
  if (const auto manifest = backup::decode_manifest(sealed); manifest.has_value()) {
    OSTRAKA_ASSERT(backup::decode_manifest(backup::encode(*manifest)) == manifest, "as it was");
    static_cast<void>(backup::plan_restore(*manifest, {}, {.at_ms = 1}));
  }
  for (const std::string& encoded : {sealed, backup::encode_block(bytes, 0)}) {
    if (const auto block = backup::decode_block(encoded, 0); block != nullptr) {
      OSTRAKA_ASSERT(!block->rows.empty() && !block->rows.front().key.empty(), "rows have keys");
    }
  }
  return 0;
}
