// Compaction: it raises the revision below which history cannot be read, and later ticks delete the
// changes below it.
//
// The changes of the compacted revision itself stay, because a watch may start there. A read at
// that revision needs only the old values in later changes. Threads: that of the rows.
#pragma once

#include "base/result.h"
#include "storage/etcd/internal/context.h"

#include <cstdint>
#include <optional>

namespace ostraka::etcd {

// Whether a revision above the compacted revision has changes.
[[nodiscard]] bool has_history(const Header& header);
// Whether compacted changes may still be stored.
[[nodiscard]] inline bool has_garbage(const Header& header) {
  return header.collected.revision < header.compacted;
}
// The log time at which compact_by_age() will have work.
[[nodiscard]] std::optional<std::int64_t> next_compaction_ms(const Header& header);

// Refuses the command if the revision is already compacted or in the future.
[[nodiscard]] base::Status compact(Context& context, std::int64_t revision);
// If it is due, compacts at the revision that was current Header::compact_after_ms ago.
[[nodiscard]] base::Status compact_by_age(Context& context);
// Deletes as many compacted changes as one tick may.
[[nodiscard]] base::Status collect_garbage(Context& context);

// Continues at `revision`, which has no changes, with all before it compacted and in a new
// generation. Clients that cached an earlier state must then read it again.
void restart_history(Header& header, std::int64_t revision);
// A revision that no client has seen, although the revisions after `revision` may be lost.
// For log entries before cluster version 6 and for older tools; otherwise see revision_clock.h.
[[nodiscard]] std::int64_t revision_after_loss(std::int64_t revision, std::int64_t now_ms);

}  // namespace ostraka::etcd
