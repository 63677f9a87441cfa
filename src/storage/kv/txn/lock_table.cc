#include "storage/kv/txn/lock_table.h"

#include "base/assert.h"
#include "base/hash.h"
#include "codec/txn/transaction.h"
#include "storage/kv/state/meta_record.h"
#include "storage/kv/state/stored_keys.h"

#include <algorithm>
#include <type_traits>

namespace ostraka::kv {
namespace {

// The accounted size of a lock or transaction record, excluding its strings.
constexpr std::size_t kLockBytes = 160;

std::size_t lock_bytes(const LockQueue& queue) {
  std::size_t bytes = 0;
  for (const KeyLock& lock : queue) {
    bytes += kLockBytes + lock.name.size() + lock.keys.size() +
             std::max<std::size_t>(lock.writes.size(), lock.result_value_bytes);
  }
  return bytes;
}

std::size_t lock_bytes(const TxnRecord& decision) {
  return kLockBytes + decision.name.size() + decision.keys.size();
}

template <typename Value>
std::string lock_row(model::ShardId shard, base::ByteView key) {
  return meta_key(shard, std::is_same_v<Value, TxnRecord> ? MetaKind::decision : MetaKind::locks)
      .append(key);
}

std::string encode_lock_queue(const LockQueue& queue) {
  std::string out;
  base::Writer writer(out);
  writer.u8(kMetaFormatVersion);
  for (const KeyLock& lock : queue) {
    writer.raw(lock.id.view());
    writer.u8(lock.is_non_blocking ? 1 : 0);
    writer.i64(lock.since);
    writer.i64(lock.heartbeat_ms);
    writer.bytes(lock.name.view());
    writer.varint(lock.version);
    writer.bytes(lock.writes);
    writer.varint(lock.result_value_bytes);
    writer.i64(lock.timestamp);
    writer.bytes(lock.keys);
  }
  return out;
}

std::string encode_lock_queue(const TxnRecord& decision) {
  std::string out;
  base::Writer writer(out);
  writer.u8(kMetaFormatVersion);
  writer.u8(decision.is_committed ? 1 : 0);
  writer.i64(decision.taken_ms);
  writer.bytes(decision.name);
  writer.bytes(decision.keys);
  writer.i64(decision.timestamp);
  return out;
}

LockQueue read_queue(base::Reader& in) {
  LockQueue queue;
  do {
    KeyLock& lock = queue.emplace_back();
    lock.id = LockOwnerId(in.raw(codec::kTransactionIdBytes));
    lock.is_non_blocking = in.u8() != 0;
    lock.since = in.i64();
    lock.heartbeat_ms = in.i64();
    lock.name = base::Buffer::copy(in.bytes());
    lock.version = in.varint();
    lock.writes = in.bytes();
    lock.result_value_bytes = in.varint();
    lock.timestamp = in.i64();
    lock.keys = in.bytes();
  } while (in.remaining() > 0);
  return queue;
}

TxnRecord read_txn_record(base::Reader& in) {
  TxnRecord decision;
  decision.is_committed = in.u8() != 0;
  decision.taken_ms = in.i64();
  decision.name = in.bytes();
  decision.keys = in.bytes();
  decision.timestamp = in.i64();
  return decision;
}

}  // namespace

std::uint64_t LockConflicts::last_of(base::ByteView key) const {
  return last_.empty() ? 0 : last_[base::hash64(key) % kGroups];
}

std::uint64_t LockConflicts::add() {
  last_.resize(kGroups);
  is_dirty_ = true;
  return ++count_;
}

void LockConflicts::note(base::ByteView key, std::uint64_t count) {
  std::uint64_t& last = last_.at(base::hash64(key) % kGroups);
  last = std::max(last, count);
  is_dirty_ = true;
}

void LockConflicts::note_all(std::uint64_t count) {
  for (std::uint64_t& last : last_) {
    last = std::max(last, count);
  }
  is_dirty_ = true;
}

template <typename Row>
void LockTable::note_changed(Row& row) {
  OSTRAKA_ASSERT(bytes_ >= row.bytes, "the total includes every row");
  bytes_ -= row.bytes;
  row.bytes = row.key.size() + lock_bytes(row.value);
  bytes_ += row.bytes;
  row.is_dirty = true;
  is_dirty_ = true;
  has_changes_ = true;
}

template <typename Value>
void LockTable::erase(LockRows<Value>& rows, typename LockRows<Value>::Row& row) {
  OSTRAKA_ASSERT(bytes_ >= row.bytes, "the total includes every row");
  bytes_ -= row.bytes;
  if (row.is_stored) {
    removed_.push_back(lock_row<Value>(shard_, row.key));
  }
  rows.erase(row);
}

void LockTable::after_change(LockRows<LockQueue>::Row& row) {
  row.value.empty() ? erase(queues_, row) : note_changed(row);
}

const LockQueue* LockTable::find(base::ByteView key) const {
  const auto* const row = queues_.find(key);
  return row == nullptr ? nullptr : &row->value;
}

bool LockTable::is_prepared(base::ByteView key) const {
  const LockQueue* const queue = find(key);
  return queue != nullptr && queue->front().is_prepared();
}

std::optional<KeyLock> LockTable::take(base::ByteView key, base::ByteView id) {
  auto* const row = queues_.find(key);
  if (row == nullptr) {
    return std::nullopt;
  }
  const auto own = find_lock(row->value, id);
  if (own == row->value.end()) {
    return std::nullopt;
  }
  std::optional<KeyLock> taken = std::move(*own);
  row->value.erase(own);
  after_change(*row);
  return taken;
}

void LockTable::set_shard_lock(port::WriteBatch& batch, std::optional<KeyLock> shard_lock) {
  shard_lock_ = std::move(shard_lock);
  const std::string row = meta_key(shard_, MetaKind::shard_lock);
  if (shard_lock_.has_value()) {
    batch.put(port::Family::meta, row, encode_lock_queue(LockQueue{*shard_lock_}));
    has_changes_ = true;
  } else {
    batch.remove(port::Family::meta, row);
  }
}

const TxnRecord* LockTable::find_txn_record(base::ByteView id) const {
  const auto* const row = txn_records_.find(id);
  return row == nullptr ? nullptr : &row->value;
}

void LockTable::decide(base::ByteView id, TxnRecord decision) {
  auto& row = txn_records_.find_or_add(id);
  row.value = std::move(decision);
  note_changed(row);
}

void LockTable::forget(base::ByteView id) {
  if (auto* const row = txn_records_.find(id)) {
    erase(txn_records_, *row);
  }
}

base::Status LockTable::load(port::Engine& engine) {
  queues_ = {};
  txn_records_ = {};
  shard_lock_.reset();
  removed_.clear();
  refusals = {};
  bytes_ = 0;
  OSTRAKA_TRY(read_rows(engine, shard_));
  const auto mark_stored = [](auto& rows) {
    for (const auto& row : rows.all()) {
      row->is_dirty = false;
      row->is_stored = true;
    }
  };
  mark_stored(queues_);
  mark_stored(txn_records_);
  is_dirty_ = false;
  return {};
}

base::Status LockTable::adopt(port::Engine& engine, model::ShardId from) {
  return read_rows(engine, from);
}

base::Status LockTable::read_rows(port::Engine& engine, model::ShardId from) {
  const auto it = engine.iterate({.family = port::Family::meta,
                                  .lower = meta_key(from, MetaKind::locks),
                                  .upper = meta_key(from, MetaKind::refusals) + '\0'});
  for (it->seek_first(); it->valid(); it->next()) {
    const char kind = it->key()[kShardBytes];
    const base::ByteView key = it->key().substr(kShardBytes + 1);
    base::Reader in(it->value());
    if (in.u8() != kMetaFormatVersion && in.ok()) {
      return base::fail(base::ErrorCode::format_unknown, "record of a transaction");
    }
    if (kind == static_cast<char>(MetaKind::locks)) {
      edit(key, [&](LockQueue& queue) {
        queue = read_queue(in);
        // Versions from another log are not comparable, so use 0: every scan waits for the intent.
        queue.front().version = from == shard_ ? queue.front().version : 0;
      });
    } else if (kind == static_cast<char>(MetaKind::decision)) {
      decide(key, read_txn_record(in));
    } else if (kind == static_cast<char>(MetaKind::shard_lock)) {
      shard_lock_ = read_queue(in).front();
      has_changes_ = true;
    } else if (from == shard_) {
      refusals.count_ = in.varint();
      refusals.last_.resize(LockConflicts::kGroups);
      std::ranges::generate(refusals.last_, [&in] { return in.varint(); });
    } else {
      continue;  // routers track each shard's count separately
    }
    if (!in.finished()) {
      return base::fail(base::ErrorCode::corruption, "record of a transaction");
    }
  }
  return it->status();
}

void LockTable::hand_over(port::WriteBatch& batch, model::ShardId to,
                          const std::function<bool(base::ByteView)>& moves) {
  const auto give = [&]<typename Value>(LockRows<Value>& rows, const auto& goes) {
    // Backwards, because erase() moves the last row.
    for (std::size_t left = rows.all().size(); left > 0; --left) {
      if (auto& row = *rows.all()[left - 1]; goes(row)) {
        batch.put(port::Family::meta, lock_row<Value>(to, row.key), encode_lock_queue(row.value));
        erase(rows, row);
      }
    }
  };
  give(queues_, [&moves](const auto& row) { return moves(row.key); });
  give(txn_records_, [&moves](const auto& row) {
    const auto name = codec::decode_txn_meta(row.value.name);
    return name.has_value() && moves(name->primary_key.key);
  });
}

void LockTable::copy_to(port::WriteBatch& batch, model::ShardId to) const {
  if (shard_lock_.has_value()) {
    batch.put(port::Family::meta, meta_key(to, MetaKind::shard_lock),
              encode_lock_queue(LockQueue{*shard_lock_}));
  }
  for (const auto& row : queues_.all()) {
    batch.put(port::Family::meta, lock_row<LockQueue>(to, row->key), encode_lock_queue(row->value));
  }
  for (const auto& row : txn_records_.all()) {
    batch.put(port::Family::meta, lock_row<TxnRecord>(to, row->key), encode_lock_queue(row->value));
  }
}

std::string LockTable::encode_lock_conflicts() const {
  std::string out;
  base::Writer writer(out);
  writer.u8(kMetaFormatVersion);
  writer.varint(refusals.count_);
  for (const std::uint64_t last : refusals.last_) {
    writer.varint(last);
  }
  return out;
}

// Removals come first, because a key may have been locked again since.
void LockTable::emit(port::WriteBatch& batch) {
  for (const std::string& row : std::exchange(removed_, {})) {
    batch.remove(port::Family::meta, row);
  }
  if (std::exchange(refusals.is_dirty_, false)) {
    batch.put(port::Family::meta, meta_key(shard_, MetaKind::refusals), encode_lock_conflicts());
  }
  if (!std::exchange(is_dirty_, false)) {
    return;
  }
  const auto put_changed = [&]<typename Value>(LockRows<Value>& rows) {
    for (const auto& row : rows.all()) {
      if (std::exchange(row->is_dirty, false)) {
        batch.put(port::Family::meta, lock_row<Value>(shard_, row->key),
                  encode_lock_queue(row->value));
        row->is_stored = true;
      }
    }
  };
  put_changed(queues_);
  put_changed(txn_records_);
}

void LockTable::visit_rows(const std::function<void(base::ByteView, base::ByteView)>& visit) const {
  for (const auto* const row : queues_.sorted()) {
    visit(row->key, encode_lock_queue(row->value));
  }
  for (const auto* const row : txn_records_.sorted()) {
    visit(row->key, encode_lock_queue(row->value));
  }
  if (shard_lock_.has_value()) {
    visit({}, encode_lock_queue(LockQueue{*shard_lock_}));
  }
  if (refusals.count_ != 0) {
    visit({}, encode_lock_conflicts());
  }
}

}  // namespace ostraka::kv
