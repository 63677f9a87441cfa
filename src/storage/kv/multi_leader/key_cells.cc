#include "storage/kv/multi_leader/key_cells.h"

#include "base/assert.h"
#include "codec/multi_leader/steps.h"
#include "model/cluster_version.h"
#include "storage/kv/state/cursor.h"
#include "storage/kv/types/string/string_form.h"

#include <algorithm>
#include <utility>

namespace ostraka::kv {
namespace {

using codec::DataType;

crdt::Author author_in(const ShardState& state) {
  OSTRAKA_ASSERT(state.meta.extent.is_multi_leader(), "only a multi-leader keyspace has cells");
  const model::ShardBounds& bounds = *state.meta.extent.bounds();
  const ChangeStreamState* const stream = state.change_log.find(bounds.keyspace);
  // The shard's clock may have been closed ahead of real time, which would bias last-writer-wins.
  return {.site = bounds.site,
          .now = MvccState::timestamp_of(state.meta.applied.log_time),
          .intact_since = stream != nullptr ? stream->intact_since : 0};
}

base::Result<crdt::Cell> cell_in(const CellRecord& record) {
  std::optional<crdt::Cell> cell = crdt::decode_cell(record.state);
  if (!cell.has_value()) {
    return base::fail(base::ErrorCode::corruption, "cell of a multi-leader keyspace");
  }
  return *std::move(cell);
}

// Keeps the records of cells out of keyspace notifications.
class HiddenWrite {
 public:
  explicit HiddenWrite(KeyChanges& changes)
      : changes_(changes), was_on_(changes.exchange_on(false)) {}
  HiddenWrite(const HiddenWrite&) = delete;
  HiddenWrite& operator=(const HiddenWrite&) = delete;
  ~HiddenWrite() { changes_.exchange_on(was_on_); }

 private:
  KeyChanges& changes_;
  const bool was_on_;
};

}  // namespace

crdt::Arithmetic arithmetic_of(base::ByteView cell_name) {
  return type_of_cell(cell_name) == DataType::sorted_set ? crdt::Arithmetic::score
                                                         : crdt::Arithmetic::integer;
}

KeyCells::KeyCells(LiveKeys& keys, base::ByteView key, model::LogIndex index)
    : keys_(keys),
      state_(keys.state()),
      keyspace_(state_.meta.extent.bounds()->keyspace),
      key_(key),
      index_(index),
      author_(author_in(state_)) {}

base::Result<std::optional<CellRecord>> KeyCells::read(CellKind kind, base::ByteView name) {
  LiveRecord live;
  OSTRAKA_ASSIGN(const bool present,
                 keys_.find_at(keyspace_, position_of({kind, key_, name}), live));
  if (!present) {
    return std::nullopt;
  }
  return decode_cell_record(live.value);
}

void KeyCells::write(CellKind kind, base::ByteView name, const CellRecord& record) {
  const HiddenWrite hidden(state_.changes);
  Slot& slot = keys_.overwrite_at(keyspace_, position_of({kind, key_, name}));
  slot.type = kCellRecordType;
  encode_cell_record(record, slot.value);
  keys_.written(slot, index_, 0);
}

void KeyCells::erase(CellKind kind, base::ByteView name) {
  const HiddenWrite hidden(state_.changes);
  keys_.remove_recorded(keys_.overwrite_at(keyspace_, position_of({kind, key_, name})));
}

base::Status KeyCells::load() {
  OSTRAKA_ASSIGN(const std::optional<CellRecord> record, read(CellKind::head, {}));
  if (record.has_value()) {
    OSTRAKA_ASSIGN(head_, cell_in(*record));
    counts_ = record->counts;
    head_changed_at_ = record->changed_at;
    was_tombstone_ = is_tombstone();
    had_conflict_ = has_conflict();
    if (record->has_unlogged_cells) {
      note_unlogged_cells();
    }
  }
  return {};
}

bool KeyCells::tracks_lives() const {
  return state_.meta.applied.cluster_version >= model::kClusterVersionSiteExpiry;
}

void KeyCells::expire(crdt::Cell& cell, std::int64_t at_ms, crdt::Lapsed which) const {
  if (tracks_lives()) {
    crdt::lapse(cell, head_, at_ms, which);
  } else if (which == crdt::Lapsed::all_writes) {
    crdt::expire(cell, at_ms);
  } else {
    crdt::expire_earlier(cell, at_ms);
  }
}

crdt::Cell& KeyCells::edit_head() {
  is_head_changed_ = true;
  head_source_ = {};
  return head_;
}

void KeyCells::put_head(crdt::Cell head, base::ByteView source) {
  if (head != head_) {
    edit_head() = std::move(head);
    head_source_ = source;
  }
}

void KeyCells::forget_head() {
  OSTRAKA_ASSERT(!visible_type().has_value(), "only the head of an absent key is forgotten");
  edit_head() = {};
}

base::Result<KeyCells::Member> KeyCells::find_member(base::ByteView name) {
  Member member{.name = std::string(name)};
  for (const CellKind kind : {CellKind::member, CellKind::tombstone}) {
    OSTRAKA_ASSIGN(const std::optional<CellRecord> record, read(kind, name));
    if (record.has_value()) {
      OSTRAKA_ASSIGN(member.cell, cell_in(*record));
      member.changed_at = record->changed_at;
      break;
    }
  }
  return member;
}

void KeyCells::count(base::ByteView name, const crdt::Cell& cell, int step) {
  if (!crdt::has_value(cell, policy())) {
    return;
  }
  const auto amount = static_cast<std::uint64_t>(step);
  counts_.with_value.at(static_cast<std::size_t>(name.front()) - 1) += amount;
  counts_.conflicts += crdt::has_conflict(cell, policy(), arithmetic_of(name)) ? amount : 0;
}

void KeyCells::put_member(const Member& old, const crdt::Cell& cell, base::ByteView source) {
  if (cell == old.cell) {
    return;
  }
  const auto kind_of = [this](const crdt::Cell& each) {
    return crdt::has_value(each, policy()) ? CellKind::member : CellKind::tombstone;
  };
  if (!old.cell.empty() && kind_of(old.cell) != kind_of(cell)) {
    erase(kind_of(old.cell), old.name);
  }
  count(old.name, old.cell, -1);
  count(old.name, cell, 1);
  std::string state;
  crdt::encode(cell, state);
  write(kind_of(cell), old.name, {.changed_at = state_.change_log.timestamp(), .state = state});
  codec::append_cell(changed_members_.emplace_back(), {key_, old.name, state, source});
  are_members_changed_ = true;
}

void KeyCells::note_unlogged_cells() {
  if (!std::exchange(has_unlogged_cells_, true)) {
    unlogged_ttls_ = head_.expiries;
    unlogged_type_ = visible_type();
  }
}

void KeyCells::put_unlogged(base::ByteView name, const crdt::Cell& cell) {
  if (name.empty()) {
    head_ = cell;
  } else {
    std::string state;
    crdt::encode(cell, state);
    write(CellKind::member, name, {.changed_at = state_.change_log.timestamp(), .state = state});
  }
  note_unlogged_cells();
  are_members_changed_ = true;  // stores the head without logging it
}

base::Status KeyCells::log_revivals_if_due() {
  if (!has_unlogged_cells_ || state_.is_dry_run() ||
      (head_.expiries == unlogged_ttls_ && visible_type() == unlogged_type_)) {
    return {};
  }
  has_unlogged_cells_ = false;
  is_head_changed_ = true;
  OSTRAKA_ASSIGN(const std::vector<Member> all, members());
  for (const Member& member : all) {
    if (crdt::is_revived(member.cell)) {
      std::string state;
      crdt::encode(member.cell, state);
      codec::append_cell(changed_members_.emplace_back(), {key_, member.name, state});
    }
  }
  return {};
}

void KeyCells::forget_member(base::ByteView name) { erase(CellKind::tombstone, name); }

base::Result<std::vector<KeyCells::Member>> KeyCells::members() {
  std::vector<Member> found;
  if (counts_.with_value == MemberCounts().with_value) {
    return found;  // a scan would step over the engine's tombstones of all former members
  }
  const std::string lower = position_of({CellKind::member, key_});
  Cursor cursor(state_);
  for (cursor.seek_forward(keyspace_, lower, lower + '\xff'); cursor.valid(); cursor.advance()) {
    LiveRecord live;
    OSTRAKA_TRY(cursor.read(live));
    OSTRAKA_ASSIGN(const CellRecord record, decode_cell_record(live.value));
    OSTRAKA_ASSIGN(crdt::Cell cell, cell_in(record));
    const base::ByteView name = cursor.position().substr(lower.size());
    if (name.empty() || !type_of_cell(name).has_value()) {
      return base::fail(base::ErrorCode::corruption, "name of a cell");
    }
    found.push_back({.name = std::string(name), .cell = std::move(cell)});
  }
  OSTRAKA_TRY(cursor.status());
  return found;
}

std::optional<DataType> KeyCells::visible_type() const {
  for (const DataType type : {DataType::sorted_set, DataType::set, DataType::hash}) {
    if (counts_.with_value.at(static_cast<std::size_t>(type) - 1) > 0) {
      return type;
    }
  }
  return crdt::has_value(head_, policy()) ? std::optional(DataType::string) : std::nullopt;
}

// What is still live after its expiry was written later, and has no TTL.
std::int64_t KeyCells::visible_expiry_ms() const {
  const crdt::Write* const ttl = visible_type() == DataType::string
                                     ? crdt::string_expiry_of(head_, policy())
                                     : crdt::collection_expiry_of(head_, policy());
  return ttl == nullptr || state_.expired(ttl->expiry_ms) ? 0 : ttl->expiry_ms;
}

bool KeyCells::has_type_conflict() const {
  const auto collections =
      std::ranges::count_if(counts_.with_value, [](std::uint64_t members) { return members > 0; });
  return collections + (crdt::has_value(head_, policy()) ? 1 : 0) > 1;
}

bool KeyCells::has_conflict() const {
  return counts_.conflicts > 0 || has_type_conflict() ||
         (crdt::has_value(head_, policy()) &&
          crdt::has_conflict(head_, policy(), crdt::Arithmetic::integer));
}

base::Status KeyCells::commit() {
  if (!is_changed()) {
    return {};
  }
  OSTRAKA_TRY(log_revivals_if_due());
  std::string state;
  crdt::encode(head_, state);
  const CellRecord marker{.changed_at = state_.change_log.timestamp()};
  if (head_.empty() && counts_ == MemberCounts()) {
    erase(CellKind::head, {});
  } else {
    write(CellKind::head, {},
          {.changed_at = marker.changed_at,
           .counts = counts_,
           .state = state,
           .has_unlogged_cells = has_unlogged_cells_});
  }
  if (is_tombstone() || was_tombstone_) {
    is_tombstone() ? write(CellKind::tombstone, {}, marker) : erase(CellKind::tombstone, {});
  }
  if (has_conflict() != had_conflict_) {
    had_conflict_ ? erase(CellKind::conflict, {}) : write(CellKind::conflict, {}, marker);
  }
  if (state_.records_changes()) {
    if (is_head_changed_ && !head_.empty()) {
      std::string cell;
      codec::append_cell(cell, {.key = key_, .state = state, .source = head_source_});
      state_.change_log.append_cell(keyspace_, cell);
    }
    for (const std::string& cell : changed_members_) {
      state_.change_log.append_cell(keyspace_, cell);
    }
  }
  return {};
}

}  // namespace ostraka::kv
