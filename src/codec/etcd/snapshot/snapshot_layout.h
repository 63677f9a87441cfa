// The buckets and keys of etcd's database, which etcd 3.4 to 3.6 share. Integers are big-endian.
#pragma once

#include "base/bytes.h"

#include <bit>
#include <cstddef>
#include <cstdint>
#include <string>

namespace ostraka::etcd::backend {

// A position in the history -> KeyValue. A position is the revision, '_', and the sequence within
// the revision. That of a deletion ends with kTombstoneMark.
inline constexpr base::ByteView kKeyBucket = "key";
inline constexpr std::size_t kPositionBytes = 17;
inline constexpr char kTombstoneMark = 't';

inline constexpr base::ByteView kLeaseBucket = "lease";     // ID -> LeaseRecord's first two fields
inline constexpr base::ByteView kUserBucket = "authUsers";  // name -> User
inline constexpr base::ByteView kRoleBucket = "authRoles";  // name -> Role

inline constexpr base::ByteView kAuthBucket = "auth";
inline constexpr base::ByteView kAuthEnabled = "authEnabled";  // one byte
inline constexpr base::ByteView kAuthRevision = "authRevision";

inline constexpr base::ByteView kMetaBucket = "meta";
inline constexpr base::ByteView kFinishedCompaction = "finishedCompactRev";  // a position
inline constexpr base::ByteView kScheduledCompaction = "scheduledCompactRev";
inline constexpr base::ByteView kTerm = "term";  // since etcd 3.5

// A snapshot is the database and then its SHA-256. Pages are multiples of this size.
inline constexpr std::size_t kSectorBytes = 512;

[[nodiscard]] inline std::string encode_number(std::uint64_t number) {
  std::string bytes;
  base::Writer(bytes).u64(std::byteswap(number));
  return bytes;
}

// Of the first eight bytes; 0 if there are fewer.
[[nodiscard]] inline std::uint64_t decode_number(base::ByteView bytes) {
  return std::byteswap(base::Reader(bytes).u64());
}

}  // namespace ostraka::etcd::backend
