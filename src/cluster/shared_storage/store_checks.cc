#include "cluster/shared_storage/store_checks.h"

#include "cluster/shared_storage/store_definition.h"
#include "cluster/shared_storage/store_history.h"
#include "cluster/shared_storage/store_monitor.h"
#include "cluster/shared_storage/store_owner.h"
#include "codec/command/result_value.h"
#include "codec/types/collection.h"
#include "model/replication_descriptor.h"
#include "platform/object_store/probe.h"
#include "routing/router/shard_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

namespace ostraka::cluster {
namespace {

constexpr std::size_t kStoreChecksMax = 8;
// A node waits 10 s for a request that it has forwarded to the leader.
constexpr base::Duration kStoreRequestLimit = base::Duration::seconds(8);
constexpr base::Duration kStoreResultKept = base::Duration::seconds(20);

std::unexpected<base::Error> still_checking() {
  return base::fail(base::ErrorCode::busy, "the store is still being checked: repeat the request");
}

// The large object exceeds a table, and by default also the size of a single upload to S3.
base::Status probe_and_leave_token(tables::TableCache& cache, const std::string& url,
                                   const std::string& token) {
  OSTRAKA_ASSIGN(const auto store, cache.store(url).open());
  // An encrypted store does not list its own keyring (docs/formats/encryption.md).
  OSTRAKA_ASSIGN(const port::ObjectSizes keyrings, port::list_objects(*store, "STORE-KEYRING."));
  if (!keyrings.empty()) {
    return base::fail(base::ErrorCode::invalid_argument,
                      url + " holds an encrypted store: begin the URL with 'encrypted+'");
  }
  OSTRAKA_TRY(object_store::probe(*store, {.prefix = token + "-probe/",
                                           .large_bytes = cache.options().table_bytes / 8 * 9,
                                           .listed_objects = 10,
                                           .on_passed = [](std::string_view) {},
                                           .needs_conditional_put = false}));
  return cache.store(url).put(token, "\n");
}

}  // namespace

void StoreChecks::run(const StoreCheck& check, OnDone on_done) {
  const auto known = std::ranges::find(running_, check, &Running::check);
  const bool is_new = known == running_.end();
  if (is_new ? running_.size() >= kStoreChecksMax : known->on_done != nullptr) {
    on_done(still_checking());
    return;
  }
  Running& running = is_new ? running_.emplace_back(check) : *known;
  running.on_done = std::move(on_done);
  running.deadline = parts_.executor.now() + kStoreRequestLimit;
  if (running.result.has_value()) {
    finish(running, *running.result);
  } else if (is_new) {
    tasks_.spawn(examine(check), [this, &running](base::Result<StoreFindings> result) {
      finish(running, std::move(result));
    });
  }
}

void StoreChecks::forget(const StoreCheck& check) {
  running_.remove_if(
      [&check](const Running& each) { return each.result.has_value() && each.check == check; });
}

void StoreChecks::tick() {
  const base::Instant now = parts_.executor.now();
  running_.remove_if(
      [now](const Running& each) { return each.result.has_value() && now >= each.deadline; });
  for (Running& running : running_) {
    if (running.on_done != nullptr && now >= running.deadline) {
      std::exchange(running.on_done, nullptr)(still_checking());
    }
  }
}

port::Task<base::Result<StoreFindings>> StoreChecks::examine(StoreCheck check) {
  model::ObjectStoreRecord store{.url = check.location.url, .folder = check.location.folder};
  if (store.folder.empty()) {
    store.folder = store_folder_name(parts_.prng.next());
  }
  StoreFindings findings{.folder = store.folder};
  if (!check.folder_with_tables.empty()) {
    const TableRequest find{.kind = TableRequest::Kind::find_tables,
                            .location = {.url = store.url, .folder = check.folder_with_tables}};
    OSTRAKA_CO_TRY(co_await ask_members(find, &findings));
  }

  const std::string token = fmt::format("{}check-{:016x}", store.folder, parts_.prng.next());
  const auto probe = [url = store.url, token](tables::TableCache& cache) {
    return probe_and_leave_token(cache, url, token);
  };
  OSTRAKA_CO_TRY(co_await parts_.run_blocking(tables::kAddStoreLane, probe));
  findings.is_own_keyspace = co_await is_own_keyspace(store.url, token);

  const auto mark = [store, token, check](tables::TableCache& cache) -> base::Status {
    OSTRAKA_TRY(cache.store(store.url).remove(token));
    OSTRAKA_TRY(write_marker(cache, store));
    if (!check.takes_over) {
      return {};
    }
    OSTRAKA_TRY(remove_owner(cache, store));
    return forget_histories(cache, store);
  };
  OSTRAKA_CO_TRY(co_await parts_.run_blocking(tables::kAddStoreLane, mark));
  const TableRequest read{.kind = TableRequest::Kind::read_marker,
                          .location = {.url = store.url, .folder = store.folder}};
  OSTRAKA_CO_TRY(co_await ask_members(read, &findings));
  co_return findings;
}

// A member that is down checks the store before its first upload. A member that does not finish its
// search for tables has not found them.
port::Task<base::Status> StoreChecks::ask_members(TableRequest request, StoreFindings* findings) {
  const std::vector<model::Member> members = parts_.store.members();
  std::vector<model::NodeId> nodes(members.size());
  std::ranges::transform(members, nodes.begin(), &model::Member::id);
  const auto answers = co_await ask_about_tables(*parts_.admin, nodes, request);
  const bool finds_tables = request.kind == TableRequest::Kind::find_tables;
  base::Status status;
  for (std::size_t i = 0; i < members.size(); ++i) {
    const base::Result<std::string>& answer = answers[i];
    if (answer == kEncryptedNode) {
      findings->encrypted_member = members[i].name;
    } else if (!answer.has_value() &&
               (answer.error().code == base::ErrorCode::store_unavailable ||
                (finds_tables && answer.error().code != base::ErrorCode::connection_refused))) {
      status = base::fail(
          answer.error().code,
          fmt::format(
              "on {}: {}{}", members[i].name,
              answer.error().context.empty() ? answer.error().to_string() : answer.error().context,
              finds_tables ? "; copy the cluster's whole folder to the new URL, or see --force"
                           : ""));
    }
  }
  co_return status;
}

// Addresses cannot tell whether a chunk store is in this cluster, because of DNS and proxies. It is
// if the token object has arrived in the local index (docs/formats/chunk_store.md).
port::Task<std::optional<bool>> StoreChecks::is_own_keyspace(std::string url, std::string token) {
  const std::optional<ChunkStorePath> path = chunk_store_path(url);
  const auto database = path.has_value() ? parts_.router.database(path->database) : std::nullopt;
  const model::KeyspaceRecord* const keyspace =
      database.has_value() ? parts_.router.map().keyspace(database->keyspace) : nullptr;
  if (!database.has_value() ||
      (keyspace != nullptr && (keyspace->api != model::KeyspaceApi::redis ||
                               !model::descriptor_of(keyspace->replication).has_shards))) {
    co_return false;
  }
  std::string bounds;
  codec::append_item(bounds, path->prefix + token + '\t');
  codec::append_item(bounds, path->prefix + token + '\n');
  codec::CommandBuilder count;
  count.add({.code = codec::OpCode::sorted_range,
             .keyspace = database->keyspace,
             .flags = codec::kSortedByName,
             .number2 = -1,
             .key = "{objects}:index",
             .value = bounds});
  const router::ShardClient shards(parts_.router);
  const base::Result<std::string> results =
      co_await shards.call(std::move(count), parts_.executor.now() + kStoreRequestLimit);
  if (codec::ResultValue found; results.has_value() && codec::ResultReader(*results).take(found) &&
                                found.kind == codec::ValueKind::integer) {
    co_return found.integer > 0;
  }
  co_return std::nullopt;
}

void StoreChecks::finish(Running& running, base::Result<StoreFindings> result) {
  running.result = result;
  if (!result.has_value()) {
    result = base::fail(base::ErrorCode::invalid_argument,
                        "the store does not work: " + result.error().context);
  }
  running.deadline = parts_.executor.now() + kStoreResultKept;
  if (running.on_done != nullptr) {
    std::exchange(running.on_done, nullptr)(std::move(result));  // may destroy `running`
  }
}

}  // namespace ostraka::cluster
