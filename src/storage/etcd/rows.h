// The ordered rows in which the etcd store keeps all of its state.
//
// In a shard, each row is an ordinary string key, so replica snapshots, checksums and backups cover
// the store without knowing its layout. Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"

#include <cstdint>
#include <functional>
#include <string>

namespace ostraka::etcd {

enum class Direction : std::uint8_t { forward, backward };

class Rows {
 public:
  // Returns whether the scan continues. It may call get(), but must not write or scan. The views
  // are valid only during the call.
  using Visit = std::move_only_function<bool(base::ByteView key, base::ByteView value)>;

  Rows() = default;
  Rows(const Rows&) = delete;
  Rows& operator=(const Rows&) = delete;
  virtual ~Rows() = default;

  // False if the row is absent. Errors: io_error, corruption.
  [[nodiscard]] virtual base::Result<bool> get(base::ByteView key, std::string& value) = 0;
  // Visits the rows in [lower, upper). Starting a scan costs as much as a hundred calls of get().
  // Errors: io_error, corruption.
  [[nodiscard]] virtual base::Status scan(base::ByteView lower, base::ByteView upper,
                                          Direction direction, Visit visit) = 0;
  virtual void put(base::ByteView key, base::ByteView value) = 0;
  virtual void remove(base::ByteView key) = 0;
};

}  // namespace ostraka::etcd
