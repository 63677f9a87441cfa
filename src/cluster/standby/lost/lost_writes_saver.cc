#include "cluster/standby/lost/lost_writes_saver.h"

#include "cluster/standby/lost/lost_file.h"
#include "cluster/standby/parts.h"
#include "codec/changes/change_log.h"
#include "codec/standby/export_changes.h"
#include "port/task/wait.h"
#include "routing/changes/earlier_logs.h"
#include "routing/changes/id_tag.h"
#include "routing/changes/merged_reader.h"
#include "routing/changes/routed_shards.h"
#include "routing/router/shard_client.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <optional>
#include <utility>
#include <vector>

namespace ostraka::standby {
namespace {

constexpr base::Duration kLostRequestLimit = base::Duration::seconds(10);
constexpr base::ByteView kLostLeaseOwner = "lost writes";
// The lease retains nothing while the cluster is fenced, so it needs no renewal.
constexpr std::int64_t kLostLeaseMs = std::int64_t{24} * 3600 * 1000;

std::string lost_keyspace_name(const model::Directory& directory, model::KeyspaceId keyspace) {
  const auto record = std::ranges::find(directory.keyspaces, keyspace, &model::KeyspaceRecord::id);
  if (record != directory.keyspaces.end()) {
    return record->name;
  }
  return keyspace == model::kFunctionKeyspace ? "(functions)"
                                              : std::to_string(keyspace.value() - 1);
}

std::unexpected<base::Error> unexpected_lost_reply(base::ByteView results) {
  return std::unexpected(codec::mvcc_error_of(results).value_or(
      base::Error{base::ErrorCode::malformed, "a shard gave an unexpected reply"}));
}

// What the shards of one keyspace report about their change logs.
struct RetainedLog {
  codec::Timestamp complete_after = 0;
  codec::Timestamp latest_change = 0;
};
using RetainedLogs = std::map<model::KeyspaceId, RetainedLog>;

port::Task<base::Result<RetainedLogs>> find_retained_logs(router::ShardClient client,
                                                          std::vector<model::KeyspaceId> keyspaces,
                                                          std::string* blocker) {
  RetainedLogs logs;
  router::Broadcast request{
      .keyspaces = std::move(keyspaces),
      .encode =
          [](model::KeyspaceId keyspace, base::ByteView position) {
            return codec::ChangeLogStatusStep{
                .keyspace = keyspace, .position = position, .passes_fence = true}
                .encode();
          },
      .read = [&logs](model::KeyspaceId keyspace,
                      base::ByteView results) -> base::Result<router::ShardReply> {
        const std::optional<codec::ChangeLogStatus> status = codec::read_change_log_status(results);
        if (!status.has_value()) {
          return unexpected_lost_reply(results);
        }
        RetainedLog& log = logs[keyspace];
        log.complete_after = std::max(log.complete_after, status->complete_after);
        log.latest_change = std::max(log.latest_change, status->latest_change);
        return router::ShardReply{.upper = status->upper};
      },
      .on_repeat = [blocker](std::string reason) { *blocker = std::move(reason); }};
  OSTRAKA_CO_TRY(co_await client.call_all(std::move(request)));
  blocker->clear();
  co_return logs;
}

// The standby may lack changes from before a migration.
port::Task<base::Status> add_earlier_logs(const Host* host, RetainedLogs* logs) {
  changes::RoutedShards shards(host->executor, host->router, host->cluster_version);
  for (auto& [keyspace, log] : *logs) {
    OSTRAKA_CO_ASSIGN(const changes::Keyspace holder, shards.keyspace(keyspace));
    OSTRAKA_CO_ASSIGN(const std::vector<changes::EarlierLog> all,
                      co_await changes::survey_earlier_logs(&shards, holder.predecessors));
    for (const changes::EarlierLog& earlier : changes::logs_leading_to(log.complete_after, all)) {
      log.complete_after = earlier.complete_after;
      log.latest_change = std::max(log.latest_change, earlier.end);
    }
  }
  co_await port::yield();  // the shards may be on the stack
  co_return {};
}

// Nothing once the reader has passed `until`.
port::Task<base::Result<std::optional<changes::MergedRow>>> next_lost_row(
    changes::MergedReader* reader, codec::Timestamp until) {
  while (true) {
    OSTRAKA_CO_ASSIGN(std::optional<changes::MergedRow> row, reader->next());
    if (row.has_value() || reader->position().finished_timestamp() >= until) {
      co_return row;
    }
    co_await port::completion([&](auto done) { reader->wait(std::move(done)); });
    co_await port::yield();  // the caller may destroy the reader's shards, which are on the stack
  }
}

// Numbers the changes as a reader of their keyspace's stream does. `rank` is that of the previous
// change of the timestamp.
base::Status add_lost_row(const changes::MergedRow& row, const std::string& keyspace,
                          bool ends_timestamp, std::uint32_t& rank, LostFile& file) {
  codec::ChangeReader reader(*row.changes);
  for (std::uint32_t left = row.count; left > 0; --left) {
    changes::Event event;
    OSTRAKA_ASSIGN(const bool has_change, reader.next(event.change));
    if (!has_change) {
      return base::fail(base::ErrorCode::malformed, "a row of changes is too short");
    }
    event.id = {.timestamp = row.id.row.timestamp,
                .rank = ends_timestamp && left == 1 ? changes::kLastRank : ++rank};
    file.add(keyspace, event);
  }
  rank = ends_timestamp ? 0 : rank;
  return {};
}

port::Task<base::Status> save_changes_after(const Host* host, codec::Timestamp applied,
                                            const RetainedLogs* logs,
                                            const std::map<model::KeyspaceId, std::string>* names,
                                            LostFile* file) {
  changes::KeyspaceStarts starts;
  codec::Timestamp until = 0;
  for (const auto& [keyspace, log] : *logs) {
    if (const codec::Timestamp start = std::max(applied, log.complete_after);
        log.latest_change > start) {
      starts[keyspace] = start;
      until = std::max(until, log.latest_change);
    }
  }
  if (starts.empty()) {
    co_return {};
  }
  changes::RoutedShards shards(host->executor, host->router, host->cluster_version);
  changes::MergedReader reader(host->executor, shards, std::move(starts),
                               changes::MergedRowId::end_of(applied));
  reader.advance_to(until);
  std::uint32_t rank = 0;
  OSTRAKA_CO_ASSIGN(std::optional<changes::MergedRow> row, co_await next_lost_row(&reader, until));
  while (row.has_value()) {
    // Only the next row shows whether this one ends its timestamp.
    OSTRAKA_CO_ASSIGN(std::optional<changes::MergedRow> next,
                      co_await next_lost_row(&reader, until));
    const bool ends_timestamp = !next.has_value() || next->id.keyspace != row->id.keyspace ||
                                next->id.row.timestamp != row->id.row.timestamp;
    OSTRAKA_CO_TRY(add_lost_row(*row, names->at(row->id.keyspace), ends_timestamp, rank, *file));
    OSTRAKA_CO_TRY(co_await file->flush_if_full());
    row = std::move(next);
  }
  co_return {};
}

base::Status add_lost_page(base::ByteView page, const std::string& keyspace, LostFile& file) {
  codec::ChangeReader content(page);
  for (changes::Event event;;) {
    OSTRAKA_ASSIGN(const bool has_change, content.next(event.change));
    if (!has_change) {
      return {};
    }
    file.add(keyspace, event);
  }
}

port::Task<base::Status> save_whole_keyspace(const Host* host, model::KeyspaceId keyspace,
                                             std::string name, LostFile* file) {
  const auto call = [host](const codec::Operation& step) {
    return router::ShardClient(host->router).call(step, host->executor.now() + kLostRequestLimit);
  };
  OSTRAKA_CO_ASSIGN(const std::string leased,
                    co_await call(codec::export_lease(keyspace, kLostLeaseOwner, 0, kLostLeaseMs)));
  const std::optional<codec::SnapshotTimestamp> chosen = codec::read_snapshot_timestamp(leased);
  if (!chosen.has_value()) {
    co_return unexpected_lost_reply(leased);
  }
  std::string position;
  std::string cursor;
  for (bool is_last = false; !is_last;) {
    const codec::ExportChangesStep step{.keyspace = keyspace,
                                        .timestamp = chosen->timestamp,
                                        .position = position,
                                        .cursor = cursor};
    OSTRAKA_CO_ASSIGN(const std::string results, co_await call(step.encode()));
    const std::optional<codec::ExportPage> page = codec::read_export_page(results);
    if (!page.has_value()) {
      co_return unexpected_lost_reply(results);
    }
    OSTRAKA_CO_TRY(add_lost_page(page->changes, name, *file));
    OSTRAKA_CO_TRY(co_await file->flush_if_full());
    position = page->position;
    cursor = page->cursor;
    is_last = page->is_last;
  }
  OSTRAKA_CO_TRY(
      co_await call(codec::export_lease(keyspace, kLostLeaseOwner, chosen->timestamp, 0)));
  co_return {};
}

// Empty if the file will have all lost writes.
std::string why_incomplete(const Takeover& takeover, const RetainedLogs& logs,
                           const std::map<model::KeyspaceId, std::string>& names) {
  std::string reason =
      takeover.is_damaged ? "the promoted copy was damaged, and may lack earlier changes too" : "";
  std::vector<std::string> incomplete;
  for (const auto& [keyspace, log] : logs) {
    if (log.complete_after > takeover.timestamp) {
      incomplete.push_back(names.at(keyspace));
    }
  }
  if (!incomplete.empty()) {
    reason +=
        fmt::format("{}retention or an unsafe recovery has removed changes of these keyspaces: {}",
                    reason.empty() ? "" : "; ", fmt::join(incomplete, ", "));
  }
  return reason;
}

}  // namespace

port::Task<base::Result<LostWrites>> save_lost_writes(const Host* host, model::Directory directory,
                                                      RoleRecord record, std::string* blocker) {
  const Takeover& takeover = *record.state.takeover;
  std::map<model::KeyspaceId, std::string> names;
  std::vector<model::KeyspaceId> followed;
  std::vector<model::KeyspaceId> missing;
  for (const model::KeyspaceId part : parts_of(directory)) {
    const bool is_followed =
        part == kMetaPart ||
        std::ranges::count(takeover.old_parts, lineage_of_part(directory, part)) > 0;
    for (const model::KeyspaceId keyspace : keyspaces_of_part(directory, part)) {
      names[keyspace] = lost_keyspace_name(directory, keyspace);
      (is_followed ? followed : missing).push_back(keyspace);
    }
  }
  const router::ShardClient client(host->router);
  OSTRAKA_CO_ASSIGN(RetainedLogs logs, co_await find_retained_logs(client, followed, blocker));
  OSTRAKA_CO_TRY(co_await add_earlier_logs(host, &logs));
  LostWrites lost{.node = host->self, .incomplete_because = why_incomplete(takeover, logs, names)};

  LostFile file(*host, changes::id_tag_in(directory.settings.parameters));
  OSTRAKA_CO_TRY(co_await save_changes_after(host, takeover.timestamp, &logs, &names, &file));
  for (const model::KeyspaceId keyspace : missing) {
    OSTRAKA_CO_TRY(co_await save_whole_keyspace(host, keyspace, names.at(keyspace), &file));
    lost.missing_keyspaces.push_back(names.at(keyspace));
  }
  const PairId pair = record.pairing.pair;
  const std::string stem = fmt::format("standby-{:016x}-term-{}", pair.id, pair.term);
  OSTRAKA_CO_ASSIGN(lost.file, co_await file.finish(stem));
  lost.changes = file.changes();
  co_return lost;
}

}  // namespace ostraka::standby
