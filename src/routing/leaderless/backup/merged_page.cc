#include "routing/leaderless/backup/merged_page.h"

#include "routing/leaderless/messages.h"
#include "routing/leaderless/repair/merkle_tree.h"
#include "routing/leaderless/requests/key_commands.h"

#include <algorithm>
#include <utility>

namespace ostraka::leaderless {
namespace {

// Each partition costs a seek on the nodes that have records of it, which delays their clients.
constexpr std::uint32_t kPagePartitionsMax = 64;

}  // namespace

base::Result<MergedPage> MergedPage::at(base::ByteView position, base::ByteView cursor,
                                        model::ConflictRule rule) {
  const std::uint32_t wanted = cursor.empty() ? 1U : static_cast<unsigned char>(cursor.front());
  if (cursor.size() > 1 || wanted == 0 || wanted > kPagePartitionsMax) {
    return base::fail(base::ErrorCode::invalid_argument, "no cursor of a leaderless keyspace");
  }
  MergedPage page;
  page.begin_ = position;
  page.partitions_ = std::min(wanted, kPartitions - page.first_partition());
  page.end_ = partition_begin(page.first_partition() + page.partitions_);
  page.rule_ = rule;
  return page;
}

std::uint32_t MergedPage::first_partition() const { return leaf_at(begin_) / kLeavesOfPartition; }

base::Status MergedPage::add(base::ByteView pairs, base::ByteView stopped, std::int64_t now_ms) {
  const auto all = parse_pairs(pairs);
  if (!all.has_value() || (!stopped.empty() && stopped <= begin_)) {
    return base::fail(base::ErrorCode::malformed, "records of a leaderless keyspace");
  }
  if (!stopped.empty() && (end_.empty() || stopped < end_)) {
    end_ = stopped;
    is_truncated_ = true;
  }
  for (const Pair& pair : *all) {
    OSTRAKA_ASSIGN(Record record, decode_record(pair.value));
    merge_at(records_[std::string(pair.key)], std::move(record), rule_, now_ms);
  }
  return {};
}

void MergedPage::write(std::vector<std::string> absent, codec::ResultWriter& results) const {
  std::string rows;
  for (const auto& [position, record] : records_) {
    if (position >= begin_ && (end_.empty() || position < end_) && record.has_content()) {
      append_pair(rows, position,
                  codec::encode(codec::MergedKey{.expiry_ms = record.lifetime.expiry_ms,
                                                 .values = visible_values(record)}));
    }
  }
  // Records read beyond the end of a page are wasted, so the next page covers as much as fitted.
  const std::uint32_t fitting =
      is_truncated_ ? (leaf_at(end_) / kLeavesOfPartition) - first_partition() : 2 * partitions_;
  const std::string cursor(end_.empty() ? 0 : 1,
                           static_cast<char>(std::clamp(fitting, 1U, kPagePartitionsMax)));
  codec::write_merged_key_rows(
      {.absent = std::move(absent), .rows = {.rows = rows, .position = end_, .cursor = cursor}},
      results);
}

}  // namespace ostraka::leaderless
