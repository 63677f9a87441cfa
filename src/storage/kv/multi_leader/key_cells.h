// Reads and writes the cells of one key, and adds each changed cell to the change log.
//
// Invariants after commit(): the head's counts match the members; the key has a conflict marker iff
// has_conflict(); the head of an absent key has a tombstone marker. Errors: io_error, corruption,
// format_unknown. Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "storage/crdt/cell.h"
#include "storage/crdt/edit.h"
#include "storage/crdt/expiry.h"
#include "storage/kv/multi_leader/cell_keys.h"
#include "storage/kv/state/live_keys.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::kv {

[[nodiscard]] crdt::Arithmetic arithmetic_of(base::ByteView cell_name);

class KeyCells {
 public:
  struct Member {
    std::string name;  // as in codec::NamedCell
    crdt::Cell cell = {};
    codec::Timestamp changed_at = 0;
  };

  // Requires a shard of a multi-leader keyspace. `key` outlives this object. Reads need no `index`.
  KeyCells(LiveKeys& keys, base::ByteView key, model::LogIndex index = {});

  [[nodiscard]] base::Status load();
  // Stores the head if it or any member has changed.
  [[nodiscard]] base::Status commit();

  [[nodiscard]] LiveKeys& keys() const { return keys_; }
  [[nodiscard]] model::KeyspaceId keyspace() const { return keyspace_; }
  [[nodiscard]] base::ByteView key() const { return key_; }
  [[nodiscard]] model::LogIndex index() const { return index_; }
  [[nodiscard]] const crdt::Author& author() const { return author_; }
  [[nodiscard]] model::ConflictPolicy policy() const { return author_.site.policy; }
  // Whether the shard's cluster version has the rules of storage/crdt/expiry.h.
  [[nodiscard]] bool tracks_lives() const;
  // Expires a cell of this key by the rules of that version.
  void expire(crdt::Cell& cell, std::int64_t at_ms, crdt::Lapsed which) const;

  [[nodiscard]] const crdt::Cell& head() const { return head_; }
  [[nodiscard]] codec::Timestamp head_changed_at() const { return head_changed_at_; }
  // The caller changes the head through this reference.
  [[nodiscard]] crdt::Cell& edit_head();
  // Replaces the head. `source` is as in codec::NamedCell.
  void put_head(crdt::Cell head, base::ByteView source = {});
  // Removes the head without telling other sites. Requires that the key is absent.
  void forget_head();

  // The cell is empty if the member has none.
  [[nodiscard]] base::Result<Member> find_member(base::ByteView name);
  // `old` is the result of find_member(). Does nothing if the cell is unchanged.
  void put_member(const Member& old, const crdt::Cell& cell, base::ByteView source = {});
  // Stores a revival of the head or a member that changes no content. The site that expired the
  // cell would only expire it again, so commit() logs it once the key's TTL or type has changed.
  void put_unlogged(base::ByteView name, const crdt::Cell& cell);
  [[nodiscard]] bool has_unlogged_cells() const { return has_unlogged_cells_; }
  // Removes a tombstone without telling other sites.
  void forget_member(base::ByteView name);
  // The members of all types that have a value.
  [[nodiscard]] base::Result<std::vector<Member>> members();

  // The type that clients see; nullopt if the key is absent. If sites have concurrently created the
  // key with different types, the highest DataType hides the others.
  [[nodiscard]] std::optional<codec::DataType> visible_type() const;
  // The expiry that clients see; 0: none.
  [[nodiscard]] std::int64_t visible_expiry_ms() const;
  [[nodiscard]] bool has_type_conflict() const;
  [[nodiscard]] bool has_conflict() const;
  [[nodiscard]] bool is_changed() const { return is_head_changed_ || are_members_changed_; }

 private:
  // The record is valid until the next access to a key.
  [[nodiscard]] base::Result<std::optional<CellRecord>> read(CellKind kind, base::ByteView name);
  void write(CellKind kind, base::ByteView name, const CellRecord& record);
  void erase(CellKind kind, base::ByteView name);
  [[nodiscard]] base::Status log_revivals_if_due();
  void note_unlogged_cells();
  void count(base::ByteView name, const crdt::Cell& cell, int step);
  [[nodiscard]] bool is_tombstone() const { return !head_.empty() && !visible_type(); }

  LiveKeys& keys_;
  ShardState& state_;
  const model::KeyspaceId keyspace_;
  const base::ByteView key_;
  const model::LogIndex index_;
  const crdt::Author author_;

  crdt::Cell head_;
  MemberCounts counts_;
  codec::Timestamp head_changed_at_ = 0;
  base::ByteView head_source_;
  bool was_tombstone_ = false;
  bool had_conflict_ = false;
  bool has_unlogged_cells_ = false;
  // The TTLs and the type under which those cells were stored.
  std::vector<crdt::Write> unlogged_ttls_;
  std::optional<codec::DataType> unlogged_type_;
  bool is_head_changed_ = false;
  bool are_members_changed_ = false;
  // Logged after the head: a site must know an extended TTL before it merges the members.
  std::vector<std::string> changed_members_;
};

}  // namespace ostraka::kv
