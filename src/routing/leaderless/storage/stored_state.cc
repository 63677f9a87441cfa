#include "routing/leaderless/storage/stored_state.h"

#include "codec/cluster/position.h"
#include "port/engine_cache.h"
#include "routing/leaderless/record.h"
#include "routing/leaderless/storage/rows.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace ostraka::leaderless {
namespace {

constexpr port::Family kData = port::Family::data;
constexpr std::size_t kBatchBytesUsual = 1U << 20;

struct RowChange {
  std::string row;
  std::optional<base::ByteView> value;  // unset: delete the row
};

std::string definition_row(model::KeyspaceId keyspace) {
  return numbered_row({}, RowKind::definition, keyspace.value());
}

base::Result<Ticket> read_ticket(port::Engine& engine, RowKind kind) {
  std::string value;
  OSTRAKA_ASSIGN(const bool is_there, engine.get(kData, row_prefix({}, kind), value));
  return is_there ? from_big_endian(value) : 0;
}

void put_ticket(port::WriteBatch& batch, RowKind kind, Ticket ticket) {
  batch.put(kData, row_prefix({}, kind), big_endian(ticket, sizeof ticket));
}

void add_rows_of_record(const Change& change, std::vector<RowChange>& rows) {
  const bool stays = !change.value.empty();
  rows.push_back({record_row(change.keyspace, change.key),
                  stays ? std::optional(change.value) : std::nullopt});
  const std::uint64_t due = due_of(change.value);
  if (due != change.due_before && change.due_before != 0) {
    rows.push_back({due_row(change.keyspace, change.due_before, change.key), std::nullopt});
  }
  if (due != change.due_before && due != 0) {
    rows.push_back({due_row(change.keyspace, due, change.key), base::ByteView()});
  }
}

// Sorted and deduplicated, which is cheapest for the engine.
void add_sorted(const std::vector<RowChange>& rows, port::WriteBatch& batch) {
  std::vector<std::pair<base::ByteView, std::size_t>> order;
  order.reserve(rows.size());
  for (const RowChange& change : rows) {
    order.emplace_back(change.row, order.size());
  }
  std::ranges::sort(order);
  for (std::size_t i = 0; i < order.size(); ++i) {
    const RowChange& change = rows[order[i].second];
    if (i + 1 < order.size() && order[i + 1].first == change.row) {
      continue;
    }
    if (change.value.has_value()) {
      batch.put(kData, change.row, *change.value);
    } else {
      batch.remove(kData, change.row);
    }
  }
}

}  // namespace

// If the engine is full, it accepts the rest after its next flush.
base::Result<bool> StoredState::load() {
  is_replayed_ = false;
  if (epoch_ != engine_.epoch()) {
    OSTRAKA_TRY(read_checkpoint());
  }
  OSTRAKA_TRY(write_out());
  is_replayed_ = true;
  return !std::exchange(has_lost_, false);
}

base::Status StoredState::read_checkpoint() {
  const port::EngineCache::Mode blocking(nullptr);  // many rows, and the step cannot be resumed
  const std::uint64_t epoch = engine_.epoch();
  OSTRAKA_ASSIGN(const Ticket checkpoint, read_ticket(engine_, RowKind::checkpoint));
  OSTRAKA_ASSIGN(const Ticket written, read_ticket(engine_, RowKind::written));
  OSTRAKA_TRY(read_rows());
  journal_.begin_after(written);
  const auto behind = std::ranges::count_if(journal_.entries(), [&](const Journal::Entry& entry) {
    return entry.ticket > checkpoint && entry.ticket <= journal_.durable();
  });
  const bool joins_up = checkpoint + static_cast<Ticket>(behind) == journal_.durable();
  rebuild_at_ = joins_up ? std::nullopt : std::optional(journal_.last());
  written_ = checkpoint;
  epoch_ = epoch;
  has_lost_ = has_lost_ || !joins_up;
  return {};
}

base::Status StoredState::read_rows() {
  trees_.clear();
  definitions_.clear();
  OSTRAKA_TRY(RowIterator(engine_, {}, RowKind::definition)
                  .visit_all([this](base::ByteView name, base::ByteView value) {
                    const auto id = static_cast<std::uint32_t>(from_big_endian(name));
                    definitions_[model::KeyspaceId(id)] = value;
                    return true;
                  }));
  bool is_whole = true;
  for (const auto& [keyspace, definition] : definitions_) {
    MerkleTree& tree = trees_[keyspace];
    OSTRAKA_TRY(RowIterator(engine_, keyspace, RowKind::tree)
                    .visit_all([&](base::ByteView name, base::ByteView value) {
                      const auto partition = static_cast<std::uint32_t>(from_big_endian(name));
                      is_whole = tree.restore_partition(partition, value) && is_whole;
                      return true;
                    }));
  }
  return is_whole ? base::Status()
                  : base::fail(base::ErrorCode::corruption, "tree of a leaderless keyspace");
}

base::Status StoredState::write_out() {
  const std::deque<Journal::Entry>& entries = journal_.entries();
  auto next = std::ranges::upper_bound(entries, written_, {}, &Journal::Entry::ticket);
  const auto end =
      std::ranges::upper_bound(entries, journal_.durable(), {}, &Journal::Entry::ticket);
  std::vector<Change> changes;
  while (next < end) {
    changes.clear();
    for (std::size_t bytes = 0; next < end && bytes < kBatchBytesUsual; ++next) {
      OSTRAKA_TRY(read_changes(next->bytes.view(), changes));
      bytes += next->bytes.size();
    }
    OSTRAKA_TRY(write(changes, std::prev(next)->ticket));
  }
  written_ = journal_.durable();
  if (rebuild_at_.has_value() && written_ >= *rebuild_at_) {
    for (const auto& [keyspace, tree] : trees_) {
      OSTRAKA_TRY(rebuild(keyspace));
    }
    rebuild_at_.reset();
  }
  return {};
}

base::Status StoredState::write(std::span<const Change> changes, Ticket up_to) {
  const std::unique_ptr<port::WriteBatch> batch = engine_.new_batch();
  std::vector<RowChange> rows;
  rows.reserve(changes.size() + 1);
  for (const Change& change : changes) {
    if (change.kind == Change::Kind::record) {
      add_rows_of_record(change, rows);
    } else if (change.kind == Change::Kind::definition) {
      rows.push_back({definition_row(change.keyspace), change.value});
    } else {
      const port::FamilyRange all = rows_of(change.keyspace);
      std::erase_if(rows,
                    [&all](const RowChange& each) { return each.row.starts_with(all.lower); });
      batch->remove_range(kData, all.lower, all.upper);
      rows.push_back({definition_row(change.keyspace), std::nullopt});
    }
  }
  const std::string ticket = big_endian(up_to, sizeof up_to);
  rows.push_back({row_prefix({}, RowKind::written), ticket});
  add_sorted(rows, *batch);
  OSTRAKA_TRY(engine_.write(*batch));
  for (const Change& change : changes) {
    note(change);
  }
  written_ = up_to;
  return {};
}

void StoredState::note(const Change& change) {
  if (change.kind == Change::Kind::record) {
    trees_[change.keyspace].flip(leaf_of(change.key), change.flips);
  } else if (change.kind == Change::Kind::definition) {
    definitions_[change.keyspace] = change.value;
  } else {
    trees_.erase(change.keyspace);
    definitions_.erase(change.keyspace);
  }
}

base::Status StoredState::rebuild(model::KeyspaceId keyspace) {
  const port::EngineCache::Mode blocking(nullptr);  // many rows, and the step cannot be resumed
  const std::unique_ptr<port::WriteBatch> batch = engine_.new_batch();
  for (const RowKind kind : {RowKind::due, RowKind::tree}) {
    const port::FamilyRange rows = rows_of(keyspace, kind);
    batch->remove_range(kData, rows.lower, rows.upper);
  }
  MerkleTree& tree = trees_[keyspace];
  tree = MerkleTree();
  OSTRAKA_TRY(RowIterator(engine_, keyspace, RowKind::record)
                  .visit_all([&](base::ByteView position, base::ByteView record) {
                    const base::ByteView key = codec::key_at(model::Partition::ring, position);
                    tree.flip(leaf_at(position), hash_of(key, record));
                    if (const std::uint64_t due = due_of(record); due != 0) {
                      batch->put(kData, due_row(keyspace, due, key), {});
                    }
                    return true;
                  }));
  return engine_.write(*batch);
}

base::Result<Ticket> StoredState::write_checkpoint() {
  OSTRAKA_TRY(write_out());
  if (rebuild_at_.has_value()) {
    return base::fail(base::ErrorCode::busy, "the trees are to be made anew");
  }
  const std::unique_ptr<port::WriteBatch> batch = engine_.new_batch();
  put_ticket(*batch, RowKind::checkpoint, written_);
  put_ticket(*batch, RowKind::written, written_);
  for (const auto& [keyspace, tree] : trees_) {
    for (const std::uint32_t partition : tree.changed()) {
      batch->put(kData, numbered_row(keyspace, RowKind::tree, partition),
                 tree.encode_partition(partition));
    }
  }
  OSTRAKA_TRY(engine_.write(*batch));
  for (auto& [keyspace, tree] : trees_) {
    tree.forget_changes();
  }
  return written_;
}

const MerkleTree& StoredState::tree(model::KeyspaceId keyspace) const {
  static const MerkleTree kEmpty;
  const auto found = trees_.find(keyspace);
  return found == trees_.end() ? kEmpty : found->second;
}

}  // namespace ostraka::leaderless
