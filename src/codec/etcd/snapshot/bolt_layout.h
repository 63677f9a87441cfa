// The page layout of a bbolt database, format version 2. Integers are little-endian.
//
// A file is an array of pages. Pages 0 and 1 are meta pages, which name the root of a B+tree of
// buckets; each bucket is a B+tree of keys. A node of a tree takes one page and its overflow pages:
// a header, an array of elements, and then their keys and values.
#pragma once

#include "base/bytes.h"

#include <cstddef>
#include <cstdint>

namespace ostraka::etcd::bolt {

inline constexpr std::uint32_t kMagic = 0xED0CDAED;
inline constexpr std::uint32_t kFormatVersion = 2;

// u64 page number, u16 kind, u16 number of elements, u32 overflow pages.
inline constexpr std::size_t kHeaderBytes = 16;
// In a branch: u32 offset of the key from the element, u32 key size, u64 child page.
// In a leaf: u32 flags, u32 offset, u32 key size, u32 value size.
inline constexpr std::size_t kElementBytes = 16;
// After the header: u32 magic, version, page size and flags; u64 root page, sequence, free list
// page, number of pages and transaction ID. A u64 checksum of these bytes follows.
inline constexpr std::size_t kMetaBytes = 56;

inline constexpr std::uint16_t kBranchPage = 1;
inline constexpr std::uint16_t kLeafPage = 2;
inline constexpr std::uint16_t kMetaPage = 4;
// The flag of a leaf element whose value is a bucket: u64 root page and u64 sequence. If the root
// is 0, the bucket's only leaf follows.
inline constexpr std::uint32_t kBucketElement = 1;

// 64-bit FNV-1a.
[[nodiscard]] constexpr std::uint64_t meta_checksum(base::ByteView meta) {
  std::uint64_t hash = 0xcbf29ce484222325;
  for (const char byte : meta) {
    hash = (hash ^ static_cast<std::uint8_t>(byte)) * 0x100000001b3;
  }
  return hash;
}

}  // namespace ostraka::etcd::bolt
