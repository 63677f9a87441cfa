#include "cluster/standby/follow/staging.h"

#include "base/assert.h"
#include "cluster/link/versioned_key.h"
#include "cluster/standby/follow/change_batch.h"
#include "cluster/standby/parts.h"
#include "cluster/standby/shards/fence_round.h"
#include "codec/cluster/position.h"
#include "codec/command/operation.h"
#include "codec/standby/steps.h"
#include "routing/router/shard_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <set>
#include <vector>

namespace ostraka::standby {
namespace {

constexpr std::size_t kPieceBytes = std::size_t{1} << 20;
constexpr std::size_t kPieceChanges = 4'096;
constexpr base::Duration kPieceReadDeadline = base::Duration::seconds(5);

std::string piece_key(model::KeyspaceId keyspace, std::uint64_t piece) {
  return fmt::format("piece:{}:{}", keyspace.value(), piece);
}

void add_piece_removal(model::KeyspaceId keyspace, std::uint64_t piece,
                       codec::CommandBuilder& command) {
  command.add({.code = codec::OpCode::remove,
               .keyspace = model::kStandbyKeyspace,
               .key = piece_key(keyspace, piece)});
}

const StagedChanges& staged_changes_of(const Progress& progress, model::KeyspaceId keyspace) {
  return *std::ranges::find(progress.staged.keyspaces, keyspace, &StagedChanges::keyspace);
}

base::Result<std::vector<codec::Change>> changes_of_piece(base::ByteView piece) {
  std::vector<codec::Change> changes;
  codec::ChangeReader reader(piece);
  for (;;) {
    codec::Change change;
    const base::Result<bool> has_change = reader.next(change);
    if (!has_change.has_value() || (!*has_change && changes.empty())) {
      return base::fail(base::ErrorCode::history_diverged, "staged changes are missing");
    }
    if (!*has_change) {
      return changes;
    }
    changes.push_back(change);
  }
}

}  // namespace

base::Status Stager::add(const Progress& progress, const Segment& segment) {
  OSTRAKA_ASSIGN(const model::KeyspaceId keyspace, local_keyspace_of(progress, segment.keyspace));
  std::vector<StagedChanges>& keyspaces = staged_.keyspaces;
  if (keyspaces.empty() || keyspaces.back().keyspace != keyspace) {
    if (std::ranges::find(keyspaces, keyspace, &StagedChanges::keyspace) != keyspaces.end()) {
      return base::fail(base::ErrorCode::malformed, "the primary sent changes out of order");
    }
    end_piece();
    keyspaces.push_back({.keyspace = keyspace});
  }
  keyspaces.back().has_flush =
      keyspaces.back().has_flush || (segment.has_flush && model::is_partitioned(keyspace));
  codec::ChangeReader reader(segment.changes);
  for (codec::Change change; reader.next(change).value_or(false);) {
    add(change);
  }
  return {};
}

// A swap is alone in its piece, because it waits for the other database. A collection must not be
// empty between two pieces, or it would lose its expiry.
void Stager::add(const codec::Change& change) {
  const bool is_swap = change.kind == codec::ChangeKind::swap;
  const bool is_element = change.kind == codec::ChangeKind::element;
  const std::size_t bytes = change.new_value.value_or(base::ByteView()).size();
  const bool is_full = piece_.size() + bytes >= kPieceBytes || piece_changes_ >= kPieceChanges;
  if (is_swap || (is_full && !(ends_with_removal_ && is_element && change.new_value.has_value()))) {
    end_piece();
  }
  codec::append_change(piece_, change);
  ++piece_changes_;
  ends_with_removal_ = is_element && !change.new_value.has_value();
  if (is_swap) {
    end_piece();
  }
}

void Stager::end_piece() {
  if (!piece_.empty()) {
    StagedChanges& staged = staged_.keyspaces.back();
    pieces_.emplace_back(piece_key(staged.keyspace, staged.pieces++), std::exchange(piece_, {}));
    piece_changes_ = 0;
  }
}

void Stager::end() {
  end_piece();
  has_ended_ = true;
}

// A piece with a very large change fits into a log entry only if it is alone.
std::string Stager::take_command() {
  codec::CommandBuilder command;
  for (; !pieces_.empty(); pieces_.pop_front()) {
    const auto& [key, piece] = pieces_.front();
    if (command.operation_count() > 0 &&
        command.bytes() + piece.size() > codec::kApplyChangesBytesMax) {
      break;
    }
    command.add({.code = codec::OpCode::set,
                 .keyspace = model::kStandbyKeyspace,
                 .key = key,
                 .value = piece});
  }
  staged_.is_complete = has_ended_ && pieces_.empty();
  return command.operation_count() == 0 ? std::string() : command.take();
}

std::string discard_staged_command(const StagedTimestamp& staged) {
  codec::CommandBuilder command;
  for (const StagedChanges& each : staged.keyspaces) {
    for (std::uint64_t piece = each.applied; piece < each.pieces; ++piece) {
      add_piece_removal(each.keyspace, piece, command);
    }
  }
  return command.operation_count() == 0 ? std::string() : command.take();
}

void LastFlushes::add(const codec::Change& flush, Ordinal ordinal) {
  partition_ = static_cast<model::Partition>(flush.offset);
  const std::string lower(flush.key);
  const std::string upper(flush.name);
  if (!upper.empty() && upper <= lower) {
    return;
  }
  auto end = from_.end();
  if (!upper.empty()) {
    end = from_.try_emplace(upper, std::prev(from_.upper_bound(upper))->second).first;
  }
  from_.erase(from_.lower_bound(lower), end);
  from_[lower] = ordinal;
}

bool LastFlushes::deletes(base::ByteView key, Ordinal ordinal) const {
  std::string position;
  codec::append_position(position, partition_, key);
  return ordinal < std::prev(from_.upper_bound(position))->second;
}

bool LastFlushes::covers_keyspace() const {
  return std::ranges::all_of(from_, [](const auto& each) { return each.second.has_value(); });
}

namespace {

class StagedApply {
 public:
  StagedApply(const FollowerDependencies& dependencies, std::int64_t retention_ms,
              std::string* blocker)
      : dependencies_(dependencies), retention_ms_(retention_ms), blocker_(blocker) {}

  port::Task<base::Status> run() {
    OSTRAKA_CO_TRY(co_await hide_changed_parts(/*drains=*/false));
    while (const std::optional<StagedChanges> staged = next_keyspace()) {
      if (staged->has_flush && !flushes_.contains(staged->keyspace)) {
        OSTRAKA_CO_TRY(co_await apply_flushes(*staged));
      }
      OSTRAKA_CO_TRY(co_await apply_next_piece(*staged));
    }
    if (!at_swap_.empty()) {
      co_return base::fail(base::ErrorCode::history_diverged,
                           "only one of two swapped databases has the swap");
    }
    OSTRAKA_CO_TRY(co_await hide_changed_parts(/*drains=*/true));
    co_return co_await dependencies_.store.write(
        [](Progress& record) { record.applied = std::exchange(record.staged, {}).timestamp; });
  }

 private:
  [[nodiscard]] const Progress& progress() const { return dependencies_.store.progress(); }

  port::Task<base::Result<FenceOutcome>> hide(FenceOrder order) {
    order.mode = codec::StandbyMode::loading;
    order.retention_ms = retention_ms_;
    return run_fence_round(&dependencies_.router, &dependencies_.store, std::move(order), blocker_);
  }

  port::Task<base::Status> hide_changed_parts(bool drains) {
    std::set<model::KeyspaceId> parts;
    for (const StagedChanges& staged : progress().staged.keyspaces) {
      parts.insert(part_of(staged.keyspace));
    }
    const FenceOrder order{
        .parts = {parts.begin(), parts.end()}, .expects_copy = true, .drains = drains};
    OSTRAKA_CO_ASSIGN(const FenceOutcome outcome, co_await hide(order));
    co_return outcome.check_no_lost_writes();
  }

  [[nodiscard]] std::optional<StagedChanges> next_keyspace() const {
    for (const StagedChanges& each : progress().staged.keyspaces) {
      if (each.applied < each.pieces && !at_swap_.contains(each.keyspace)) {
        return each;
      }
    }
    return std::nullopt;
  }

  // The shards' flushes together cover the keyspace, and other changes may lie between them. The
  // keyspace is therefore cleared first, and a change is skipped if a later flush deletes its key.
  port::Task<base::Status> apply_flushes(StagedChanges staged) {
    LastFlushes flushes;
    for (std::uint64_t piece = staged.applied; piece < staged.pieces; ++piece) {
      OSTRAKA_CO_ASSIGN(const link::VersionedValue stored,
                        co_await read_piece(staged.keyspace, piece));
      codec::ChangeReader reader(stored.value);
      codec::Change change;
      for (std::size_t index = 0; reader.next(change).value_or(false); ++index) {
        if (change.kind == codec::ChangeKind::flush) {
          flushes.add(change, {piece, index});
        }
      }
    }
    if (staged.applied == 0) {
      if (!flushes.covers_keyspace()) {
        // Clearing the keyspace would delete keys that the primary still has.
        co_return base::fail(base::ErrorCode::history_diverged,
                             "a flush covers only a part of its keyspace");
      }
      const FenceOrder clear{.parts = {staged.keyspace}, .clears = true};
      OSTRAKA_CO_TRY(co_await hide(clear));
    }
    flushes_[staged.keyspace] = std::move(flushes);
    co_return {};
  }

  port::Task<base::Result<link::VersionedValue>> read_piece(model::KeyspaceId keyspace,
                                                            std::uint64_t piece) const {
    const router::ShardClient client(dependencies_.router);
    const base::Instant deadline = dependencies_.executor.now() + kPieceReadDeadline;
    co_return link::versioned_value_of(
        co_await client.call(link::versioned_read(piece_key(keyspace, piece)), deadline));
  }

  // A swap waits until the other database has reached it, and then advances both databases.
  port::Task<base::Status> apply_next_piece(StagedChanges staged) {
    OSTRAKA_CO_ASSIGN(const link::VersionedValue piece,
                      co_await read_piece(staged.keyspace, staged.applied));
    OSTRAKA_CO_ASSIGN(const std::vector<codec::Change> changes, changes_of_piece(piece.value));
    std::vector<StagedChanges> advanced{staged};
    const model::KeyspaceId partner = swap_partner_of(staged.keyspace, changes.front());
    if (!partner.is_none()) {
      if (const auto other = at_swap_.find(partner);
          other == at_swap_.end() || other->second != staged.keyspace) {
        at_swap_[staged.keyspace] = partner;
        co_return {};
      }
      at_swap_.erase(partner);
      advanced.push_back(staged_changes_of(progress(), partner));
    }
    codec::CommandBuilder command;
    for (const StagedChanges& each : advanced) {
      add_piece_removal(each.keyspace, each.applied, command);
    }
    OSTRAKA_CO_ASSIGN(const std::string applying, command_of(staged, changes, partner));
    if (!applying.empty()) {
      command.add_all(applying);
    }
    auto advance = [advanced](Progress& record) {
      for (StagedChanges& each : record.staged.keyspaces) {
        each.applied += static_cast<std::uint64_t>(
            std::ranges::count(advanced, each.keyspace, &StagedChanges::keyspace));
      }
    };
    co_return co_await dependencies_.store.write(std::move(advance), command.take());
  }

  [[nodiscard]] base::Result<std::string> command_of(const StagedChanges& staged,
                                                     const std::vector<codec::Change>& changes,
                                                     model::KeyspaceId swap_partner) const {
    ChangeBatch batch(dependencies_.router.map());
    if (!swap_partner.is_none()) {
      OSTRAKA_TRY(batch.add(swap_partner,
                            {.kind = codec::ChangeKind::swap, .offset = staged.keyspace.value()}));
    }
    for (std::size_t index = 0; index < changes.size(); ++index) {
      const codec::Change& change = changes[index];
      if (!staged.has_flush ||
          (change.kind != codec::ChangeKind::flush &&
           !flushes_.at(staged.keyspace).deletes(change.key, {staged.applied, index}))) {
        OSTRAKA_TRY(batch.add(staged.keyspace, change));
      }
    }
    return batch.take_command();
  }

  const FollowerDependencies& dependencies_;
  const std::int64_t retention_ms_;
  std::string* const blocker_;
  std::map<model::KeyspaceId, LastFlushes> flushes_;
  // The databases whose next piece is a swap, with the other database.
  std::map<model::KeyspaceId, model::KeyspaceId> at_swap_;
};

}  // namespace

port::Task<base::Status> apply_staged(const FollowerDependencies* dependencies,
                                      std::int64_t retention_ms, std::string* blocker) {
  OSTRAKA_ASSERT(dependencies->store.progress().staged.is_complete,
                 "a timestamp is stored completely before its first piece is applied");
  StagedApply apply(*dependencies, retention_ms, blocker);
  co_return co_await apply.run();
}

}  // namespace ostraka::standby
