#include "storage/etcd/internal/load.h"

#include "storage/etcd/auth/auth.h"
#include "storage/etcd/auth/records.h"
#include "storage/etcd/internal/compaction.h"
#include "storage/etcd/internal/key_writer.h"
#include "storage/etcd/internal/leases.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::etcd {
namespace {

// Leaves room to count on without an overflow.
constexpr std::int64_t kLoadedNumberMax = std::int64_t{1} << 62;

bool is_loadable(std::int64_t number, std::int64_t min) {
  return number >= min && number <= kLoadedNumberMax;
}

// The keys of the first rows that start with `prefix`, as many as the budget lets a command remove.
base::Result<std::vector<std::string>> first_rows(Rows& rows, char prefix, Budget budget) {
  std::vector<std::string> keys;
  OSTRAKA_TRY(rows.scan(std::string(1, prefix), std::string(1, static_cast<char>(prefix + 1)),
                        Direction::forward, [&](base::ByteView key, base::ByteView value) {
                          keys.emplace_back(key);
                          budget.spend(kRowsPerRemoval, key.size() + value.size());
                          return !budget.is_spent();
                        }));
  return keys;
}

base::Status discard(Context& context) {
  Header& header = context.header;
  if (header.has_loaded_auth) {
    // All at once: the number of users and roles is limited, and the caller cannot see their count.
    constexpr std::uint64_t kAll = std::numeric_limits<std::uint64_t>::max();
    OSTRAKA_ASSIGN(const std::vector<std::string> rows,
                   first_rows(context.rows, auth::kRowPrefix, {.rows = kAll, .bytes = kAll}));
    for (const std::string& row : rows) {
      context.rows.remove(row);
    }
    header.has_loaded_auth = false;
  }
  const bool has_keys = header.key_count > 0;
  OSTRAKA_ASSIGN(
      const std::vector<std::string> rows,
      first_rows(context.rows, static_cast<char>(has_keys ? RowKind::value : RowKind::lease),
                 context.limits.tick));
  KeyWriter writer(context);
  for (const base::ByteView row : rows) {
    if (has_keys) {
      OSTRAKA_TRY(writer.select(row.substr(1)));
      OSTRAKA_TRY(writer.overwrite(std::nullopt));
    } else {
      OSTRAKA_TRY(writer.revoke(static_cast<std::int64_t>(read_ordered(row.substr(1)))));
    }
  }
  return {};
}

base::Status load_leases(Context& context, const std::vector<LeaseRecord>& records) {
  Leases leases(context);
  for (LeaseRecord record : records) {
    if (record.id == 0 || record.granted_ttl < 1 || record.granted_ttl > kLeaseTtlMax) {
      return context.refuse(Error::malformed, "a lease's ID or TTL");
    }
    record.remaining_ms =
        std::clamp<std::int64_t>(record.remaining_ms, 0, record.granted_ttl * 1000);
    OSTRAKA_TRY(leases.start(record));
  }
  return {};
}

base::Status load_keys(Context& context, const std::vector<KeyValue>& kvs) {
  KeyWriter writer(context);
  for (const KeyValue& kv : kvs) {
    if (kv.key.empty() || !is_loadable(kv.create_revision, 1) ||
        !is_loadable(kv.mod_revision, kv.create_revision) || !is_loadable(kv.version, 1)) {
      return context.refuse(Error::malformed, "a key's name, revisions or version");
    }
    OSTRAKA_TRY(writer.select(kv.key));
    OSTRAKA_TRY(writer.overwrite(Record{.create_revision = kv.create_revision,
                                        .written = {.revision = kv.mod_revision},
                                        .version = kv.version,
                                        .lease = kv.lease,
                                        .value = kv.value}));
    context.header.loaded_revision = std::max(context.header.loaded_revision, kv.mod_revision);
  }
  return {};
}

base::Status delete_loaded_keys(Context& context, const std::vector<std::string>& keys) {
  KeyWriter writer(context);
  for (const std::string& key : keys) {
    OSTRAKA_TRY(writer.select(key));
    OSTRAKA_TRY(writer.overwrite(std::nullopt));
  }
  return {};
}

base::Status load_auth_rows(Context& context, const LoadRequest& request) {
  const std::vector<AuthRow>& rows = request.auth_rows;
  if ((request.has_auth || !rows.empty()) && !context.header.has_loaded_auth) {
    // A mixture of two sets of users and roles could grant what neither did.
    OSTRAKA_ASSIGN(const std::vector<std::string> own,
                   first_rows(context.rows, auth::kRowPrefix, {}));
    if (!own.empty()) {
      return context.refuse(Error::not_empty, "it has users or roles");
    }
    context.header.has_loaded_auth = true;
  }
  for (const AuthRow& row : rows) {
    // The permission check of every later command would fail on such a row, and stop the shard.
    context.rows.put(row.key, row.value);
    if (!auth::is_readable_row(context.rows, row.key)) {
      return context.refuse(Error::malformed, "a row of users and roles");
    }
  }
  return {};
}

// Whether the batch continues the unfinished load, or starts a load where none has left data.
bool is_next_batch(const Header& header, const LoadRequest& request) {
  if (!header.is_loading) {
    return request.begin || request.load_id == 0;
  }
  const bool has_data = header.key_count > 0 || header.lease_count > 0 || header.has_loaded_auth;
  return request.load_id == header.load_id || (request.begin && !has_data);
}

}  // namespace

base::Status load(Context& context, const LoadRequest& request) {
  Header& header = context.header;
  // A request that timed out may arrive again after its load has begun or finished.
  if (request.load_id != 0 && request.load_id == header.load_id &&
      (request.discard || (request.finish && !header.is_loading))) {
    return {};
  }
  if (!context.extension.deletions.empty()) {
    return context.refuse(Error::not_empty,
                          "deleted keys are still being removed; try again in a few seconds");
  }
  if (!header.is_loading && (header.key_count > 0 || header.lease_count > 0)) {
    return context.refuse(Error::not_empty);
  }
  if (!request.discard && !is_next_batch(header, request)) {
    return context.refuse(Error::not_empty, "another restore or import has taken it over");
  }
  header.is_loading = true;
  context.extension.leases_restarted_ms.reset();
  header.load_id = request.discard ? 0 : request.load_id;
  if (request.discard) {
    return discard(context);
  }
  if (!is_loadable(request.revision, 0) ||
      request.generation > static_cast<std::uint64_t>(kLoadedNumberMax)) {
    return context.refuse(Error::malformed, "the source's revision or generation");
  }
  // Before cluster version 6, other replicas may run a release that does not know these fields.
  if (request.is_update && context.limits.is_extended) {
    if (request.revision < header.loaded_revision) {
      return {};
    }
    OSTRAKA_TRY(delete_loaded_keys(context, request.deleted_keys));
  }
  OSTRAKA_TRY(load_leases(context, request.leases));
  OSTRAKA_TRY(load_keys(context, request.kvs));
  OSTRAKA_TRY(load_auth_rows(context, request));
  header.loaded_revision = std::max(header.loaded_revision, request.revision);
  header.generation = std::max(header.generation, request.generation);
  if (request.finish) {
    const std::int64_t revision = std::max(header.loaded_revision, header.revision + 1);
    restart_history(
        header, request.skip_revisions ? revision_after_loss(revision, context.now_ms) : revision);
    header.is_loading = false;
    header.has_loaded_auth = false;
    header.loaded_revision = 0;
  }
  return {};
}

}  // namespace ostraka::etcd
