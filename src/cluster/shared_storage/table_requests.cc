#include "cluster/shared_storage/table_requests.h"

#include "base/hash.h"
#include "base/planted_bug.h"
#include "cluster/shared_storage/store_monitor.h"
#include "kv/shared_storage.h"
#include "model/shard_id_ranges.h"

#include <utility>

namespace ostraka::cluster {
namespace {

void add_own_tables(model::ShardId shard, const tables::Manifest& manifest, tables::TableUse& use) {
  for (const tables::Run& run : manifest.runs) {
    for (const tables::TableRef& ref : run) {
      if (ref.table.shard == shard) {
        use.tables.insert(ref.table);
      }
    }
  }
}

}  // namespace

std::string encode(const TableRequest& request) {
  std::string encoded;
  base::Writer out(encoded);
  out.u8(std::to_underlying(request.kind));
  out.bytes(request.location.url);
  out.bytes(request.location.folder);
  out.u32(request.keyspace.value());
  return encoded;
}

void TableResponder::answer(base::ByteView encoded, OnReply on_reply) {
  base::Reader in(encoded);
  const std::uint8_t kind = in.u8();
  const TableRequest request{
      .location = {.url = std::string(in.bytes()), .folder = std::string(in.bytes())},
      .keyspace = model::KeyspaceId(in.u32())};
  if (in.finished() && kind == std::to_underlying(TableRequest::Kind::list_use)) {
    list_use(request, std::move(on_reply));
  } else if (in.finished() && kind == std::to_underlying(TableRequest::Kind::read_marker)) {
    parts_.run_blocking(
        tables::kAddStoreLane,
        [location = request.location](tables::TableCache& cache) {
          return read_marker(cache, {.url = location.url, .folder = location.folder});
        },
        [done = std::move(on_reply)](const base::Status& read) mutable {
          done(read.has_value() ? base::Result<std::string>() : std::unexpected(read.error()));
        });
  } else {
    on_reply(base::fail(base::ErrorCode::malformed, "request about tables"));
  }
}

base::Result<tables::TableUse> TableResponder::use_of(const TableRequest& request) const {
  const bool ignores_siblings = planted(base::PlantedBug::tables_sibling_ignored);
  tables::TableUse use;
  for (const model::ShardId shard : parts_.store.shards()) {
    const kv::StateMachine* const state =
        model::has_shared_storage(shard) ? &parts_.store.find(shard)->state_machine() : nullptr;
    if (state == nullptr || !state->bounds() || state->bounds()->keyspace != request.keyspace) {
      continue;
    }
    const kv::SharedStorage& storage = *state->shared_storage();
    // A repair may take the replica back to an earlier manifest.
    if (!storage.is_manifest_written() || parts_.store.is_damaged() ||
        parts_.store.is_diverged(shard)) {
      return base::fail(base::ErrorCode::busy, "a replica is being reloaded or repaired");
    }
    use.replicas[shard] = {.epoch = state->bounds()->epoch,
                           .sequence = storage.manifest().sequence};
    if (ignores_siblings) {
      add_own_tables(shard, storage.manifest(), use);
    }
  }
  if (!ignores_siblings) {
    use.tables = parts_.tables->tables_in_use(request.location.folder);
  }
  return use;
}

// After a crash, a replica replays its log on the manifest of its last checkpoint.
void TableResponder::list_use(const TableRequest& request, OnReply on_reply) {
  const base::Result<tables::TableUse> use = use_of(request);
  if (!use.has_value()) {
    on_reply(std::unexpected(use.error()));
    return;
  }
  std::string answer = tables::encode(*use);
  if (checkpointed_[request.keyspace] == base::hash64(answer)) {
    on_reply(std::move(answer));
    return;
  }
  parts_.store.checkpoint(
      parts_.guarded([this, keyspace = request.keyspace, text = std::move(answer),
                      done = std::move(on_reply)](const base::Status& durable) mutable {
        checkpointed_[keyspace] = durable.has_value() ? base::hash64(text) : 0;
        done(durable.has_value() ? base::Result<std::string>(std::move(text))
                                 : std::unexpected(durable.error()));
      }));
}

}  // namespace ostraka::cluster
