// Changes keys. It keeps the current records, the change log, the leases' keys and the header's
// counts in step.
//
// All changes until end_revision() form one revision. Threads: that of the rows.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "storage/etcd/internal/change_log.h"
#include "storage/etcd/internal/context.h"
#include "storage/etcd/internal/leases.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::etcd {

// Divides the keys of a deletion into those that the command removes, and the rest.
struct DeletionPlan {
  std::vector<std::string> keys =
      {};  // never empty if there is a rest, so that the revision exists
  PendingDeletion rest = {};

  // For each live key, in key order. Returns whether the command removes it.
  bool add(base::ByteView key, const Record& record, Budget& budget);
};

class KeyWriter {
 public:
  explicit KeyWriter(Context& context)
      : context_(context),
        log_(context.rows),
        leases_(context),
        pending_before_(context.extension.deletions.size()) {}

  // Selects the key for put() or remove(), and returns its current record. If a pending deletion
  // covers the record, it removes the record now. The key must outlive that call, and the record is
  // valid until the next select().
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

  // Removes the plan's keys, and leaves its rest to the ticks.
  [[nodiscard]] base::Status remove(DeletionPlan plan);
  // Refuses the command if it has added pending deletions although too many were waiting.
  [[nodiscard]] base::Status check_backlog();
  // Does one tick's work on the pending deletions.
  [[nodiscard]] base::Status continue_deletions();

  // The size of the row that select() has read, even if the record was deleted.
  [[nodiscard]] std::size_t selected_bytes() const { return old_row_.size(); }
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
  [[nodiscard]] base::Status change(const std::optional<Record>& record, ChangePosition position);
  // Removes the selected record as a change of the pending deletion that covers it.
  [[nodiscard]] base::Status settle(const PendingDeletion& covering);
  [[nodiscard]] base::Status revoke_large(const Lease& lease);

  Context& context_;
  ChangeLog log_;
  Leases leases_;
  std::size_t pending_before_;
  std::uint32_t change_count_ = 0;  // in the open revision
  base::ByteView key_;
  std::optional<Record> old_;  // points into old_row_
  std::string old_row_;
  std::string new_row_;
};

}  // namespace ostraka::etcd
