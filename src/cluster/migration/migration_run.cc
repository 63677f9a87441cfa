// The steps of online resharding: copy, catch up, close, switch.
#include "cluster/migration/migration_run.h"

#include "base/assert.h"

#include <algorithm>
#include <utility>

namespace ostraka::cluster {
namespace {

using codec::FenceState;
using model::MigrationPhase;

// How often progress is saved. A new controller repeats about this much copying.
constexpr base::Duration kProgressEvery = base::Duration::seconds(1);
// After a pass this small, the next takes a few milliseconds, which clients can wait for.
constexpr std::uint64_t kSmallPassBytes = std::uint64_t{512} << 10;
// Clients write about as fast as the passes copy, so more passes would not shorten the pause.
constexpr unsigned kStalledPassesMax = 3;
// Time for a heartbeat, a gateway's directory poll, and the commands in flight by then.
constexpr base::Duration kGatewaysHold = base::Duration::milliseconds(70);
constexpr base::Duration kDrainPollInterval = base::Duration::milliseconds(10);

}  // namespace

MigrationRun::MigrationRun(const Parts& parts, const model::KeyspaceRecord& keyspace)
    : parts_(parts),
      sharded_(keyspace.id),
      database_(keyspace.database),
      partition_(keyspace.partition),
      timer_(parts.executor.make_timer([this] { std::exchange(after_pause_, nullptr)(); })),
      calls_(parts.executor, parts.router) {}

void MigrationRun::start() {
  write(Writing::claim, [this] { proceed(); });
}

void MigrationRun::proceed() {
  switching_since_ = parts_.executor.now();
  if (phase_ == MigrationPhase::serving) {
    vacate_meta_shard();
  } else if (progress_.is_rolled_back) {
    roll_back();
  } else {
    fence();
  }
}

// Earlier runs are fenced off before anything is read, so the target receives pieces in the order
// in which they were read. The fences may show more progress than the directory.
void MigrationRun::fence() {
  set_fences(source(), FenceState::leaving, 1, [this](const MigrationFences& from) {
    source_time_ms_ = from.log_time_ms;
    source_timestamp_ = from.timestamp;
    const bool has_begun = from.round > 1 || !progress_.position.empty() ||
                           !progress_.cursor.empty() || progress_.pass > 0;
    set_fences(
        target(), FenceState::filling, has_begun ? 1 : 0, [this, from](const MigrationFences& to) {
          if (to.is_any_open) {
            open_target();
            return;
          }
          if (to.is_any_invalidated) {
            restart_copy();
            return;
          }
          if (from.round > progress_.pass + 1) {
            progress_.pass = from.round - 1;
            progress_.position.clear();
            progress_.cursor.clear();
          }
          log_progress(targets_meta_shard(phase_) ? "it is being copied to the meta shard"
                                                  : "it is being copied to shards of its own");
          begin_pass();
        });
  });
}

// Writes from now on are left to the next pass.
void MigrationRun::begin_pass() {
  set_fences(source(), FenceState::leaving, progress_.pass + 1,
             [this](const MigrationFences& from) {
               source_time_ms_ = from.log_time_ms;
               source_timestamp_ = from.timestamp;
               is_anything_overdue_ = !from.are_drained;
               from.is_any_invalidated ? restart_copy() : read_page();
             });
}

void MigrationRun::on_page(const std::shared_ptr<Page>& page) {
  const codec::MigrationPage& content = page->content;
  has_copied_ = true;
  pass_bytes_ += page->answer.size();
  progress_.bytes += page->answer.size();
  progress_.keys += progress_.pass == 0 ? content.keys : 0;
  progress_.cursor = content.cursor;
  if (content.cursor.empty()) {
    progress_.position = content.upper;
  }
  if (content.cursor.empty() && content.upper.empty()) {
    end_pass();
    return;
  }
  const base::Instant now = parts_.executor.now();
  if (now - written_at_ >= kProgressEvery) {
    write(Writing::progress, [this] { read_page(); });
  } else if (progress_.pass == 0 && !is_switching(phase_)) {
    // Pass 0 idles half of the time, for the clients. Later passes must outpace the writes.
    after(now - page->requested_at, [this] { read_page(); });
  } else {
    read_page();
  }
}

void MigrationRun::end_pass() {
  if (is_last_pass_) {
    check_target([this] { open_target(); });
    return;
  }
  const std::uint64_t bytes = std::exchange(pass_bytes_, 0);
  const std::uint64_t earlier = std::exchange(earlier_pass_bytes_, bytes);
  stalled_passes_ += earlier != 0 && bytes > earlier / 4 * 3 ? 1 : 0;
  ++progress_.pass;
  const base::Instant now = parts_.executor.now();
  if (bytes > kSmallPassBytes && stalled_passes_ < kStalledPassesMax) {
    begin_pass();
  } else if (is_switching(phase_)) {
    after(switching_since_ + kGatewaysHold - now, [this] { close(); });
  } else if (is_anything_overdue_) {
    // If closed now, the database would be unavailable until that transaction's other shard
    // returns.
    after(kProgressEvery, [this] { write(Writing::progress, [this] { begin_pass(); }); });
  } else {
    check_target([this] {
      phase_ =
          targets_meta_shard(phase_) ? MigrationPhase::handing_back : MigrationPhase::taking_over;
      write(Writing::progress, [this] {
        switching_since_ = parts_.executor.now();
        begin_pass();
      });
    });
  }
}

// A shard that went through unsafe recovery may lack pieces that no mark would resend.
void MigrationRun::check_target(Then then) {
  set_fences(target(), FenceState::filling, 1,
             [this, next = std::move(then)](const MigrationFences& to) {
               to.is_any_invalidated ? restart_copy() : next();
             });
}

// Once all source shards are closed and drained, their data no longer changes.
void MigrationRun::close() {
  OSTRAKA_ASSERT(is_switching(phase_) && !progress_.is_rolled_back,
                 "the source closes only when the move can no longer be cancelled");
  set_fences(source(), FenceState::closed, progress_.pass, [this](const MigrationFences& from) {
    if (from.are_drained) {
      is_last_pass_ = true;
      begin_pass();
    } else {
      after(kDrainPollInterval, [this] { close(); });
    }
  });
}

void MigrationRun::open_target() {
  set_fences(target(), FenceState::open, 0, [this](const MigrationFences& /*to*/) {
    if (targets_meta_shard(phase_)) {
      log_progress("it is in the meta shard again");
      write(Writing::drop, [this] { has_ended_ = true; });
      return;
    }
    log_progress("it is served by its shards");
    phase_ = MigrationPhase::serving;
    write(Writing::progress, [this] { vacate_meta_shard(); });
  });
}

void MigrationRun::vacate_meta_shard() {
  OSTRAKA_ASSERT(
      phase_ == MigrationPhase::serving || (targets_meta_shard(phase_) && progress_.is_rolled_back),
      "the meta shard drops a database only when its own shards serve it");
  set_fences(meta_shard(), FenceState::vacated, 0, [this](const MigrationFences& /*home*/) {
    phase_ = MigrationPhase::serving;
    write(Writing::end, [this] { has_ended_ = true; });
  });
}

void MigrationRun::roll_back() {
  log_progress("the migration was cancelled");
  set_fences(source(), FenceState::open, 0, [this](const MigrationFences& /*from*/) {
    targets_meta_shard(phase_) ? vacate_meta_shard()
                               : write(Writing::drop, [this] { has_ended_ = true; });
  });
}

// The next run does the copying; its epoch identifies the new attempt.
void MigrationRun::restart_copy() {
  log_progress(
      targets_meta_shard(phase_)
          ? "it was emptied meanwhile, or a shard recovered: the copy begins again"
          : "it was emptied or swapped meanwhile, or a shard recovered: the copy begins again");
  has_copied_ = true;
  progress_ = {.epoch = progress_.epoch};
  write(Writing::progress, [this] { has_ended_ = true; });
}

}  // namespace ostraka::cluster
