#include "cluster/shared_storage/table_requests.h"

#include "base/hash.h"
#include "base/planted_bug.h"
#include "cluster/rpc/admin_service.h"
#include "cluster/shared_storage/store_definition.h"
#include "cluster/shared_storage/store_monitor.h"
#include "cluster/shared_storage/table_objects.h"
#include "model/shard_id_ranges.h"
#include "port/task/combine.h"
#include "port/task/wait.h"
#include "replication/replica_store/recovery/keyspace_shard_salvage.h"
#include "storage/kv/shared_storage.h"

#include <fmt/format.h>

#include <utility>
#include <vector>

namespace ostraka::cluster {
namespace {

port::Task<base::Result<std::string>> send_table_request(AdminService* admin, model::NodeId node,
                                                         std::string body) {
  co_return co_await port::completion<base::Result<std::string>>([&](const auto& done) {
    admin->request_check(node, AdminOp::tables, std::move(body), done);
  });
}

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
    tasks_.spawn(list_use(request), std::move(on_reply));
  } else if (in.finished() && kind == std::to_underlying(TableRequest::Kind::read_marker)) {
    tasks_.spawn(check_marker(request.location), std::move(on_reply));
  } else if (in.finished() && kind == std::to_underlying(TableRequest::Kind::find_tables)) {
    tasks_.spawn(find_tables(request.location), std::move(on_reply));
  } else {
    on_reply(base::fail(base::ErrorCode::malformed, "request about tables"));
  }
}

port::Task<base::Result<std::string>> TableResponder::check_marker(tables::Location store) const {
  const auto read = [store](tables::TableCache& cache) {
    return read_marker(cache, {.url = store.url, .folder = store.folder});
  };
  OSTRAKA_CO_TRY(co_await parts_.run_blocking(tables::kAddStoreLane, read));
  co_return std::string(parts_.is_encrypted ? kEncryptedNode : "");
}

port::Task<base::Result<std::string>> TableResponder::find_tables(
    const tables::Location& store) const {
  const model::ObjectStoreRecord moved{.url = store.url, .folder = store.folder};
  const model::Directory& directory = parts_.router.map().directory();
  std::vector<tables::Location> folders;
  for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
    if (const auto* const own = store_of(directory, keyspace);
        own != nullptr && own->folder == store.folder) {
      folders.push_back(location_of(moved, keyspace.id));
    }
  }
  return parts_.run_blocking(
      tables::kAddStoreLane,
      [moved, folders](tables::TableCache& cache) -> base::Result<std::string> {
        OSTRAKA_TRY(read_marker(cache, moved));
        for (const tables::Location& location : folders) {
          std::set<tables::TableId> missing = cache.tables_in_use(location.folder);
          OSTRAKA_ASSIGN(const TableSizes found, list_tables(cache, location));
          std::erase_if(missing, [&found](const auto& table) { return found.contains(table); });
          if (!missing.empty()) {
            return base::fail(
                base::ErrorCode::store_unavailable,
                fmt::format("{}/{} lacks {} table(s), such as {}", location.url, location.folder,
                            missing.size(), name_of(*missing.begin())));
          }
        }
        return {};
      });
}

base::Result<tables::TableUse> TableResponder::use_of(const TableRequest& request) const {
  const model::KeyspaceRecord* const keyspace = parts_.router.map().keyspace(request.keyspace);
  const model::ObjectStoreRecord* const known =
      keyspace == nullptr ? nullptr : store_of(parts_.router.map().directory(), *keyspace);
  if (known == nullptr || location_of(*known, request.keyspace) != request.location) {
    return base::fail(base::ErrorCode::busy, "it may still upload to another location");
  }
  const bool ignores_siblings = planted(base::PlantedBug::tables_sibling_ignored);
  tables::TableUse use;
  for (const model::ShardId shard : parts_.store.shards()) {
    const kv::StateMachine* const state =
        model::has_shared_storage(shard) ? &parts_.store.find(shard)->state_machine() : nullptr;
    if (state == nullptr || !state->bounds() || state->bounds()->keyspace != request.keyspace) {
      continue;
    }
    const kv::SharedStorage& storage = *state->shared_storage();
    // A repair may take the replica back to an earlier manifest. A salvaged replica may have
    // deferred entries with later ones.
    if (!storage.is_manifest_written() || parts_.store.is_damaged() ||
        parts_.store.is_diverged(shard) || store::is_salvaged(*state)) {
      return base::fail(base::ErrorCode::busy,
                        "a replica is being reloaded, repaired or recovered");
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
port::Task<base::Result<std::string>> TableResponder::list_use(TableRequest request) {
  OSTRAKA_CO_ASSIGN(const tables::TableUse use, use_of(request));
  std::string answer = tables::encode(use);
  if (const std::uint64_t hash = base::hash64(answer); checkpointed_[request.keyspace] != hash) {
    const base::Status durable = co_await port::completion<base::Status>(
        [this](const auto& done) { parts_.store.checkpoint(done); });
    checkpointed_[request.keyspace] = durable.has_value() ? hash : 0;
    OSTRAKA_CO_TRY(durable);
  }
  co_return answer;
}

port::Task<std::vector<base::Result<std::string>>> ask_about_tables(
    AdminService& admin, const std::vector<model::NodeId>& nodes, const TableRequest& request) {
  std::vector<port::Task<base::Result<std::string>>> calls;
  calls.reserve(nodes.size());
  for (const model::NodeId node : nodes) {
    calls.push_back(send_table_request(&admin, node, encode(request)));
  }
  return port::all(std::move(calls));
}

}  // namespace ostraka::cluster
