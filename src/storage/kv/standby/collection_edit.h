// Applies consecutive changes of one collection in one edit (codec/changes/change.h). A collection
// that is empty between two of them therefore keeps its expiry, as it did in the other cluster.
//
// The caller sets the log time to zero. Errors: mismatch(), after which the earlier changes have
// taken effect; io_error, corruption. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/changes/change.h"
#include "model/ids.h"
#include "storage/kv/state/live_keys.h"

#include <span>

namespace ostraka::kv {

// The error for a change that does not fit the stored value. No engine returns its code.
[[nodiscard]] inline std::unexpected<base::Error> mismatch(const char* description) {
  return base::fail(base::ErrorCode::conflict, description);
}
[[nodiscard]] inline bool is_mismatch(const base::Status& status) {
  return !status.has_value() && status.error().code == base::ErrorCode::conflict;
}

struct CollectionEdit {
  LiveKeys& keys;
  model::KeyspaceId keyspace;
  model::LogIndex index;
  std::span<const codec::Change> changes;  // not empty; all have the same key and type

  [[nodiscard]] base::ByteView key() const { return changes.front().key; }
};

// Ends an edit also after a mismatch. A small collection is edited in place, so an abandoned edit
// would stay in the write buffer of some replicas only.
template <typename Commit>
[[nodiscard]] base::Status commit_after(const base::Status& applied, Commit commit) {
  if (applied.has_value() || is_mismatch(applied)) {
    OSTRAKA_TRY(commit());
  }
  return applied;
}

// Each requires that the key is absent or has the type of the changes.
[[nodiscard]] base::Status apply_member_changes(const CollectionEdit& edit);  // hashes and sets
[[nodiscard]] base::Status apply_sorted_set_changes(const CollectionEdit& edit);
[[nodiscard]] base::Status apply_list_changes(const CollectionEdit& edit);
[[nodiscard]] base::Status apply_stream_changes(const CollectionEdit& edit);

}  // namespace ostraka::kv
