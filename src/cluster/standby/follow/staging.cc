#include "cluster/standby/follow/staging.h"

#include "cluster/standby/follow/change_batch.h"
#include "cluster/standby/parts.h"
#include "cluster/standby/versioned_key.h"
#include "codec/cluster/position.h"
#include "codec/command/operation.h"
#include "codec/standby/steps.h"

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

StagedApply::StagedApply(const FollowerDependencies& dependencies, std::int64_t retention_ms,
                         OnDone done)
    : FollowerTask(dependencies, std::move(done)),
      client_(dependencies.executor, dependencies.router),
      retention_ms_(retention_ms) {}

void StagedApply::start() {
  fence_changed_parts(/*drains=*/false, [this] { choose_keyspace(); });
}

void StagedApply::fence_changed_parts(bool drains, Then then) {
  std::set<model::KeyspaceId> parts;
  for (const StagedChanges& staged : progress().staged.keyspaces) {
    parts.insert(part_of(staged.keyspace));
  }
  fence({.parts = {parts.begin(), parts.end()},
         .mode = codec::StandbyMode::loading,
         .retention_ms = retention_ms_,
         .expects_copy = true,
         .drains = drains},
        [this, next = std::move(then)](const FenceOutcome& outcome) mutable {
          outcome.lost_writes.empty() ? next() : finish(std::unexpected(lost_writes_error()));
        });
}  // NOLINT(clang-analyzer-cplusplus.NewDeleteLeaks): the callback owns its closure

void StagedApply::choose_keyspace() {
  const std::vector<StagedChanges>& keyspaces = progress().staged.keyspaces;
  const auto next = std::ranges::find_if(keyspaces, [this](const StagedChanges& each) {
    return each.applied < each.pieces && !at_swap_.contains(each.keyspace);
  });
  if (next == keyspaces.end() && !at_swap_.empty()) {
    finish(base::fail(base::ErrorCode::history_diverged,
                      "only one of two swapped databases has the swap"));
  } else if (next == keyspaces.end()) {
    fence_changed_parts(/*drains=*/true, [this] {
      write([](Progress& record) { record.applied = std::exchange(record.staged, {}).timestamp; });
    });
  } else if (next->has_flush && flushes_.try_emplace(next->keyspace).second) {
    find_flushes(*next, next->applied);
  } else {
    read_piece(next->keyspace, next->applied, [this, staged = *next](base::ByteView piece) {
      if (const base::Status applied = apply_piece(staged, piece); !applied.has_value()) {
        finish(applied);
      }
    });
  }
}  // NOLINT(clang-analyzer-cplusplus.NewDeleteLeaks): the callback owns its closure

// The shards' flushes together cover the keyspace, and other changes may lie between them. The
// keyspace is therefore cleared first, and a change is skipped if a later flush deletes its key.
void StagedApply::find_flushes(const StagedChanges& staged, std::uint64_t piece) {
  if (piece < staged.pieces) {
    read_piece(staged.keyspace, piece, [this, staged, piece](base::ByteView changes) {
      codec::ChangeReader reader(changes);
      codec::Change change;
      for (std::size_t index = 0; reader.next(change).value_or(false); ++index) {
        if (change.kind == codec::ChangeKind::flush) {
          flushes_.at(staged.keyspace).add(change, {piece, index});
        }
      }
      find_flushes(staged, piece + 1);
    });
  } else if (staged.applied == 0 && !flushes_.at(staged.keyspace).covers_keyspace()) {
    // Clearing the keyspace would delete keys that the primary still has.
    finish(base::fail(base::ErrorCode::history_diverged,
                      "a flush covers only a part of its keyspace"));
  } else if (staged.applied == 0) {
    fence({.parts = {staged.keyspace},
           .mode = codec::StandbyMode::loading,
           .retention_ms = retention_ms_,
           .clears = true},
          [this](const FenceOutcome& /*outcome*/) { choose_keyspace(); });
  } else {
    choose_keyspace();
  }
}

void StagedApply::read_piece(model::KeyspaceId keyspace, std::uint64_t piece,
                             std::move_only_function<void(base::ByteView)> then) {
  client_.ask(versioned_read(piece_key(keyspace, piece)),
              dependencies().executor.now() + kPieceReadDeadline,
              while_running([this, next = std::move(then)](
                                const base::Result<std::string>& results) mutable {
                const base::Result<VersionedValue> stored = versioned_value_of(results);
                stored.has_value() ? next(stored->value) : finish(std::unexpected(stored.error()));
              }));
}

base::Status StagedApply::apply_piece(const StagedChanges& staged, base::ByteView piece) {
  OSTRAKA_ASSIGN(const std::vector<codec::Change> changes, changes_of_piece(piece));
  ChangeBatch batch(dependencies().router.map());
  std::vector<StagedChanges> advanced{staged};
  if (const model::KeyspaceId partner = swap_partner_of(staged.keyspace, changes.front());
      !partner.is_none()) {
    if (const auto other = at_swap_.find(partner);
        other == at_swap_.end() || other->second != staged.keyspace) {
      at_swap_[staged.keyspace] = partner;
      choose_keyspace();
      return {};
    }
    at_swap_.erase(partner);
    advanced.push_back(staged_changes_of(progress(), partner));
    OSTRAKA_TRY(
        batch.add(partner, {.kind = codec::ChangeKind::swap, .offset = staged.keyspace.value()}));
  }
  for (std::size_t index = 0; index < changes.size(); ++index) {
    const codec::Change& change = changes[index];
    if (!staged.has_flush ||
        (change.kind != codec::ChangeKind::flush &&
         !flushes_.at(staged.keyspace).deletes(change.key, {staged.applied, index}))) {
      OSTRAKA_TRY(batch.add(staged.keyspace, change));
    }
  }
  codec::CommandBuilder command;
  for (const StagedChanges& each : advanced) {
    add_piece_removal(each.keyspace, each.applied, command);
  }
  OSTRAKA_ASSIGN(const std::string applying, batch.take_command());
  if (!applying.empty()) {
    command.add_all(applying);
  }
  auto advance = [advanced](Progress& record) {
    for (StagedChanges& each : record.staged.keyspaces) {
      each.applied += static_cast<std::uint64_t>(
          std::ranges::count(advanced, each.keyspace, &StagedChanges::keyspace));
    }
  };
  write(std::move(advance), command.take(), [this] { choose_keyspace(); });
  return {};
}

}  // namespace ostraka::standby
