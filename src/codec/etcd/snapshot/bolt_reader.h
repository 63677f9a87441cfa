// Reads the buckets of a bbolt database. The file is untrusted: every offset is checked, and a walk
// takes time linear in the file's size.
//
// Errors: malformed. Threads: constant after open().
#pragma once

#include "base/bytes.h"
#include "base/result.h"

#include <cstdint>
#include <functional>

namespace ostraka::etcd::bolt {

// Whether the bytes start like a bbolt database.
[[nodiscard]] bool has_magic(base::ByteView file);

class Reader {
 public:
  using Visit = std::function<base::Status(base::ByteView key, base::ByteView value)>;

  // `file` outlives the reader, and the views that it passes on.
  [[nodiscard]] static base::Result<Reader> open(base::ByteView file);

  // Visits the bucket's entries in key order, until the first error. Returns whether it exists.
  [[nodiscard]] base::Result<bool> for_each(base::ByteView bucket, const Visit& visit) const;

 private:
  class Walk;

  base::ByteView pages_;
  std::uint64_t page_bytes_ = 0;
  std::uint64_t root_ = 0;
};

}  // namespace ostraka::etcd::bolt
