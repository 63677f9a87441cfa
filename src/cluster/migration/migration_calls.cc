// The calls that a migration run makes: directory writes, fence changes and page copies.
#include "base/assert.h"
#include "cluster/migration/migration_run.h"
#include "codec/cluster/position.h"
#include "routing/router/sharded/shard_scan.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

namespace ostraka::cluster {
namespace {

constexpr std::uint32_t kChunkBytes = std::uint32_t{256} << 10;
constexpr std::size_t kFencesAtOnce = 64;
// Retry delay when a target shard is splitting or overloaded.
constexpr base::Duration kPutAgain = base::Duration::milliseconds(20);
constexpr unsigned kPutAttemptsMax = 250;

base::Error outdated() {
  return {base::ErrorCode::stale_epoch, "another run has taken over, or the database was emptied"};
}

}  // namespace

struct MigrationRun::FenceScan {
  model::KeyspaceId keyspace;
  codec::FenceRequest order;
  std::function<void(const MigrationFences&)> then;
  router::ShardScan shards;
  std::size_t open_calls = 0;
  MigrationFences fences = {};
};

void MigrationRun::write(Writing what, Then then) {
  parts_.directory.read([this, weak = weak_from_this(), what,
                         next = std::move(then)](base::Result<ReadDirectory> now) {
    if (weak.expired()) {
      return;
    }
    const base::Result<DirectoryChange> change =
        now.has_value() ? change_of(*now, what) : std::unexpected(now.error());
    if (!change.has_value()) {
      fail(change.error());
      return;
    }
    parts_.directory.change(*now, *change, [this, weak, what, next](const base::Status& status) {
      if (weak.expired()) {
        return;
      }
      written_at_ = parts_.executor.now();
      if (status.has_value()) {
        after({}, next);
      } else if (status.error().code == base::ErrorCode::stale_epoch) {
        after({}, [this, what, next] { write(what, next); });
      } else {
        fail(status.error());
      }
    });
  });
}

// Only one writer can succeed for each directory version, so the version is a unique epoch that is
// higher than all earlier ones.
base::Result<DirectoryChange> MigrationRun::change_of(const ReadDirectory& now, Writing what) {
  const auto found =
      std::ranges::find(now.directory.keyspaces, sharded_, &model::KeyspaceRecord::id);
  if (found == now.directory.keyspaces.end() || found->progress.empty()) {
    return std::unexpected(outdated());
  }
  const std::optional<codec::MigrationProgress> stored = codec::decode_progress(found->progress);
  if (!stored.has_value()) {
    return base::fail(base::ErrorCode::corruption, "what the directory says of its move");
  }
  if (what == Writing::claim) {
    phase_ = found->phase;
    progress_ = *stored;
    progress_.epoch = now.version;
    progress_.attempt = stored->attempt == 0 ? now.version : stored->attempt;
  } else if (stored->epoch != progress_.epoch) {
    return std::unexpected(outdated());
  }
  DirectoryChange change;
  if (what != Writing::drop) {
    model::KeyspaceRecord record = *found;
    record.phase = phase_;
    record.progress = what == Writing::end ? std::string() : codec::encode_progress(progress_);
    change.put(record);
    return change;
  }
  OSTRAKA_ASSERT(targets_meta_shard(phase_) != progress_.is_rolled_back,
                 "a database's shards are dropped only when the meta shard serves it");
  change.remove(sharded_);
  for (const model::ShardRecord& shard : now.directory.shards) {
    if (shard.bounds.keyspace == sharded_) {
      change.remove(shard.id);
    }
  }
  return change;
}

void MigrationRun::set_fences(model::KeyspaceId keyspace, codec::FenceState state,
                              std::uint64_t round,
                              std::function<void(const MigrationFences&)> then) {
  OSTRAKA_ASSERT(progress_.epoch != 0 && progress_.attempt != 0,
                 "a run records its epoch in the directory before it changes a migration fence");
  const codec::FenceRequest order{.state = state,
                                  .epoch = progress_.epoch,
                                  .attempt = progress_.attempt,
                                  .round = round,
                                  .log_time_ms = source_time_ms_,
                                  .timestamp = source_timestamp_};
  scan_fences(std::make_shared<FenceScan>(FenceScan{.keyspace = keyspace,
                                                    .order = order,
                                                    .then = std::move(then),
                                                    .shards = {parts_.router.map(), keyspace}}));
}

void MigrationRun::scan_fences(const std::shared_ptr<FenceScan>& scan) {
  while (scan->open_calls < kFencesAtOnce && scan->shards.has_next()) {
    ++scan->open_calls;
    calls_.write(codec::set_fence_command(scan->keyspace, scan->shards.take(), scan->order),
                 on_success([this, scan](const std::string& answer) { on_fence(scan, answer); }));
  }
  if (scan->open_calls == 0) {
    scan->then(scan->fences);
  }
}

void MigrationRun::on_fence(const std::shared_ptr<FenceScan>& scan, const std::string& answer) {
  const std::optional<codec::FenceReport> report = codec::read_fence_report(answer);
  if (!report.has_value()) {
    fail(outdated());
    return;
  }
  OSTRAKA_ASSERT(scan->open_calls > 0, "each migration fence answers once");
  MigrationFences& all = scan->fences;
  all.is_any_open = all.is_any_open || report->state == codec::FenceState::open;
  all.is_any_invalidated = all.is_any_invalidated || report->is_invalidated;
  all.are_drained = all.are_drained && report->is_drained;
  all.round = std::max(all.round, report->round);
  all.log_time_ms = std::max(all.log_time_ms, report->log_time_ms);
  all.timestamp = std::max(all.timestamp, report->timestamp);
  scan->shards.note_end(report->upper);
  --scan->open_calls;
  scan_fences(scan);
}

void MigrationRun::read_page() {
  const codec::MigrationPageRequest wish{.epoch = progress_.epoch,
                                         .pass = progress_.pass,
                                         .bytes = kChunkBytes,
                                         .cursor = progress_.cursor};
  calls_.read(codec::export_chunks_command(source(), progress_.position, wish),
              on_success([this, requested_at = parts_.executor.now()](const std::string& answer) {
                const auto page =
                    std::make_shared<Page>(Page{.answer = answer, .requested_at = requested_at});
                std::optional<codec::MigrationPage> content =
                    codec::read_migration_page(page->answer);
                if (!content.has_value()) {
                  fail(outdated());
                  return;
                }
                page->content = *std::move(content);
                put_page(page);
              }));
}

// Sends one command per target shard, and keeps the pieces of each key in order.
void MigrationRun::put_page(const std::shared_ptr<Page>& page) {
  std::map<model::ShardId, codec::CommandBuilder> commands;
  std::string position;
  for (const codec::MigrationChunk& piece : page->content.pieces) {
    position.clear();
    codec::append_position(position, partition_, piece.key);
    const model::ShardRecord* const shard = parts_.router.map().find(target(), position);
    commands[shard == nullptr ? model::kMetaShard : shard->id].add(
        codec::import_chunk_operation(target(), progress_.epoch, piece));
  }
  OSTRAKA_ASSERT(page->open_calls == 0, "a page is resent only after all its answers");
  page->will_retry = false;
  page->open_calls = commands.size();
  for (auto& [shard, command] : commands) {
    calls_.write(command.take(), [this, page](const auto& answer) { on_put(page, answer); });
  }
  if (commands.empty()) {
    on_page(page);
  }
}

// Resending the page to the other shards is harmless.
void MigrationRun::on_put(const std::shared_ptr<Page>& page,
                          const base::Result<std::string>& answer) {
  if (has_ended_) {
    return;
  }
  if (answer.has_value() &&
      answer->find_first_not_of(static_cast<char>(codec::ValueKind::ok)) != std::string::npos) {
    fail(outdated());
    return;
  }
  if (!answer.has_value() &&
      (base::certainty_of(answer.error().code) != base::Certainty::definite ||
       page->attempts == kPutAttemptsMax)) {
    fail(answer.error());
    return;
  }
  page->will_retry = page->will_retry || !answer.has_value();
  if (--page->open_calls > 0) {
    return;
  }
  if (page->will_retry) {
    ++page->attempts;
    after(kPutAgain, [this, page] { put_page(page); });
  } else {
    on_page(page);
  }
}

RouterCalls::OnAnswer MigrationRun::on_success(std::function<void(const std::string&)> then) {
  return [this, next = std::move(then)](const base::Result<std::string>& answer) {
    if (!has_ended_) {
      answer.has_value() ? next(*answer) : fail(answer.error());
    }
  };
}

void MigrationRun::after(base::Duration pause, Then then) {
  OSTRAKA_ASSERT(!after_pause_, "a move takes one step at a time");
  after_pause_ = std::move(then);
  timer_->arm(parts_.executor.now() + std::max(pause, base::Duration()));
}

void MigrationRun::log_progress(const std::string& what) {
  parts_.log.write(LogLevel::info, fmt::format("database {}: {}", database_, what));
}

void MigrationRun::fail(const base::Error& error) {
  has_ended_ = true;
  log_progress("its migration was interrupted and will resume: " + error.to_string());
}

}  // namespace ostraka::cluster
