#include "storage/tables/read/fetch_plan.h"

#include <algorithm>
#include <map>

namespace ostraka::tables {
namespace {

// A single key may need a few fetches, which ask for less than this.
constexpr std::size_t kReadAheadBytesMin = std::size_t{256} << 10;

struct WantedBlocks {
  const BlockRequest* miss = nullptr;     // any of this table
  std::map<std::size_t, bool> is_needed;  // by number in the index
};

// A scan in steps, such as DBSIZE, misses only once in each read. It is recognised by the blocks
// before the miss, and reads further ahead the more of them are in memory.
std::size_t bytes_ahead_of_scan(TableCache& tables, const BlockRequest& miss) {
  constexpr std::size_t kGrowth = 3;
  const Options& options = tables.options();
  const bool goes_on =
      miss.blocks.size() * std::max<std::uint64_t>(options.block_bytes, miss.blocks.front().bytes) >
      options.read_ahead_bytes / 2;
  std::size_t bytes = 0;
  for (std::size_t i = miss.first_number; goes_on && i > 0 && bytes < options.table_bytes; --i) {
    const BlockHandle before = miss.index->handle(i - 1);
    if (tables.find({.table = miss.table, .offset = before.offset}) == nullptr) {
      break;
    }
    bytes += kGrowth * std::max<std::uint64_t>(options.block_bytes, before.bytes);
  }
  return bytes;
}

// A forward scan reads on. Other reads get an aligned window, so that the windows do not overlap.
void add_wanted(const BlockRequest& miss, std::size_t ahead_bytes, const Options& options,
                WantedBlocks& wanted) {
  // A large value has a large block, and a compressed block is larger in memory.
  const std::uint64_t block_bytes =
      std::max<std::uint64_t>(options.block_bytes, miss.blocks.front().bytes);
  const std::size_t count = std::max<std::size_t>(ahead_bytes / block_bytes, miss.blocks.size());
  const std::size_t begin =
      miss.first_number - (miss.blocks.size() > 1 ? 0 : miss.first_number % count);
  std::uint64_t bytes = 0;
  for (std::size_t i = begin; i < std::min(begin + count, miss.index->size()) &&
                              bytes < std::max(ahead_bytes, options.read_ahead_bytes);
       ++i) {
    bytes += miss.index->handle(i).bytes;
    wanted.is_needed.try_emplace(i, false);
  }
  wanted.is_needed[miss.first_number] = true;
  wanted.miss = &miss;
}

// A request fails with its first block, so a needed block never follows one that is not needed.
void add_requests(TableCache& tables, const WantedBlocks& wanted,
                  std::vector<PlannedRequest>& plan) {
  const BlockRequest& miss = *wanted.miss;
  const std::size_t first = plan.size();
  bool was_on_disk = false;
  for (const auto& [number, is_needed] : wanted.is_needed) {
    const BlockId id{.table = miss.table, .offset = miss.index->handle(number).offset};
    if (!is_needed && tables.find(id) != nullptr) {
      continue;
    }
    const bool is_on_disk = tables.is_on_disk(id);
    const auto continues = [&](const PlannedRequest& last) {
      const std::size_t gap = number - last.request.first_number - last.request.blocks.size();
      return is_on_disk == was_on_disk && gap <= (is_on_disk ? 0U : 1U) &&
             (last.is_needed || !is_needed) &&
             id.offset - last.request.id().offset < tables.options().read_ahead_bytes;
    };
    if (plan.size() == first || !continues(plan.back())) {
      plan.push_back(
          {.request = {.location = miss.location, .table = miss.table, .first_number = number},
           .is_needed = is_needed});
    }
    was_on_disk = is_on_disk;
    BlockRequest& request = plan.back().request;
    for (std::size_t i = request.first_number + request.blocks.size(); i <= number; ++i) {
      request.blocks.push_back(miss.index->handle(i));
    }
  }
}

}  // namespace

std::vector<PlannedRequest> plan_fetch(TableCache& tables, const port::EngineMisses& misses,
                                       std::size_t read_ahead_bytes) {
  std::map<BlockId, const BlockRequest*> distinct;
  for (const port::EngineMiss& miss : misses) {
    if (miss.kind == port::EngineMiss::Kind::table_block) {
      const auto* const request = static_cast<const BlockRequest*>(miss.snapshot.get());
      distinct.try_emplace(request->id(), request);
    }
  }
  const Options& options = tables.options();
  std::vector<PlannedRequest> plan;
  std::map<TableId, WantedBlocks> by_table;
  for (const auto& [id, miss] : distinct) {
    if (miss->index == nullptr) {
      plan.push_back({.request = *miss});
      continue;
    }
    std::size_t ahead_bytes = read_ahead_bytes < kReadAheadBytesMin ? 0 : read_ahead_bytes;
    if (miss->blocks.size() > 1) {
      ahead_bytes = std::max(ahead_bytes, bytes_ahead_of_scan(tables, *miss));
    } else if (read_ahead_bytes != port::kReadAheadUnlimited) {
      ahead_bytes = std::min(ahead_bytes, options.read_ahead_bytes);
    }
    add_wanted(*miss, std::min(ahead_bytes, options.memory_cache_bytes / 8 / distinct.size()),
               options, by_table[id.table]);
  }
  for (const auto& [table, wanted] : by_table) {
    add_requests(tables, wanted, plan);
  }
  return plan;
}

}  // namespace ostraka::tables
