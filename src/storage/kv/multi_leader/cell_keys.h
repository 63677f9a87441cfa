// Where a shard stores the cells of a multi-leader keyspace.
//
// They are records in the slot of their key, so splits, merges, snapshots and checksums treat them
// like any key. Their record type hides them from clients, who also cannot use their prefix.
// Format: docs/formats/multi_leader.md. Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "codec/types/collection.h"
#include "storage/crdt/cell.h"

#include <array>
#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::kv {

inline constexpr base::ByteView kCellPrefix =
    "\xff\xff"
    "crdt";

// The order lets one range per slot cover the records that garbage collection reads, and puts a
// key's head before its members.
enum class CellKind : char {
  head = '0',       // a key's string and TTL
  conflict = '1',   // marks a key that has a conflict
  tombstone = '2',  // a member without a value; without a name, it marks the head of an absent key
  member = '3',
  end = '4',
};

struct CellKey {
  CellKind kind = CellKind::head;
  base::ByteView key;
  base::ByteView name = {};  // as in codec::NamedCell
};

[[nodiscard]] std::string position_of(const CellKey& cell);
// Where the records of one kind start in a slot.
[[nodiscard]] std::string first_position_of(std::uint32_t slot, CellKind kind);
// nullopt for any other position.
[[nodiscard]] std::optional<CellKey> cell_key_at(base::ByteView position);

[[nodiscard]] std::string member_name(codec::DataType type, base::ByteView member);
// The type of a cell; that of the head is `string`. nullopt for an invalid name.
[[nodiscard]] std::optional<codec::DataType> type_of_cell(base::ByteView name);

// The part of a head that summarizes the key's members. Each site derives it for itself.
struct MemberCounts {
  std::array<std::uint64_t, 3> with_value{};  // of a hash, a set and a sorted set
  std::uint64_t conflicts = 0;
  friend bool operator==(const MemberCounts&, const MemberCounts&) = default;
};

// The value of a record. A marker has only `changed_at`.
struct CellRecord {
  codec::Timestamp changed_at = 0;  // in the shard's change log
  MemberCounts counts = {};
  base::ByteView state = {};        // an encoded crdt::Cell
  bool has_unlogged_cells = false;  // of a head; see KeyCells::put_unlogged()
};
void encode_cell_record(const CellRecord& record, std::string& out);
// Errors: corruption, format_unknown.
[[nodiscard]] base::Result<CellRecord> decode_cell_record(base::ByteView value);

}  // namespace ostraka::kv
