#include "routing/leaderless/repair/merkle_tree.h"

#include "base/assert.h"
#include "base/hash.h"

namespace ostraka::leaderless {
namespace {

constexpr unsigned kLeafBits = kPartitionBits + 2 * kFanOutBits;
// The leading bytes of a position that determine its leaf.
constexpr std::size_t kLeafBytes = 3;
constexpr unsigned kBitsAfterLeaf = 8 * kLeafBytes - kLeafBits;

}  // namespace

std::uint32_t leaf_at(base::ByteView position) {
  std::uint32_t bits = 0;
  for (std::size_t i = 0; i < kLeafBytes; ++i) {
    bits = (bits << 8U) | (i < position.size() ? static_cast<unsigned char>(position[i]) : 0U);
  }
  return bits >> kBitsAfterLeaf;
}

std::uint32_t leaf_of(base::ByteView key) {
  return static_cast<std::uint32_t>(base::hash64(key) >> (64 - kLeafBits));
}

std::string leaf_begin(std::uint32_t leaf) {
  const std::uint32_t bits = leaf << kBitsAfterLeaf;
  return leaf >= kLeaves ? std::string()
                         : std::string{static_cast<char>(bits >> 16U),
                                       static_cast<char>(bits >> 8U), static_cast<char>(bits)};
}

void MerkleTree::flip(std::uint32_t leaf, std::uint64_t hash) {
  OSTRAKA_ASSERT(leaf < kLeaves, "the index is a leaf of the tree");
  std::unique_ptr<Part>& part = parts_[leaf / kLeavesOfPartition];
  if (part == nullptr) {
    part = std::make_unique<Part>();
  }
  part->root ^= hash;
  part->branches[leaf / kFanOut % kFanOut] ^= hash;
  part->leaves[leaf % kLeavesOfPartition] ^= hash;
  part->has_changed = true;
}

std::uint64_t MerkleTree::hash(Level level, std::uint32_t node) const {
  const std::uint32_t partition = node >> (kFanOutBits * static_cast<unsigned>(level));
  const Part* const part = partition < kPartitions ? parts_[partition].get() : nullptr;
  if (part == nullptr) {
    return 0;
  }
  return level == Level::partition ? part->root
         : level == Level::branch  ? part->branches[node % kFanOut]
                                   : part->leaves[node % kLeavesOfPartition];
}

std::string MerkleTree::encode_partition(std::uint32_t partition) const {
  std::string bytes;
  base::Writer out(bytes);
  for (std::uint32_t i = 0; i < kLeavesOfPartition; ++i) {
    if (const std::uint64_t leaf = hash(Level::leaf, partition * kLeavesOfPartition + i)) {
      out.u8(static_cast<std::uint8_t>(i));
      out.u64(leaf);
    }
  }
  return bytes;
}

bool MerkleTree::restore_partition(std::uint32_t partition, base::ByteView encoded) {
  base::Reader in(encoded);
  while (partition < kPartitions && in.remaining() > 0) {
    const std::uint32_t leaf = partition * kLeavesOfPartition + in.u8();
    flip(leaf, in.u64());
    parts_[partition]->has_changed = false;
  }
  return in.finished();
}

std::vector<std::uint32_t> MerkleTree::changed() const {
  std::vector<std::uint32_t> partitions;
  for (std::uint32_t i = 0; i < kPartitions; ++i) {
    if (parts_[i] != nullptr && parts_[i]->has_changed) {
      partitions.push_back(i);
    }
  }
  return partitions;
}

void MerkleTree::forget_changes() {
  for (const std::unique_ptr<Part>& part : parts_) {
    if (part != nullptr) {
      part->has_changed = false;
    }
  }
}

}  // namespace ostraka::leaderless
