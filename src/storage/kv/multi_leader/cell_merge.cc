#include "storage/kv/multi_leader/cell_merge.h"

#include "codec/multi_leader/steps.h"
#include "codec/types/score.h"
#include "storage/kv/multi_leader/key_cells.h"
#include "storage/kv/multi_leader/local_writes.h"
#include "storage/kv/multi_leader/visible_key.h"
#include "storage/kv/types/collection/collection_operations.h"

#include <algorithm>
#include <cmath>
#include <span>
#include <utility>
#include <vector>

namespace ostraka::kv {
namespace {

bool is_cell_valid(const codec::NamedCell& named) {
  const std::optional<codec::DataType> type = type_of_cell(named.name);
  const std::optional<crdt::Cell> cell = crdt::decode_cell(named.state);
  if (!type.has_value() || !cell.has_value() || named.name.size() > kElementNameMax + 1) {
    return false;
  }
  const auto fits_type = [&type](const crdt::Write& write) {
    if (!crdt::has_kept_value(write) || write.is_removal) {
      return true;
    }
    return type == codec::DataType::sorted_set
               ? write.value.size() == codec::kScoreBytes &&
                     !std::isnan(codec::decode_score(write.value))
               : type != codec::DataType::set || write.value.empty();
  };
  return std::ranges::all_of(cell->values, fits_type) &&
         (type != codec::DataType::set || cell->tallies.empty());
}

// Merges the cells that one site has sent for one key.
class CellMerger {
 public:
  CellMerger(KeyCells& cells, base::ByteView source)
      : cells_(cells), state_(cells.keys().state()), source_(source) {}

  base::Status merge(std::span<const codec::NamedCell> all) {
    for (std::size_t i = 0; i < all.size(); ++i) {
      const codec::NamedCell& named = all[i];
      if (cells_.tracks_lives() && i + 1 < all.size() && all[i + 1].name == named.name) {
        earlier_.push_back(named.state);
        continue;
      }
      const crdt::Cell sent = crdt::decode_cell(named.state).value_or(crdt::Cell());
      OSTRAKA_TRY(named.name.empty() ? merge_head(sent) : merge_member(named.name, sent));
      earlier_.clear();
    }
    return {};
  }
  base::Status finish(bool had_type_conflict) {
    conflicts_ += !had_type_conflict && cells_.has_type_conflict() ? 1 : 0;
    if (state_.is_dry_run() || !cells_.is_changed()) {
      return {};
    }
    // A string may have outlived its TTL while a collection hid it.
    if (const std::int64_t at_ms =
            passed_ms(crdt::string_expiry_of(cells_.head(), cells_.policy()));
        at_ms != 0) {
      crdt::Cell head = cells_.head();
      cells_.expire(head, at_ms, crdt::Lapsed::earlier_writes);
      cells_.put_head(std::move(head));
    }
    OSTRAKA_TRY(update_visible_key(cells_, changed_));
    return cells_.commit();
  }
  [[nodiscard]] std::int64_t conflicts() const { return conflicts_; }

 private:
  // 0 if the TTL has not passed.
  [[nodiscard]] std::int64_t passed_ms(const crdt::Write* ttl) const {
    return ttl != nullptr && state_.expired(ttl->expiry_ms) ? ttl->expiry_ms : 0;
  }
  [[nodiscard]] const crdt::Write* collection_ttl() const {
    return crdt::collection_expiry_of(cells_.head(), cells_.policy());
  }
  [[nodiscard]] crdt::Evidence evidence_of(const crdt::Cell& before, const crdt::Cell& sent,
                                           const crdt::Cell& head) const {
    return {before, sent, head, now_ms_, cells_.policy(), cells_.author().intact_since};
  }

  void expire_earlier_writes(crdt::Cell& merged, const crdt::Cell& before, const crdt::Cell& sent,
                             std::int64_t at_ms) const {
    cells_.expire(merged, at_ms, crdt::Lapsed::earlier_writes);
    if (cells_.tracks_lives()) {
      crdt::lapse_increments(merged, before, at_ms);
      crdt::lapse_increments(merged, sent, at_ms);
    }
    for (const base::ByteView state : earlier_) {
      crdt::lapse_increments(merged, crdt::decode_cell(state).value_or(crdt::Cell()), at_ms);
    }
  }

  void apply_kept_expiry(crdt::Cell& merged, const crdt::Cell& before, const crdt::Cell& sent,
                         std::int64_t at_ms) const {
    if (cells_.tracks_lives() && state_.expired(at_ms)) {
      expire_earlier_writes(merged, before, sent, at_ms);
    }
  }

  // Expires or revives the merge of two cells. Returns true if all that has happened is that a site
  // whose clock is ahead has reached the end of the key's TTL.
  bool apply_ttl(crdt::Cell& merged, const crdt::Evidence& evidence, const crdt::Write* ttl) const {
    if (const std::int64_t at_ms = passed_ms(ttl); at_ms != 0) {
      expire_earlier_writes(merged, evidence.before, evidence.sent, at_ms);
    } else if (cells_.tracks_lives()) {
      const std::int64_t undone_ms = crdt::revive(merged, evidence);
      return undone_ms != 0 && undone_ms == cells_.visible_expiry_ms() &&
             crdt::has_same_content(merged, evidence.before);
    } else if (ttl != nullptr) {
      crdt::undo_expiry(merged, evidence.before, *ttl);
    }
    return false;
  }

  // The site that knows of a TTL may get these states only through this site.
  void relay_earlier_states(base::ByteView name) {
    if (!state_.records_changes()) {
      return;
    }
    for (const base::ByteView state : earlier_) {
      std::string cell;
      codec::append_cell(cell, {cells_.key(), name, state, source_});
      state_.change_log.append_cell(cells_.keyspace(), cell);
    }
  }

  void count_conflict(const crdt::Cell& before, const crdt::Cell& merged, base::ByteView name) {
    const auto has_conflict = [&](const crdt::Cell& cell) {
      return crdt::has_conflict(cell, cells_.policy(), arithmetic_of(name));
    };
    conflicts_ += has_conflict(merged) && !has_conflict(before) ? 1 : 0;
  }

  [[nodiscard]] base::ByteView source_of(const crdt::Cell& merged, const crdt::Cell& sent) const {
    return merged == sent ? source_ : base::ByteView();
  }

  base::Status merge_head(const crdt::Cell& sent) {
    const std::int64_t passed_before_ms = passed_ms(collection_ttl());
    const std::int64_t expiry_before_ms = cells_.visible_expiry_ms();
    put_merged_head(sent);
    // A site whose clock is only slightly ahead has expired the key and created it again.
    if (cells_.has_unlogged_cells() && expiry_before_ms != 0 &&
        expiry_before_ms <= now_ms_ + crdt::kClockToleranceMs &&
        !crdt::outlives(cells_.head(), expiry_before_ms, now_ms_)) {
      if (crdt::is_revived(cells_.head())) {
        cells_.expire(cells_.edit_head(), expiry_before_ms, crdt::Lapsed::earlier_writes);
      }
      OSTRAKA_TRY(expire_members(expiry_before_ms, crdt::is_revived));
    }
    const std::int64_t passed_now_ms = passed_ms(collection_ttl());
    if (passed_now_ms == 0 || passed_now_ms == passed_before_ms) {
      return {};
    }
    return expire_members(passed_now_ms, [](const crdt::Cell& /*cell*/) { return true; });
  }

  void put_merged_head(const crdt::Cell& sent) {
    const crdt::Cell& before = cells_.head();
    crdt::Cell merged = before;
    crdt::merge(merged, sent);
    if (cells_.tracks_lives()) {
      crdt::cancel_kept_expiries(merged, before, sent, now_ms_);
    }
    apply_kept_expiry(merged, before, sent, crdt::kept_expiry_ms(merged, crdt::KeptFor::string));
    if (cells_.tracks_lives() && cells_.policy() == model::ConflictPolicy::site_priority) {
      crdt::drop_outlived_ttls(merged, before, now_ms_);
    }
    const crdt::Write* const ttl = crdt::string_expiry_of(merged, cells_.policy());
    // A hidden string has no timer, so the clock of the first site that expires it has to decide.
    const bool is_hidden = cells_.visible_type() > codec::DataType::string;
    const bool may_skip = is_hidden && cells_.tracks_lives() && passed_ms(ttl) == 0;
    if (!may_skip && apply_ttl(merged, evidence_of(before, sent, merged), ttl)) {
      cells_.put_unlogged({}, merged);
    } else if (merged != before) {
      count_conflict(before, merged, {});
      relay_earlier_states({});
      const base::ByteView source = source_of(merged, sent);
      cells_.put_head(std::move(merged), source);
    }
  }

  base::Status expire_members(std::int64_t at_ms, bool (*is_affected)(const crdt::Cell&)) {
    OSTRAKA_ASSIGN(const std::vector<KeyCells::Member> members, cells_.members());
    for (const KeyCells::Member& member : members) {
      if (is_affected(member.cell)) {
        crdt::Cell cell = member.cell;
        cells_.expire(cell, at_ms, crdt::Lapsed::earlier_writes);
        put_member(member, std::move(cell), {});
      }
    }
    return {};
  }

  base::Status merge_member(base::ByteView name, const crdt::Cell& sent) {
    OSTRAKA_ASSIGN(const KeyCells::Member old, cells_.find_member(name));
    crdt::Cell merged = old.cell;
    crdt::merge(merged, sent);
    apply_kept_expiry(merged, old.cell, sent,
                      crdt::kept_expiry_ms(cells_.head(), crdt::KeptFor::members));
    if (apply_ttl(merged, evidence_of(old.cell, sent, cells_.head()), collection_ttl())) {
      cells_.put_unlogged(name, merged);
    } else if (merged != old.cell) {
      count_conflict(old.cell, merged, name);
      relay_earlier_states(name);
      const base::ByteView source = source_of(merged, sent);
      put_member(old, std::move(merged), source);
    }
    return {};
  }

  void put_member(const KeyCells::Member& old, crdt::Cell cell, base::ByteView source) {
    if (cell != old.cell) {
      cells_.put_member(old, cell, source);
      changed_.push_back({.name = old.name, .cell = std::move(cell)});
    }
  }

  KeyCells& cells_;
  ShardState& state_;
  const base::ByteView source_;
  const std::int64_t now_ms_ = cells_.author().now / codec::kTimestampsPerMs;
  std::vector<base::ByteView> earlier_;  // states of the cell that is merged next
  std::vector<KeyCells::Member> changed_;
  std::int64_t conflicts_ = 0;
};

// The cells must reflect an expiry before anything is merged into them.
base::Status remove_if_expired(LiveKeys& keys, const codec::Operation& operation,
                               model::LogIndex index) {
  ShardState& state = keys.state();
  OSTRAKA_ASSIGN(Slot* const slot, keys.edit(operation.keyspace, operation.key));
  if (!slot->present || keys.is_live(*slot)) {
    return {};
  }
  state.change_log.begin_capture();
  keys.remove(*slot);
  return record_local_write(keys, operation, state.change_log.end_capture(), index);
}

// Returns whether the site may now forget the cell. Otherwise the cell may have changed.
bool prepare_collection(crdt::Cell& cell, const KeyCells& cells) {
  if (crdt::has_live_writes(cell)) {
    crdt::overwrite_all(cell);
    return false;
  }
  return crdt::latest_of(cell, cells.author().site.name) < cells.author().now;
}

base::Status collect_cell(KeyCells& cells, base::ByteView name, codec::Timestamp horizon) {
  if (name.empty()) {
    crdt::Cell head = cells.head();
    if (!head.empty() && !cells.visible_type().has_value() && cells.head_changed_at() <= horizon) {
      prepare_collection(head, cells) ? cells.forget_head() : cells.put_head(std::move(head));
    }
    return {};
  }
  OSTRAKA_ASSIGN(const KeyCells::Member old, cells.find_member(name));
  crdt::Cell cell = old.cell;
  if (!cell.empty() && !crdt::has_value(cell, cells.policy()) && old.changed_at <= horizon) {
    prepare_collection(cell, cells) ? cells.forget_member(name) : cells.put_member(old, cell);
  }
  return {};
}

}  // namespace

bool are_cells_valid(const codec::Operation& merge) {
  const auto cells = codec::decode_cells(merge.value);
  return cells.has_value() && std::ranges::all_of(*cells, is_cell_valid);
}

base::Status merge_cells(LiveKeys& keys, const codec::Operation& operation, model::LogIndex index,
                         codec::ResultWriter& out) {
  ShardState& state = keys.state();
  OSTRAKA_TRY(remove_if_expired(keys, operation, index));
  KeyCells cells(keys, operation.key, index);
  OSTRAKA_TRY(cells.load());
  const bool had_type_conflict = cells.has_type_conflict();
  CellMerger merger(cells, operation.key2);
  OSTRAKA_TRY(
      merger.merge(codec::decode_cells(operation.value).value_or(std::vector<codec::NamedCell>())));
  OSTRAKA_TRY(merger.finish(had_type_conflict));
  out.array(2);
  out.integer(merger.conflicts());
  out.integer(state.mvcc.now());
  return {};
}

base::Status collect_cells(LiveKeys& keys, const codec::Operation& operation, model::LogIndex index,
                           codec::ResultWriter& out) {
  KeyCells cells(keys, operation.key, index);
  OSTRAKA_TRY(cells.load());
  codec::ListReader names(operation.value);
  for (base::ByteView name; names.next(name);) {
    if (type_of_cell(name).has_value()) {
      OSTRAKA_TRY(collect_cell(cells, name, operation.number));
    }
  }
  OSTRAKA_TRY(cells.commit());
  out.ok();
  return {};
}

}  // namespace ostraka::kv
