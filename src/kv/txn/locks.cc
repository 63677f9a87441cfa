#include "kv/txn/locks.h"

#include "base/assert.h"
#include "base/hash.h"
#include "codec/txn/transaction.h"
#include "kv/state/meta_record.h"
#include "kv/state/stored_keys.h"

#include <algorithm>
#include <type_traits>

namespace ostraka::kv {
namespace {

// What a claim or a decision is counted as, besides its texts.
constexpr std::size_t kClaimBytes = 160;

std::size_t claimed_bytes(const ClaimQueue& queue) {
  std::size_t bytes = 0;
  for (const KeyClaim& claim : queue) {
    bytes += kClaimBytes + claim.name.size() + claim.keys.size() +
             std::max<std::size_t>(claim.writes.size(), claim.made_bytes);
  }
  return bytes;
}

std::size_t claimed_bytes(const Decision& decision) {
  return kClaimBytes + decision.name.size() + decision.keys.size();
}

template <typename Value>
std::string claim_row(model::ShardId shard, base::ByteView key) {
  return meta_key(shard, std::is_same_v<Value, Decision> ? MetaKind::decision : MetaKind::claims)
      .append(key);
}

std::string encode_claimed(const ClaimQueue& queue) {
  std::string out;
  base::Writer writer(out);
  writer.u8(kMetaFormatVersion);
  for (const KeyClaim& claim : queue) {
    writer.raw(claim.id.view());
    writer.u8(claim.is_passing ? 1 : 0);
    writer.i64(claim.since);
    writer.i64(claim.heard_ms);
    writer.bytes(claim.name.view());
    writer.varint(claim.version);
    writer.bytes(claim.writes);
    writer.varint(claim.made_bytes);
    writer.i64(claim.moment);
    writer.bytes(claim.keys);
  }
  return out;
}

std::string encode_claimed(const Decision& decision) {
  std::string out;
  base::Writer writer(out);
  writer.u8(kMetaFormatVersion);
  writer.u8(decision.is_committed ? 1 : 0);
  writer.i64(decision.taken_ms);
  writer.bytes(decision.name);
  writer.bytes(decision.keys);
  writer.i64(decision.moment);
  return out;
}

ClaimQueue read_queue(base::Reader& in) {
  ClaimQueue queue;
  do {
    KeyClaim& claim = queue.emplace_back();
    claim.id = ClaimId(in.raw(codec::kTransactionIdBytes));
    claim.is_passing = in.u8() != 0;
    claim.since = in.i64();
    claim.heard_ms = in.i64();
    claim.name = base::Buffer::copy(in.bytes());
    claim.version = in.varint();
    claim.writes = in.bytes();
    claim.made_bytes = in.varint();
    claim.moment = in.i64();
    claim.keys = in.bytes();
  } while (in.remaining() > 0);
  return queue;
}

Decision read_decision(base::Reader& in) {
  Decision decision;
  decision.is_committed = in.u8() != 0;
  decision.taken_ms = in.i64();
  decision.name = in.bytes();
  decision.keys = in.bytes();
  decision.moment = in.i64();
  return decision;
}

}  // namespace

std::uint64_t Refusals::last_of(base::ByteView key) const {
  return last_.empty() ? 0 : last_[base::hash64(key) % kGroups];
}

std::uint64_t Refusals::add() {
  last_.resize(kGroups);
  is_dirty_ = true;
  return ++count_;
}

void Refusals::note(base::ByteView key, std::uint64_t count) {
  std::uint64_t& last = last_.at(base::hash64(key) % kGroups);
  last = std::max(last, count);
  is_dirty_ = true;
}

void Refusals::note_all(std::uint64_t count) {
  for (std::uint64_t& last : last_) {
    last = std::max(last, count);
  }
  is_dirty_ = true;
}

template <typename Row>
void Claims::note_changed(Row& row) {
  OSTRAKA_ASSERT(bytes_ >= row.bytes, "the total includes every row");
  bytes_ -= row.bytes;
  row.bytes = row.key.size() + claimed_bytes(row.value);
  bytes_ += row.bytes;
  row.is_dirty = true;
  is_dirty_ = true;
  has_news_ = true;
}

template <typename Value>
void Claims::erase(ClaimRows<Value>& rows, typename ClaimRows<Value>::Row& row) {
  OSTRAKA_ASSERT(bytes_ >= row.bytes, "the total includes every row");
  bytes_ -= row.bytes;
  if (row.is_stored) {
    removed_.push_back(claim_row<Value>(shard_, row.key));
  }
  rows.erase(row);
}

void Claims::after_change(ClaimRows<ClaimQueue>::Row& row) {
  row.value.empty() ? erase(queues_, row) : note_changed(row);
}

const ClaimQueue* Claims::find(base::ByteView key) const {
  const auto* const row = queues_.find(key);
  return row == nullptr ? nullptr : &row->value;
}

bool Claims::is_staged(base::ByteView key) const {
  const ClaimQueue* const queue = find(key);
  return queue != nullptr && queue->front().is_staged();
}

std::optional<KeyClaim> Claims::take(base::ByteView key, base::ByteView id) {
  auto* const row = queues_.find(key);
  if (row == nullptr) {
    return std::nullopt;
  }
  const auto own = find_claim(row->value, id);
  if (own == row->value.end()) {
    return std::nullopt;
  }
  std::optional<KeyClaim> taken = std::move(*own);
  row->value.erase(own);
  after_change(*row);
  return taken;
}

void Claims::set_seal(port::WriteBatch& batch, std::optional<KeyClaim> seal) {
  seal_ = std::move(seal);
  const std::string row = meta_key(shard_, MetaKind::seal);
  if (seal_.has_value()) {
    batch.put(port::Family::meta, row, encode_claimed(ClaimQueue{*seal_}));
    has_news_ = true;
  } else {
    batch.remove(port::Family::meta, row);
  }
}

const Decision* Claims::find_decision(base::ByteView id) const {
  const auto* const row = decisions_.find(id);
  return row == nullptr ? nullptr : &row->value;
}

void Claims::decide(base::ByteView id, Decision decision) {
  auto& row = decisions_.find_or_add(id);
  row.value = std::move(decision);
  note_changed(row);
}

void Claims::forget(base::ByteView id) {
  if (auto* const row = decisions_.find(id)) {
    erase(decisions_, *row);
  }
}

base::Status Claims::load(port::Engine& engine) {
  queues_ = {};
  decisions_ = {};
  seal_.reset();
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
  mark_stored(decisions_);
  is_dirty_ = false;
  return {};
}

base::Status Claims::adopt(port::Engine& engine, model::ShardId from) {
  return read_rows(engine, from);
}

base::Status Claims::read_rows(port::Engine& engine, model::ShardId from) {
  const auto it = engine.iterate({.family = port::Family::meta,
                                  .lower = meta_key(from, MetaKind::claims),
                                  .upper = meta_key(from, MetaKind::refusals) + '\0'});
  for (it->seek_first(); it->valid(); it->next()) {
    const char kind = it->key()[kShardBytes];
    const base::ByteView key = it->key().substr(kShardBytes + 1);
    base::Reader in(it->value());
    if (in.u8() != kMetaFormatVersion && in.ok()) {
      return base::fail(base::ErrorCode::format_unknown, "record of a transaction");
    }
    if (kind == static_cast<char>(MetaKind::claims)) {
      edit(key, [&](ClaimQueue& queue) {
        queue = read_queue(in);
        // Versions of another log say nothing here: every walk waits for it.
        queue.front().version = from == shard_ ? queue.front().version : 0;
      });
    } else if (kind == static_cast<char>(MetaKind::decision)) {
      decide(key, read_decision(in));
    } else if (kind == static_cast<char>(MetaKind::seal)) {
      seal_ = read_queue(in).front();
      has_news_ = true;
    } else if (from == shard_) {
      refusals.count_ = in.varint();
      refusals.last_.resize(Refusals::kGroups);
      std::ranges::generate(refusals.last_, [&in] { return in.varint(); });
    } else {
      continue;  // routers know the count of each shard by itself
    }
    if (!in.finished()) {
      return base::fail(base::ErrorCode::corruption, "record of a transaction");
    }
  }
  return it->status();
}

void Claims::hand_over(port::WriteBatch& batch, model::ShardId to,
                       const std::function<bool(base::ByteView)>& moves) {
  const auto give = [&]<typename Value>(ClaimRows<Value>& rows, const auto& goes) {
    for (std::size_t left = rows.all().size(); left > 0; --left) {  // so that none is passed by
      if (auto& row = *rows.all()[left - 1]; goes(row)) {
        batch.put(port::Family::meta, claim_row<Value>(to, row.key), encode_claimed(row.value));
        erase(rows, row);
      }
    }
  };
  give(queues_, [&moves](const auto& row) { return moves(row.key); });
  give(decisions_, [&moves](const auto& row) {
    const auto name = codec::decode_name(row.value.name);
    return name.has_value() && moves(name->anchor.key);
  });
}

void Claims::copy_to(port::WriteBatch& batch, model::ShardId to) const {
  if (seal_.has_value()) {
    batch.put(port::Family::meta, meta_key(to, MetaKind::seal), encode_claimed(ClaimQueue{*seal_}));
  }
  for (const auto& row : queues_.all()) {
    batch.put(port::Family::meta, claim_row<ClaimQueue>(to, row->key), encode_claimed(row->value));
  }
  for (const auto& row : decisions_.all()) {
    batch.put(port::Family::meta, claim_row<Decision>(to, row->key), encode_claimed(row->value));
  }
}

std::string Claims::encode_refusals() const {
  std::string out;
  base::Writer writer(out);
  writer.u8(kMetaFormatVersion);
  writer.varint(refusals.count_);
  for (const std::uint64_t last : refusals.last_) {
    writer.varint(last);
  }
  return out;
}

// Removals first: a key may have been claimed again since.
void Claims::emit(port::WriteBatch& batch) {
  for (const std::string& row : std::exchange(removed_, {})) {
    batch.remove(port::Family::meta, row);
  }
  if (std::exchange(refusals.is_dirty_, false)) {
    batch.put(port::Family::meta, meta_key(shard_, MetaKind::refusals), encode_refusals());
  }
  if (!std::exchange(is_dirty_, false)) {
    return;
  }
  const auto put_changed = [&]<typename Value>(ClaimRows<Value>& rows) {
    for (const auto& row : rows.all()) {
      if (std::exchange(row->is_dirty, false)) {
        batch.put(port::Family::meta, claim_row<Value>(shard_, row->key),
                  encode_claimed(row->value));
        row->is_stored = true;
      }
    }
  };
  put_changed(queues_);
  put_changed(decisions_);
}

void Claims::visit_rows(const std::function<void(base::ByteView, base::ByteView)>& visit) const {
  for (const auto* const row : queues_.sorted()) {
    visit(row->key, encode_claimed(row->value));
  }
  for (const auto* const row : decisions_.sorted()) {
    visit(row->key, encode_claimed(row->value));
  }
  if (seal_.has_value()) {
    visit({}, encode_claimed(ClaimQueue{*seal_}));
  }
  if (refusals.count_ != 0) {
    visit({}, encode_refusals());
  }
}

}  // namespace ostraka::kv
