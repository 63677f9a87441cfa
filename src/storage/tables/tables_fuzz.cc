// Fuzzes the decoders of blocks, manifests, names and cache segments. A block's checksum is
// corrected first; otherwise no input would get past it.
#include "base/assert.h"
#include "base/hash.h"
#include "platform/sim_ports/sim_disk.h"
#include "storage/tables/cache/disk_cache.h"
#include "storage/tables/format/block.h"
#include "storage/tables/garbage.h"
#include "storage/tables/layered_engine.h"

#include <cstddef>
#include <cstdint>
#include <string>

namespace {

using namespace ostraka;

// The input is the block with its format and kind.
void parse_as(tables::BlockKind kind, std::string stored) {
  constexpr std::uint64_t kOffset = 100;
  std::string place(24, '\0');
  base::Writer(place).u64(kOffset);
  base::Writer(stored).u64(base::hash64(stored, base::hash64(place)));
  const auto block = tables::Block::parse({.offset = kOffset}, kind, stored);
  for (std::size_t i = 0; block.has_value() && i < (*block)->size(); ++i) {
    OSTRAKA_ASSERT((*block)->lower_bound((*block)->row(i).key) == i, "the rows are sorted");
    if (kind == tables::BlockKind::index) {
      const tables::BlockHandle handle = (*block)->handle((*block)->block_of(stored));
      OSTRAKA_ASSERT(handle.offset + handle.bytes <= kOffset, "the blocks precede the index");
      static_cast<void>((*block)->may_contain(i));
    }
  }
}

void index_segment(const std::string& bytes) {
  sim_ports::SimDisk disk;
  const auto files = disk.open_process();
  tables::DiskCache cache(*files, 1 << 20);
  const bool is_open = files->make_directory(tables::kDiskCacheFolder) &&
                       port::replace_file(*files, "table-cache/00000000000000000000.v1", bytes) &&
                       cache.open();
  OSTRAKA_ASSERT(is_open, "a segment's contents never prevent a start");
  cache.index_old_segments();
  OSTRAKA_ASSERT(cache.read({}).value_or("").size() <= bytes.size(), "a block is in its segment");
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string bytes(data, data + size);
  parse_as(tables::BlockKind::rows, bytes);
  parse_as(tables::BlockKind::index, bytes);
  index_segment(bytes);
  if (auto record = tables::decode_manifest_record(bytes); record.has_value()) {
    OSTRAKA_ASSERT(tables::decode_manifest_record(tables::encode(*record)) == record, "round trip");
    for (const tables::KeyRange& range : record->deleted) {
      tables::remove_range(record->manifest, range);
    }
    OSTRAKA_ASSERT(tables::decode_manifest_record(tables::encode(*record)).has_value(),
                   "a range deletion keeps the runs sorted");
  }
  if (const auto use = tables::decode_table_use(bytes); use.has_value()) {
    OSTRAKA_ASSERT(tables::decode_table_use(tables::encode(*use)) == use, "round trip");
  }
  static_cast<void>(tables::decode_unused_times(bytes));
  if (const auto table = tables::parse_table_name(bytes); table.has_value()) {
    OSTRAKA_ASSERT(tables::name_of(*table) == bytes, "a table has one name");
  }
  return 0;
}
