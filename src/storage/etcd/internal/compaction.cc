#include "storage/etcd/internal/compaction.h"

#include "base/assert.h"
#include "storage/etcd/internal/change_log.h"

#include <algorithm>

namespace ostraka::etcd {
namespace {

// A higher age means the same, and would overflow.
constexpr std::uint64_t kAgeMaxMs = std::uint64_t{1} << 52;
// History may exceed its age by a tenth, so that one compaction covers many revisions.
constexpr std::int64_t kCompactionsPerAge = 10;
constexpr std::int64_t kRevisionsSkipped = 1'000'000'000;

std::int64_t oldest_revision(const Header& header) {
  return std::max(header.compacted + 1, header.first_revision);
}

std::int64_t age_ms(const Header& header) {
  return static_cast<std::int64_t>(std::min(header.compact_after_ms, kAgeMaxMs));
}

base::Result<std::int64_t> time_of_revision(Rows& rows, std::int64_t revision) {
  ChangeLog log(rows);
  OSTRAKA_ASSIGN(const Change change, log.read({.revision = revision}));
  return change.time_ms;
}

}  // namespace

bool has_history(const Header& header) { return oldest_revision(header) <= header.revision; }

std::optional<std::int64_t> next_compaction_ms(const Header& header) {
  if (header.compact_after_ms == 0 || !has_history(header)) {
    return std::nullopt;
  }
  return header.oldest_change_ms + age_ms(header) + (age_ms(header) / kCompactionsPerAge);
}

base::Status compact(Context& context, std::int64_t revision) {
  Header& header = context.header;
  // As in etcd, a store that was never compacted accepts the revision 0.
  if (revision < header.compacted || (revision == header.compacted && revision != 0)) {
    return context.refuse(Error::compacted);
  }
  if (revision > header.revision) {
    return context.refuse(Error::future_revision);
  }
  header.compacted = revision;
  if (has_history(header)) {
    OSTRAKA_ASSIGN(header.oldest_change_ms,
                   time_of_revision(context.rows, oldest_revision(header)));
  }
  return {};
}

base::Status compact_by_age(Context& context) {
  const Header& header = context.header;
  const std::optional<std::int64_t> due_ms = next_compaction_ms(header);
  if (!due_ms.has_value() || context.now_ms < *due_ms) {
    return {};
  }
  // A binary search: `old` is old enough, and no revision above `last` is.
  std::int64_t old = oldest_revision(header);
  std::int64_t last = header.revision;
  while (old < last) {
    const std::int64_t middle = last - ((last - old) / 2);
    OSTRAKA_ASSIGN(const std::int64_t time_ms, time_of_revision(context.rows, middle));
    if (time_ms <= context.now_ms - age_ms(header)) {
      old = middle;
    } else {
      last = middle - 1;
    }
  }
  return compact(context, old);
}

base::Status collect_garbage(Context& context) {
  Header& header = context.header;
  if (has_garbage(header)) {
    OSTRAKA_ASSIGN(
        const std::uint64_t bytes,
        ChangeLog(context.rows).collect(header.collected, header.compacted, context.limits.tick));
    header.history_bytes -= bytes;
  }
  return {};
}

void restart_history(Header& header, std::int64_t revision) {
  OSTRAKA_ASSERT(revision > header.revision, "the revision only rises");
  header.revision = revision;
  header.compacted = revision;
  header.first_revision = revision + 1;
  ++header.generation;
}

std::int64_t revision_after_loss(std::int64_t revision, std::int64_t now_ms) {
  return std::max(revision + kRevisionsSkipped, now_ms * 1000);
}

}  // namespace ostraka::etcd
