// Holds a command's writes back until the command has succeeded, so that a command that fails
// halfway has no effect. Reads see those writes. Threads: that of the rows.
#pragma once

#include "storage/etcd/rows.h"

#include <functional>
#include <map>
#include <optional>
#include <string>

namespace ostraka::etcd {

class StagedRows final : public Rows {
 public:
  explicit StagedRows(Rows& base) : base_(base) {}

  base::Result<bool> get(base::ByteView key, std::string& value) override;
  base::Status scan(base::ByteView lower, base::ByteView upper, Direction direction,
                    Visit visit) override;
  void put(base::ByteView key, base::ByteView value) override;
  void remove(base::ByteView key) override;

  [[nodiscard]] bool is_empty() const { return writes_.empty(); }
  // Passes the writes on to the underlying rows.
  void commit();

 private:
  Rows& base_;
  std::map<std::string, std::optional<std::string>, std::less<>> writes_;  // none: removed
  // The last row that `base_` did not have. No cache holds absent rows, and a transaction that
  // creates a key reads it twice: to compare and to write.
  std::optional<std::string> absent_;
};

}  // namespace ostraka::etcd
