#include "kv/multi_leader/cell_merge.h"

#include "codec/multi_leader/steps.h"
#include "codec/types/score.h"
#include "kv/multi_leader/key_cells.h"
#include "kv/multi_leader/local_writes.h"
#include "kv/multi_leader/visible_key.h"
#include "kv/types/collection/collection_operations.h"

#include <algorithm>
#include <cmath>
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
    if (!write.is_live() || write.is_removal) {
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

  base::Status merge(const codec::NamedCell& named) {
    const crdt::Cell sent = crdt::decode_cell(named.state).value_or(crdt::Cell());
    return named.name.empty() ? merge_head(sent) : merge_member(named.name, sent);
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
      crdt::expire_earlier(head, at_ms);
      cells_.put_head(std::move(head));
    }
    OSTRAKA_TRY(update_visible_key(cells_, changed_));
    cells_.commit();
    return {};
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

  void apply_ttl(crdt::Cell& merged, const crdt::Cell& before, const crdt::Write* ttl) const {
    if (passed_ms(ttl) != 0) {
      crdt::expire_earlier(merged, ttl->expiry_ms);
    } else if (ttl != nullptr) {
      crdt::undo_expiry(merged, before, *ttl);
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
    crdt::Cell merged = cells_.head();
    crdt::merge(merged, sent);
    apply_ttl(merged, cells_.head(), crdt::string_expiry_of(merged, cells_.policy()));
    count_conflict(cells_.head(), merged, {});
    const base::ByteView source = source_of(merged, sent);
    cells_.put_head(std::move(merged), source);
    const std::int64_t passed_now_ms = passed_ms(collection_ttl());
    if (passed_now_ms == 0 || passed_now_ms == passed_before_ms) {
      return {};
    }
    OSTRAKA_ASSIGN(const std::vector<KeyCells::Member> members, cells_.members());
    for (const KeyCells::Member& member : members) {
      crdt::Cell cell = member.cell;
      crdt::expire_earlier(cell, passed_now_ms);
      put_member(member, std::move(cell), {});
    }
    return {};
  }

  base::Status merge_member(base::ByteView name, const crdt::Cell& sent) {
    OSTRAKA_ASSIGN(const KeyCells::Member old, cells_.find_member(name));
    crdt::Cell merged = old.cell;
    crdt::merge(merged, sent);
    apply_ttl(merged, old.cell, collection_ttl());
    count_conflict(old.cell, merged, name);
    const base::ByteView source = source_of(merged, sent);
    put_member(old, std::move(merged), source);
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
  for (const codec::NamedCell& cell :
       codec::decode_cells(operation.value).value_or(std::vector<codec::NamedCell>())) {
    OSTRAKA_TRY(merger.merge(cell));
  }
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
  cells.commit();
  out.ok();
  return {};
}

}  // namespace ostraka::kv
