#include "storage/kv/multi_leader/conflicts.h"

#include "codec/types/score.h"
#include "storage/kv/apply/limits.h"
#include "storage/kv/multi_leader/key_cells.h"
#include "storage/kv/multi_leader/visible_key.h"

#include <array>
#include <charconv>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::kv {
namespace {

using codec::DataType;

// Lists the live writes of cells as [type, member, site, milliseconds, action, value].
class ConflictList {
 public:
  void add(base::ByteView name, const crdt::Cell& cell) {
    for (const crdt::Write& write : cell.values) {
      if (write.is_live()) {
        begin(name, write.site, write.timestamp);
        out_.bytes(write.is_removal ? "remove" : "set");
        write.is_removal ? out_.bytes({}) : put_value(name, write.value);
      }
    }
    for (const crdt::Tally& tally : cell.tallies) {
      if (tally.is_live()) {
        begin(name, tally.site, tally.total.timestamp);
        out_.bytes("increment");
        put_value(name, crdt::value_of(tally, arithmetic_of(name)));
      }
    }
  }
  [[nodiscard]] bool is_too_large() const { return items_.size() > kResultBytesMax; }
  void write_to(codec::ResultWriter& out) const {
    if (is_too_large()) {
      out.failure(codec::Failure::too_many_elements);
      return;
    }
    out.array(count_);
    out.raw(items_);
  }

 private:
  void begin(base::ByteView name, base::ByteView site, codec::Timestamp timestamp) {
    constexpr std::array<base::ByteView, 4> kTypes{"string", "hash", "set", "zset"};
    constexpr std::uint32_t kFields = 6;
    ++count_;
    out_.array(kFields);
    out_.bytes(kTypes.at(std::to_underlying(type_of_cell(name).value_or(DataType::string))));
    name.empty() ? out_.nil() : out_.bytes(name.substr(1));
    out_.bytes(site);
    out_.integer(timestamp / codec::kTimestampsPerMs);
  }

  void put_value(base::ByteView name, base::ByteView value) {
    if (type_of_cell(name) != DataType::sorted_set) {
      out_.bytes(value);
      return;
    }
    std::array<char, 32> text{};
    const auto end = std::to_chars(text.begin(), text.end(), codec::decode_score(value));
    out_.bytes(base::ByteView(text.data(), end.ptr));
  }

  std::string items_;
  codec::ResultWriter out_{items_};
  std::uint32_t count_ = 0;
};

// Also true for a cell of a type that the key hides.
bool is_in_conflict(const KeyCells& cells, base::ByteView name, const crdt::Cell& cell) {
  return crdt::has_value(cell, cells.policy()) &&
         (type_of_cell(name) != cells.visible_type() ||
          crdt::has_conflict(cell, cells.policy(), arithmetic_of(name)));
}

crdt::Cell resolved(const KeyCells& cells, std::optional<DataType> visible, base::ByteView name,
                    crdt::Cell cell) {
  type_of_cell(name) == visible ? crdt::resolve(cell, cells.policy(), arithmetic_of(name))
                                : crdt::remove(cell, cells.author());
  return cell;
}

// Returns false if the key is absent or has no conflict.
base::Result<bool> load_conflicts(KeyCells& cells) {
  LiveRecord live;
  OSTRAKA_ASSIGN(const bool present, cells.keys().find(cells.keyspace(), cells.key(), live));
  OSTRAKA_TRY(cells.load());
  return present && cells.has_conflict();
}

}  // namespace

base::Status answer_conflicts(LiveKeys& keys, const codec::Operation& operation,
                              codec::ResultWriter& out) {
  KeyCells cells(keys, operation.key);
  ConflictList list;
  OSTRAKA_ASSIGN(const bool has_conflict, load_conflicts(cells));
  if (has_conflict) {
    if (is_in_conflict(cells, {}, cells.head())) {
      list.add({}, cells.head());
    }
    OSTRAKA_ASSIGN(const std::vector<KeyCells::Member> members, cells.members());
    for (const KeyCells::Member& member : members) {
      if (!list.is_too_large() && is_in_conflict(cells, member.name, member.cell)) {
        list.add(member.name, member.cell);
      }
    }
  }
  list.write_to(out);
  return {};
}

// The reply is constant, because a dry run does not see the cells of its own earlier writes.
base::Status resolve_conflicts(LiveKeys& keys, const codec::Operation& operation,
                               model::LogIndex index, codec::ResultWriter& out) {
  out.ok();
  KeyCells cells(keys, operation.key, index);
  OSTRAKA_ASSIGN(const bool has_conflict, load_conflicts(cells));
  if (!has_conflict || keys.state().is_dry_run()) {
    return {};
  }
  const std::optional<DataType> visible = cells.visible_type();
  OSTRAKA_ASSIGN(const std::vector<KeyCells::Member> members, cells.members());
  for (const KeyCells::Member& member : members) {
    cells.put_member(member, resolved(cells, visible, member.name, member.cell));
  }
  cells.put_head(resolved(cells, visible, {}, cells.head()));
  OSTRAKA_TRY(update_visible_key(cells, {}));
  return cells.commit();
}

}  // namespace ostraka::kv
