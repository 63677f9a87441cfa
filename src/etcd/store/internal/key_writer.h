// Changes keys. It keeps the current records, the change log, the leases' keys and the header's
// counts in step.
//
// All changes until end_revision() form one revision. Threads: that of the rows.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "etcd/store/internal/change_log.h"
#include "etcd/store/internal/context.h"
#include "etcd/store/internal/leases.h"

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::etcd {

class KeyWriter {
 public:
  explicit KeyWriter(Context& context) : context_(context), log_(context.rows), leases_(context) {}

  // Selects the key for put() or remove(), and returns its current record. The key must outlive
  // that call, and the record is valid until the next select().
  [[nodiscard]] base::Result<std::optional<Record>> select(base::ByteView key);
  // Refuses the command if the lease is absent or full.
  [[nodiscard]] base::Status put(base::ByteView value, std::int64_t lease);
  // The selected key must exist.
  [[nodiscard]] base::Status remove();
  // For a load: replaces or removes the selected key's record without a change in the log.
  [[nodiscard]] base::Status overwrite(const std::optional<Record>& record);

  // Deletes the lease and, in a revision of their own, its keys. Refuses the command if it is
  // absent.
  [[nodiscard]] base::Status revoke(std::int64_t id);

  // The revision that reads see: it includes the changes so far.
  [[nodiscard]] std::int64_t revision() const {
    return context_.header.revision + (change_count_ > 0 ? 1 : 0);
  }
  // Raises the header's revision if a key has changed.
  void end_revision();

 private:
  [[nodiscard]] ChangePosition next_position() const {
    return {.revision = context_.header.revision + 1, .sequence = change_count_};
  }
  [[nodiscard]] base::Status change(const std::optional<Record>& record);

  Context& context_;
  ChangeLog log_;
  Leases leases_;
  std::uint32_t change_count_ = 0;  // in the open revision
  base::ByteView key_;
  std::optional<Record> old_;  // points into old_row_
  std::string old_row_;
  std::string new_row_;
};

}  // namespace ostraka::etcd
