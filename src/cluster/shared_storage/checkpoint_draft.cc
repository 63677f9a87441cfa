#include "cluster/shared_storage/checkpoint_draft.h"

#include "port/cold_read.h"
#include "port/task/wait.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace ostraka::cluster {
namespace {

constexpr std::size_t kDraftStepRows = 2048;
constexpr std::size_t kDraftStepBytes = std::size_t{1} << 20;

// The first rows of the range. It does not block the reactor on the disk.
port::Task<base::Result<kv::CheckpointRows>> first_rows(port::Engine* engine,
                                                        const port::EngineSnapshot* snapshot,
                                                        port::FamilyRange range,
                                                        std::size_t rows_max) {
  const auto read = [&]() -> base::Result<kv::CheckpointRows> {
    kv::CheckpointRows rows;
    std::size_t bytes = 0;
    const auto it = engine->iterate(range, snapshot);
    for (it->seek_first(); it->valid() && rows.size() < rows_max && bytes < kDraftStepBytes;
         it->next()) {
      rows.push_back({range.family, std::string(it->key()), std::string(it->value())});
      bytes += it->key().size() + it->value().size();
    }
    OSTRAKA_TRY(it->status());
    return rows;
  };
  port::ColdRead cold;
  while (true) {
    base::Result<kv::CheckpointRows> rows;
    const port::Completion<> fetched;
    if (cold.attempt(*engine, [&] { rows = read(); }, fetched.callback())) {
      co_return rows;
    }
    co_await fetched;
  }
}

}  // namespace

SharedDraft begin_draft(const SharedStorageParts& parts, const SharedReplica& shared) {
  return std::make_shared<CheckpointDraft>(
      Checkpoint{.shard = shared.shard,
                 .bounds = *shared.replica.state_machine().bounds(),
                 .taken = parts.executor.wall_now(),
                 .keyspace = shared.keyspace},
      parts.executor.now());
}

port::Task<base::Status> read_draft_rows(port::Engine* engine, const port::EngineSnapshot* snapshot,
                                         SharedDraft draft) {
  Checkpoint& checkpoint = draft->checkpoint;
  std::uint64_t bytes = 0;
  for (port::FamilyRange range : kv::checkpoint_row_ranges(checkpoint.shard)) {
    while (bytes <= kCheckpointBytesMax) {
      co_await port::yield();
      OSTRAKA_CO_ASSIGN(kv::CheckpointRows rows,
                        co_await first_rows(engine, snapshot, range, kDraftStepRows));
      if (rows.empty()) {
        break;
      }
      range.lower = rows.back().key + '\0';
      for (kv::CheckpointRow& row : rows) {
        bytes += row.key.size() + row.value.size();
        checkpoint.rows.push_back(std::move(row));
      }
    }
  }
  if (bytes > kCheckpointBytesMax) {
    co_return base::fail(base::ErrorCode::too_large, "the shard's locks and stored replies");
  }
  OSTRAKA_CO_ASSIGN(const kv::AppliedState applied,
                    kv::applied_state_in(checkpoint.rows, checkpoint.shard));
  checkpoint.index = applied.index;
  checkpoint.term = applied.term;
  checkpoint.log_time = applied.log_time;
  co_return {};
}

port::Task<base::Result<bool>> is_all_flushed(port::Engine* engine,
                                              const port::EngineSnapshot* snapshot,
                                              SharedDraft draft) {
  for (const port::FamilyRange& range :
       kv::ranges_of(draft->checkpoint.shard, draft->checkpoint.bounds)) {
    if (tables::is_in_tables(range.family)) {
      OSTRAKA_CO_ASSIGN(const kv::CheckpointRows rows,
                        co_await first_rows(engine, snapshot, range, 1));
      if (!rows.empty()) {
        co_return false;
      }
    }
  }
  co_return true;
}

void set_manifest(CheckpointDraft& draft, std::shared_ptr<const tables::Manifest> tracked) {
  draft.checkpoint.sequence = tracked->sequence;
  for (const tables::Run& run : tracked->runs) {
    for (const tables::TableRef& ref : run) {
      draft.checkpoint.tables.insert(ref.table);
    }
  }
  draft.manifest = std::move(tracked);
}

}  // namespace ostraka::cluster
