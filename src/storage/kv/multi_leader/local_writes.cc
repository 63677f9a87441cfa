#include "storage/kv/multi_leader/local_writes.h"

#include "codec/changes/change.h"
#include "codec/types/score.h"
#include "storage/kv/multi_leader/key_cells.h"
#include "storage/kv/multi_leader/visible_key.h"
#include "storage/kv/types/string/stored_string.h"

#include <algorithm>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace ostraka::kv {
namespace {

using codec::Change;
using codec::ChangeKind;
using codec::DataType;
using codec::OpCode;

bool is_increment(const codec::Operation& operation) {
  return operation.code == OpCode::increment || operation.code == OpCode::hash_increment ||
         (operation.code == OpCode::sorted_put && (operation.flags & codec::kScoreIncrement) != 0);
}

// The cells of the members that SADD or an unconditional ZADD names.
std::vector<std::string> added_members_of(const codec::Operation& operation) {
  const bool is_sorted = operation.code == OpCode::sorted_put &&
                         (operation.flags & ~(codec::kScoreChanged | codec::kElementType)) == 0;
  const bool is_set =
      operation.code == OpCode::element_put && codec::type_in(operation.flags) == DataType::set;
  std::vector<std::string> names;
  codec::ListReader items(is_sorted || is_set ? operation.value : base::ByteView());
  base::ByteView item;
  for (std::size_t i = 0; items.next(item); ++i) {
    if (is_set || i % 2 == 1) {
      names.push_back(member_name(is_set ? DataType::set : DataType::sorted_set, item));
    }
  }
  return names;
}

// One operation's changes of one key.
class LocalWrite {
 public:
  LocalWrite(KeyCells& cells, const codec::Operation& operation)
      : cells_(cells),
        operation_(operation),
        is_counted_(is_increment(operation) && crdt::keeps_additions(cells.policy())),
        is_new_(!cells.visible_type().has_value()) {}

  base::Status record(std::span<const Change> changes) {
    for (const Change& change : changes) {
      OSTRAKA_TRY(record(change));
    }
    if (is_patched_) {
      OSTRAKA_TRY(record_patched_string());
    }
    // The sum of the tallies may round a score differently than the operation did.
    return rounded_.empty() ? base::Status() : update_visible_key(cells_, rounded_);
  }

  // Adding an existing member changes nothing here, but must survive a concurrent removal.
  base::Status add_again(std::span<const Change> changes, std::span<const std::string> names) {
    std::set<base::ByteView> changed;
    for (const Change& change : changes) {
      changed.insert(change.name);
    }
    for (const std::string& name : names) {
      if (type_of_cell(name) != cells_.visible_type() ||
          !changed.insert(base::ByteView(name).substr(1)).second) {
        continue;
      }
      OSTRAKA_ASSIGN(const KeyCells::Member old, cells_.find_member(name));
      if (const auto value = crdt::value_of(old.cell, cells_.policy(), arithmetic_of(name))) {
        crdt::Cell cell = old.cell;
        crdt::assign(cell, cells_.author(), *value);
        cells_.put_member(old, cell);
      }
    }
    return {};
  }

 private:
  void keep_passed_expiries() {
    const auto has_passed = [this](const crdt::Write& ttl) {
      return cells_.keys().state().expired(ttl.expiry_ms);
    };
    if (cells_.tracks_lives() && std::ranges::any_of(cells_.head().expiries, has_passed)) {
      crdt::Cell head = cells_.head();
      crdt::keep_passed_expiries(head, cells_.policy(),
                                 cells_.author().now / codec::kTimestampsPerMs);
      cells_.put_head(std::move(head));
    }
  }

  base::Status record(const Change& change) {
    if (!change.is_expired) {
      keep_passed_expiries();
    }
    if (change.kind == ChangeKind::remove) {
      return record_removal(change);
    }
    if (std::exchange(is_new_, false) && !cells_.head().expiries.empty()) {
      crdt::Cell head = cells_.head();
      cells_.tracks_lives() ? crdt::begin_life(head, cells_.author()) : crdt::clear_expiries(head);
      cells_.put_head(std::move(head));
    }
    if (change.kind == ChangeKind::element) {
      return record_member(change);
    }
    if (change.kind == ChangeKind::key_expiry && cells_.tracks_lives()) {
      crdt::extend_life(cells_.edit_head(), cells_.author(), change.expiry_ms);
    } else if (change.kind == ChangeKind::key_expiry) {
      crdt::set_expiry(cells_.edit_head(), cells_.author(), change.expiry_ms,
                       crdt::TtlKind::extension);
    } else if (change.kind == ChangeKind::patch) {
      is_patched_ = true;
    } else if (is_counted_) {
      crdt::add_integer(cells_.edit_head(), cells_.author(), operation_.number);
    } else {
      record_string(change.new_value.value_or(""), change.expiry_ms);
    }
    return {};
  }

  void record_string(base::ByteView value, std::int64_t expiry_ms) {
    crdt::assign(cells_.edit_head(), cells_.author(), value);
    crdt::set_expiry(cells_.edit_head(), cells_.author(), expiry_ms, crdt::TtlKind::with_value);
  }

  base::Status record_patched_string() {
    ShardState& state = cells_.keys().state();
    OSTRAKA_ASSIGN(const Slot* const slot, cells_.keys().edit(cells_.keyspace(), cells_.key()));
    OSTRAKA_ASSIGN(const StoredString string, StoredString::open(state, *slot));
    std::string storage;
    OSTRAKA_ASSIGN(const base::ByteView value, string.read_all(storage));
    record_string(value, slot->expiry_ms);
    return {};
  }

  base::Status record_member(const Change& change) {
    OSTRAKA_ASSIGN(const KeyCells::Member old,
                   cells_.find_member(member_name(change.type, change.name)));
    crdt::Cell cell = old.cell;
    if (!change.new_value.has_value()) {
      crdt::remove(cell, cells_.author());
    } else if (!is_counted_) {
      crdt::assign(cell, cells_.author(), *change.new_value);
    } else if (change.type == DataType::hash) {
      crdt::add_integer(cell, cells_.author(), operation_.number);
    } else {
      base::Reader scores(operation_.value);
      crdt::add_score(cell, cells_.author(), codec::decode_score(scores.bytes()));
      rounded_.push_back({.name = old.name, .cell = cell});
    }
    cells_.put_member(old, cell);
    return {};
  }

  // Also removes the values of other types that the key has hidden.
  base::Status record_removal(const Change& change) {
    const auto end = [&](crdt::Cell cell) {
      change.is_expired ? cells_.expire(cell, change.old_expiry_ms, crdt::Lapsed::all_writes)
                        : crdt::remove(cell, cells_.author());
      return cell;
    };
    OSTRAKA_ASSIGN(const std::vector<KeyCells::Member> members, cells_.members());
    for (const KeyCells::Member& member : members) {
      cells_.put_member(member, end(member.cell));
    }
    crdt::Cell head = end(cells_.head());
    // A passed TTL stays, and ends the earlier writes of other sites when they arrive.
    if (!change.is_expired) {
      crdt::clear_expiries(head);
    }
    cells_.put_head(std::move(head));
    is_new_ = true;
    is_patched_ = false;
    return {};
  }

  KeyCells& cells_;
  const codec::Operation& operation_;
  const bool is_counted_;  // the operation adds to this site's tally
  bool is_new_;            // the next write creates the key
  bool is_patched_ = false;
  std::vector<KeyCells::Member> rounded_;
};

base::Status record_key(KeyCells cells, const codec::Operation& operation,
                        std::span<const Change> changes, std::span<const std::string> added) {
  OSTRAKA_TRY(cells.load());
  LocalWrite write(cells, operation);
  OSTRAKA_TRY(write.record(changes));
  if (!added.empty()) {
    OSTRAKA_TRY(write.add_again(changes, added));
  }
  return cells.commit();
}

}  // namespace

base::Status record_local_write(LiveKeys& keys, const codec::Operation& operation,
                                base::ByteView changes, model::LogIndex index) {
  // An operation writes at most two keys.
  std::vector<Change> own;
  std::vector<Change> others;
  codec::ChangeReader reader(changes);
  for (Change change;; (change.key == operation.key ? own : others).push_back(change)) {
    OSTRAKA_ASSIGN(const bool more, reader.next(change));
    if (!more) {
      break;
    }
  }
  const std::vector<std::string> added = added_members_of(operation);
  if (!own.empty() || !added.empty()) {
    OSTRAKA_TRY(record_key({keys, operation.key, index}, operation, own, added));
  }
  if (operation.code == OpCode::set_move && !own.empty()) {
    const std::string moved = member_name(DataType::set, operation.value);
    return record_key({keys, operation.key2, index}, operation, others, {&moved, 1});
  }
  // ZMPOP may pop from any one of its keys.
  return others.empty() ? base::Status()
                        : record_key({keys, others.front().key, index}, operation, others, {});
}

}  // namespace ostraka::kv
