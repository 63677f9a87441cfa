#include "cluster/shared_storage/store_checks.h"

#include "cluster/rpc/admin_service.h"
#include "cluster/shared_storage/store_definition.h"
#include "cluster/shared_storage/store_history.h"
#include "cluster/shared_storage/store_monitor.h"
#include "codec/command/result_value.h"
#include "codec/types/collection.h"
#include "model/replication_descriptor.h"
#include "platform/object_store/probe.h"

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
  Running& running =
      is_new ? running_.emplace_back(check, StoreFindings{check.location.folder}) : *known;
  running.on_done = std::move(on_done);
  running.deadline = parts_.executor.now() + kStoreRequestLimit;
  if (running.findings.folder.empty()) {
    running.findings.folder = store_folder_name(parts_.prng.next());
  }
  if (running.result.has_value()) {
    finish(running, *running.result);
  } else if (is_new && check.folder_with_tables.empty()) {
    probe(running);
  } else if (is_new) {
    ask_members(running,
                {.kind = TableRequest::Kind::find_tables,
                 .location = {.url = check.location.url, .folder = check.folder_with_tables}},
                &StoreChecks::probe);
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

// A member that is down checks the store before its first upload. A member that does not finish its
// search for tables has not found them.
void StoreChecks::ask_members(Running& running, const TableRequest& request, Step next) {
  struct Answers {
    std::size_t awaited = 0;
    base::Status status = {};
  };
  const std::vector<model::Member> members = parts_.store.members();
  const auto answers = std::make_shared<Answers>(members.size());
  const bool finds_tables = request.kind == TableRequest::Kind::find_tables;
  for (const model::Member& member : members) {
    const auto on_answer = [this, &running, next, answers, finds_tables,
                            name = member.name](const base::Result<std::string>& answer) {
      if (answer == kEncryptedNode) {
        running.findings.encrypted_member = name;
      } else if (!answer.has_value() &&
                 (answer.error().code == base::ErrorCode::store_unavailable ||
                  (finds_tables && answer.error().code != base::ErrorCode::connection_refused))) {
        answers->status = base::fail(
            answer.error().code,
            fmt::format("on {}: {}{}", name,
                        answer.error().context.empty() ? answer.error().to_string()
                                                       : answer.error().context,
                        finds_tables
                            ? "; copy the cluster's whole folder to the new URL, or see --force"
                            : ""));
      }
      if (--answers->awaited == 0) {
        answers->status.has_value() ? (this->*next)(running) : finish(running, answers->status);
      }
    };
    parts_.admin->request_check(member.id, AdminOp::tables, encode(request),
                                parts_.guarded(on_answer));
  }
}

void StoreChecks::probe(Running& running) {
  const std::string token =
      fmt::format("{}check-{:016x}", running.findings.folder, parts_.prng.next());
  parts_.run_blocking(
      tables::kAddStoreLane,
      [url = running.check.location.url, token](tables::TableCache& cache) {
        return probe_and_leave_token(cache, url, token);
      },
      [this, &running, token](const base::Status& passed) {
        passed.has_value() ? find_keyspace(running, token) : finish(running, passed);
      });
}

// Addresses cannot tell whether a chunk store is in this cluster, because of DNS and proxies. It is
// if the token object has arrived in the local index (docs/formats/chunk_store.md).
void StoreChecks::find_keyspace(Running& running, const std::string& token) {
  const std::optional<ChunkStorePath> path = chunk_store_path(running.check.location.url);
  const auto database = path.has_value() ? parts_.router.database(path->database) : std::nullopt;
  const model::KeyspaceRecord* const keyspace =
      database.has_value() ? parts_.router.map().keyspace(database->keyspace) : nullptr;
  if (!database.has_value() ||
      (keyspace != nullptr && (keyspace->api != model::KeyspaceApi::redis ||
                               !model::descriptor_of(keyspace->replication).has_shards))) {
    running.findings.is_own_keyspace = false;
    mark(running, token);
    return;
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
  client_.ask(std::move(count), parts_.executor.now() + kStoreRequestLimit,
              parts_.guarded([this, &running, token](const base::Result<std::string>& results) {
                if (codec::ResultValue found; results.has_value() &&
                                              codec::ResultReader(*results).take(found) &&
                                              found.kind == codec::ValueKind::integer) {
                  running.findings.is_own_keyspace = found.integer > 0;
                }
                mark(running, token);
              }));
}

void StoreChecks::mark(Running& running, const std::string& token) {
  const model::ObjectStoreRecord store{.url = running.check.location.url,
                                       .folder = running.findings.folder};
  parts_.run_blocking(
      tables::kAddStoreLane,
      [store, token,
       takes_over = running.check.takes_over](tables::TableCache& cache) -> base::Status {
        OSTRAKA_TRY(cache.store(store.url).remove(token));
        OSTRAKA_TRY(write_marker(cache, store));
        return takes_over ? forget_histories(cache, store) : base::Status();
      },
      [this, &running, store](const base::Status& written) {
        written.has_value()
            ? ask_members(running, {.location = {.url = store.url, .folder = store.folder}},
                          &StoreChecks::succeed)
            : finish(running, written);
      });
}

void StoreChecks::finish(Running& running, const base::Status& status) {
  base::Result<StoreFindings> result = running.findings;
  if (!status.has_value()) {
    result = base::fail(base::ErrorCode::invalid_argument,
                        "the store does not work: " + status.error().context);
  }
  running.result = status;
  running.deadline = parts_.executor.now() + kStoreResultKept;
  if (running.on_done != nullptr) {
    std::exchange(running.on_done, nullptr)(std::move(result));  // may destroy `running`
  }
}

}  // namespace ostraka::cluster
