#include "storage/backup/format/block.h"

#include "base/assert.h"
#include "base/hash.h"

#include <lz4.h>

#include <algorithm>

namespace ostraka::backup {
namespace {

// The maximum expansion factor of LZ4.
constexpr std::size_t kExpansionMax = 255;

}  // namespace

void append_row(std::string& rows, const Row& row) {
  base::Writer out(rows);
  out.bytes(row.key);
  out.varint(row.value.has_value() ? row.value->size() + 1 : 0);
  out.raw(row.value.value_or(base::ByteView()));
}

std::string encode_block(base::ByteView rows, std::uint64_t seed) {
  OSTRAKA_ASSERT(rows.size() <= kBlockBytesMax, "a block exceeds the maximum size");
  const int plain = static_cast<int>(rows.size());
  std::string encoded;
  base::Writer out(encoded);
  out.u32(static_cast<std::uint32_t>(plain));
  const std::size_t head = encoded.size();
  const int room = LZ4_compressBound(plain);
  encoded.resize(head + static_cast<std::size_t>(room));
  const int packed = LZ4_compress_default(rows.data(), encoded.data() + head, plain, room);
  OSTRAKA_ASSERT(packed > 0, "the buffer fits the worst-case compressed size");
  encoded.resize(head + static_cast<std::size_t>(packed));
  out.u64(base::hash64(encoded, seed));
  return encoded;
}

std::shared_ptr<const Block> decode_block(base::ByteView encoded, std::uint64_t seed) {
  base::Reader whole(encoded);
  base::Reader body(whole.raw(encoded.size() - std::min(encoded.size(), sizeof(std::uint64_t))));
  if (whole.u64() != base::hash64(body.rest(), seed)) {
    return nullptr;
  }
  const std::size_t plain = body.u32();
  const base::ByteView packed = body.rest();
  if (plain == 0 || plain > std::min(kBlockBytesMax, packed.size() * kExpansionMax) ||
      packed.size() > LZ4_MAX_INPUT_SIZE) {
    return nullptr;
  }
  auto block = std::make_shared<Block>();
  block->bytes.resize(plain);
  if (LZ4_decompress_safe(packed.data(), block->bytes.data(), static_cast<int>(packed.size()),
                          static_cast<int>(plain)) != static_cast<int>(plain)) {
    return nullptr;
  }
  base::Reader in(block->bytes);
  for (base::ByteView before; in.remaining() > 0; before = block->rows.back().key) {
    Row& row = block->rows.emplace_back();
    row.key = in.bytes();
    if (const std::uint64_t length = in.varint(); length > 0) {
      row.value = in.raw(length - 1);
    }
    if (!in.ok() || row.key <= before) {
      return nullptr;
    }
  }
  return block;
}

}  // namespace ostraka::backup
