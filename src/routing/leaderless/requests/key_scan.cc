#include "routing/leaderless/requests/key_scan.h"

#include "base/glob.h"
#include "codec/cluster/position.h"
#include "codec/command/result_value.h"
#include "codec/types/collection.h"
#include "routing/leaderless/repair/merkle_tree.h"

#include <algorithm>

namespace ostraka::leaderless {
namespace {

constexpr std::int64_t kPageKeysMax = 10'000;
// With many tombstones or large values, a page becomes short instead of slow.
constexpr std::size_t kPageBytesUsual = 1U << 20;

bool is_listed_by(const codec::Operation& scan, base::ByteView key) {
  return ((scan.flags & codec::kScanOfType) == 0 ||
          scan.number2 == static_cast<std::int64_t>(codec::DataType::string)) &&
         (scan.value.empty() || base::glob_matches(scan.value, key));
}

}  // namespace

std::string end_of_own(const Context& context, const Keyspace& keyspace, base::ByteView from) {
  std::uint32_t partition = leaf_at(from) / kLeavesOfPartition;
  while (partition < kPartitions && is_among(keyspace.owners.now(partition), context.self())) {
    ++partition;
  }
  return partition_begin(partition);
}

std::string page_of(const codec::Operation& operation, base::ByteView goes_on, std::uint32_t found,
                    base::ByteView keys) {
  std::string page;
  codec::ResultWriter results(page);
  if (operation.code == codec::OpCode::scan || !goes_on.empty()) {
    results.array(2);
    if (goes_on.empty()) {
      results.nil();
    } else {
      results.bytes(goes_on);
    }
  }
  if (operation.code == codec::OpCode::scan) {
    results.array(found);
    results.raw(keys);
  } else {
    results.integer(found);
  }
  return page;
}

bool is_scan(const codec::Operation& operation) {
  return (operation.code == codec::OpCode::scan || operation.code == codec::OpCode::count) &&
         (operation.flags & ~codec::kScanOfType) == 0;
}

base::Result<std::string> scan_keys(Context& context, const Keyspace& keyspace,
                                    const codec::Operation& operation) {
  OSTRAKA_TRY(context.local_store.write_out());
  const std::string own_end = end_of_own(context, keyspace, operation.key);
  const bool ends_here = !operation.key2.empty() && (own_end.empty() || operation.key2 <= own_end);
  const auto now_ms = static_cast<std::uint64_t>(std::max<std::int64_t>(context.wall_ms(), 1));
  std::int64_t left = std::clamp<std::int64_t>(operation.number, 1, kPageKeysMax);
  std::size_t bytes = 0;
  std::uint32_t found = 0;
  std::string keys;
  std::string last_hash;
  const auto add = [&](base::ByteView position, base::ByteView record) {
    // Never stops between keys with the same hash, so the hash alone can serve as the cursor.
    if ((left <= 0 || bytes >= kPageBytesUsual) && !position.starts_with(last_hash)) {
      return false;
    }
    last_hash = position.substr(0, codec::kRingHashBytes);
    bytes += position.size() + record.size();
    const base::ByteView key = codec::key_at(model::Partition::ring, position);
    if (const std::uint64_t due = due_of(record); due == 0 || now_ms <= due) {
      --left;
      found += is_listed_by(operation, key) ? 1U : 0U;
      if (operation.code == codec::OpCode::scan && is_listed_by(operation, key)) {
        codec::ResultWriter(keys).bytes(key);
      }
    }
    return true;
  };
  RowIterator rows = context.local_store.iter(keyspace.id(), RowKind::record);
  OSTRAKA_ASSIGN(const std::string stopped,
                 rows.visit(operation.key, ends_here ? operation.key2 : own_end, add));
  const base::ByteView goes_on = !stopped.empty() ? base::ByteView(stopped)
                                 : ends_here      ? base::ByteView()
                                                  : base::ByteView(own_end);
  // Stopped at a gap.
  const bool is_within_hash = !last_hash.empty() && goes_on.starts_with(last_hash);
  return page_of(operation, is_within_hash ? goes_on : goes_on.substr(0, codec::kRingHashBytes),
                 found, keys);
}

}  // namespace ostraka::leaderless
