// Fuzzes the decoders of manifests, settings, blocks, rows and leaderless rows. Checksums are
// corrected first; otherwise no input would get past them.
#include "base/assert.h"
#include "base/hash.h"
#include "codec/leaderless/backup_rows.h"
#include "storage/backup/format/block.h"
#include "storage/backup/manifest.h"
#include "storage/backup/pins.h"
#include "storage/backup/restore_plan.h"
#include "storage/backup/settings.h"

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
  if (const auto key = codec::decode_merged_key(bytes); key.has_value()) {
    OSTRAKA_ASSERT(codec::decode_merged_key(codec::encode(*key)) == key, "as it was");
  }
  static_cast<void>(backup::pin_named(bytes));
  static_cast<void>(backup::decode_settings(sealed, 0));
  static_cast<void>(codec::read_merged_key_rows(bytes));
  return 0;
}
