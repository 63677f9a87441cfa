#include "cluster/standby/lost/lost_writes_saver.h"

#include "cluster/standby/parts.h"
#include "codec/changes/change_log.h"
#include "codec/standby/export_changes.h"
#include "port/task/wait.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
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

}  // namespace

LostWritesSaver::LostWritesSaver(const Host& host, const model::Directory& directory,
                                 const RoleRecord& record, Callback<LostWrites> done)
    : host_(host),
      applied_(record.state.takeover->timestamp),
      file_stem_(
          fmt::format("standby-{:016x}-term-{}", record.pairing.pair.id, record.pairing.pair.term)),
      done_(std::move(done)),
      lost_{.node = host.self},
      file_(host),
      shards_(host.executor, host.router, host.cluster_version),
      client_(host.executor, host.router) {
  if (record.state.takeover->is_damaged) {
    lost_.incomplete_because = "the promoted copy was damaged, and may lack earlier changes too";
  }
  std::vector<model::KeyspaceId> followed;
  for (const model::KeyspaceId part : parts_of(directory)) {
    const bool is_followed =
        part == kMetaPart || std::ranges::count(record.state.takeover->old_parts, part) > 0;
    for (const model::KeyspaceId keyspace : keyspaces_of_part(directory, part)) {
      names_[keyspace] = lost_keyspace_name(directory, keyspace);
      if (is_followed) {
        followed.push_back(keyspace);
      } else {
        missing_.push_back(keyspace);
        lost_.missing_keyspaces.push_back(names_[keyspace]);
      }
    }
  }
  survey(followed);
}

void LostWritesSaver::survey(const std::vector<model::KeyspaceId>& keyspaces) {
  ShardRound::Request request{
      .encode =
          [](model::KeyspaceId keyspace, base::ByteView position) {
            return codec::ChangeLogStatusStep{.keyspace = keyspace, .position = position}.encode();
          },
      .judge = [this](model::KeyspaceId keyspace,
                      base::ByteView results) -> base::Result<ShardRound::Verdict> {
        const std::optional<codec::ChangeLogStatus> status = codec::read_change_log_status(results);
        if (!status.has_value()) {
          return unexpected_lost_reply(results);
        }
        Log& log = logs_[keyspace];
        log.complete_after = std::max(log.complete_after, status->complete_after);
        log.latest_change = std::max(log.latest_change, status->latest_change);
        return ShardRound::Verdict{.upper = status->upper};
      }};
  survey_ = std::make_unique<ShardRound>(host_.executor, host_.router, keyspaces,
                                         std::move(request), [this](const base::Status& surveyed) {
                                           if (check(surveyed)) {
                                             begin_reading();
                                           }
                                         });
}

void LostWritesSaver::begin_reading() {
  survey_.reset();
  changes::KeyspaceStarts starts;
  std::vector<std::string> incomplete;
  for (const auto& [keyspace, log] : logs_) {
    const codec::Timestamp start = std::max(applied_, log.complete_after);
    if (start > applied_) {
      incomplete.push_back(names_[keyspace]);
    }
    if (log.latest_change > start) {
      starts[keyspace] = start;
      until_ = std::max(until_, log.latest_change);
    }
  }
  if (!incomplete.empty()) {
    lost_.incomplete_because +=
        fmt::format("{}retention or an unsafe recovery has removed changes of these keyspaces: {}",
                    lost_.incomplete_because.empty() ? "" : "; ", fmt::join(incomplete, ", "));
  }
  if (starts.empty()) {
    export_next_keyspace();
    return;
  }
  reader_ = std::make_unique<changes::MergedReader>(host_.executor, shards_, std::move(starts),
                                                    changes::MergedRowId::end_of(applied_));
  reader_->advance_to(until_);
  read_changes();
}

void LostWritesSaver::read_changes() {
  while (!file_.is_full()) {
    base::Result<std::optional<changes::MergedRow>> next = reader_->next();
    if (!next.has_value()) {
      check(std::unexpected(std::move(next).error()));
      return;
    }
    if (!next->has_value() && reader_->position().finished_timestamp() < until_) {
      reader_->wait([this] { read_changes(); });
      return;
    }
    const bool ends_timestamp = !next->has_value() || !held_.has_value() ||
                                (*next)->id.keyspace != held_->id.keyspace ||
                                (*next)->id.row.timestamp != held_->id.row.timestamp;
    if (!check(add_held_row(ends_timestamp))) {
      return;
    }
    held_ = *std::move(next);
    if (!held_.has_value()) {
      reader_.reset();
      export_next_keyspace();
      return;
    }
  }
  flush_and([this] { read_changes(); });
}

// Numbers the changes as a reader of their keyspace's stream does.
base::Status LostWritesSaver::add_held_row(bool ends_timestamp) {
  if (!held_.has_value()) {
    return {};
  }
  codec::ChangeReader row(*held_->changes);
  for (std::uint32_t left = held_->count; left > 0; --left) {
    changes::Event event;
    OSTRAKA_ASSIGN(const bool has_change, row.next(event.change));
    if (!has_change) {
      return base::fail(base::ErrorCode::malformed, "a row of changes is too short");
    }
    event.id = {.timestamp = held_->id.row.timestamp,
                .rank = ends_timestamp && left == 1 ? changes::kLastRank : ++rank_};
    file_.add(names_[held_->id.keyspace], event);
  }
  rank_ = ends_timestamp ? 0 : rank_;
  return {};
}

void LostWritesSaver::export_next_keyspace() {
  if (missing_.empty()) {
    file_.finish(file_stem_, [this](const base::Status& finished) {
      if (check(finished)) {
        lost_.file = file_.path();
        lost_.changes = file_.changes();
        done_(lost_);
      }
    });
    return;
  }
  ask(codec::export_lease(missing_.front(), kLostLeaseOwner, 0, kLostLeaseMs),
      [this](base::ByteView results) -> base::Status {
        const std::optional<codec::SnapshotTimestamp> chosen =
            codec::read_snapshot_timestamp(results);
        if (!chosen.has_value()) {
          return unexpected_lost_reply(results);
        }
        export_page(chosen->timestamp, {}, {});
        return {};
      });
}

void LostWritesSaver::export_page(codec::Timestamp timestamp, base::ByteView position,
                                  base::ByteView cursor) {
  const codec::ExportChangesStep step{
      .keyspace = missing_.front(), .timestamp = timestamp, .position = position, .cursor = cursor};
  ask(step.encode(), std::bind_front(&LostWritesSaver::on_page, this, timestamp));
}

base::Status LostWritesSaver::on_page(codec::Timestamp timestamp, base::ByteView results) {
  const std::optional<codec::ExportPage> page = codec::read_export_page(results);
  if (!page.has_value()) {
    return unexpected_lost_reply(results);
  }
  codec::ChangeReader content(page->changes);
  for (changes::Event event;;) {
    OSTRAKA_ASSIGN(const bool has_change, content.next(event.change));
    if (!has_change) {
      break;
    }
    file_.add(names_[missing_.front()], event);
  }
  if (!page->is_last) {
    flush_and([this, timestamp, position = std::string(page->position),
               cursor = std::string(page->cursor)] { export_page(timestamp, position, cursor); });
    return {};
  }
  ask(codec::export_lease(missing_.front(), kLostLeaseOwner, timestamp, 0), [this](base::ByteView) {
    missing_.pop_front();
    flush_and([this] { export_next_keyspace(); });
    return base::Status();
  });
  return {};
}

void LostWritesSaver::ask(const codec::Operation& step,
                          std::move_only_function<base::Status(base::ByteView)> then) {
  codec::CommandBuilder command;
  command.add(step);
  client_.ask(std::move(command), host_.executor.now() + kLostRequestLimit,
              [this, then = std::move(then)](const base::Result<std::string>& results) mutable {
                check(results.has_value() ? then(*results) : std::unexpected(results.error()));
              });
}

void LostWritesSaver::flush_and(port::Closure then) {
  if (!file_.is_full()) {
    then();
    return;
  }
  file_.flush([this, then = std::move(then)](const base::Status& flushed) mutable {
    if (check(flushed)) {
      then();
    }
  });
}

bool LostWritesSaver::check(const base::Status& status) {
  if (!status.has_value()) {
    done_(std::unexpected(status.error()));
  }
  return status.has_value();
}

port::Task<base::Result<LostWrites>> save_lost_writes(const Host* host, model::Directory directory,
                                                      RoleRecord record, std::string* blocker) {
  blocker->clear();
  const port::Completion<base::Result<LostWrites>> saved;
  LostWritesSaver saver(*host, directory, record, saved.callback());
  base::Result<LostWrites> lost = co_await saved;
  co_await port::yield();
  co_return lost;
}

}  // namespace ostraka::standby
