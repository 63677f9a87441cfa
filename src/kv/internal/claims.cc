#include "kv/internal/claims.h"

#include "base/hash.h"
#include "codec/transaction.h"
#include "kv/internal/meta_record.h"
#include "kv/internal/stored.h"

#include <algorithm>
#include <iterator>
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
    writer.raw(claim.id);
    writer.u8(claim.is_passing ? 1 : 0);
    writer.i64(claim.since);
    writer.i64(claim.heard_ms);
    writer.bytes(claim.name);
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
    claim.id = in.raw(codec::kTransactionIdBytes);
    claim.is_passing = in.u8() != 0;
    claim.since = in.i64();
    claim.heard_ms = in.i64();
    claim.name = in.bytes();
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

template <typename Value>
void Claims::note_changed(const std::string& key, Row<Value>& row) {
  bytes_ -= row.bytes;
  row.bytes = key.size() + claimed_bytes(row.value);
  bytes_ += row.bytes;
  row.is_dirty = true;
  is_dirty_ = true;
  has_news_ = true;
}

template <typename Value>
typename Claims::Rows<Value>::iterator Claims::erase(Rows<Value>& rows,
                                                     typename Rows<Value>::iterator row) {
  if constexpr (std::is_same_v<Value, ClaimQueue>) {
    Shortcut& shortcut = shortcuts_[shortcut_of(row->first)];
    --shortcut.keys;
    shortcut.last = shortcut.last == row ? std::nullopt : shortcut.last;
  }
  bytes_ -= row->second.bytes;
  if (row->second.is_stored) {
    removed_.push_back(claim_row<Value>(shard_, row->first));
  }
  return rows.erase(row);
}

std::size_t Claims::shortcut_of(base::ByteView key) { return base::hash64(key) % kShortcuts; }

const ClaimQueue* Claims::find(base::ByteView key) const {
  if (queues_.empty() || shortcuts_[shortcut_of(key)].keys == 0) {
    return nullptr;
  }
  const auto found = queues_.find(key);
  return found == queues_.end() ? nullptr : &found->second.value;
}

bool Claims::is_staged(base::ByteView key) const {
  const ClaimQueue* const queue = find(key);
  return queue != nullptr && queue->front().is_staged();
}

void Claims::edit(base::ByteView key, const std::function<void(ClaimQueue&)>& change) {
  auto row = queues_.lower_bound(key);
  if (row == queues_.end() || row->first != key) {
    row = queues_.try_emplace(row, std::string(key));
    shortcuts_.resize(kShortcuts);
    Shortcut& shortcut = shortcuts_[shortcut_of(key)];
    shortcut = {.keys = shortcut.keys + 1, .last = row};
  }
  change(row->second.value);
  if (row->second.value.empty()) {
    erase(queues_, row);
  } else {
    note_changed(row->first, row->second);
  }
}

std::optional<KeyClaim> Claims::take(base::ByteView key, base::ByteView id) {
  const auto last = queues_.empty() ? std::nullopt : shortcuts_[shortcut_of(key)].last;
  const auto row = last.has_value() && (*last)->first == key ? *last : queues_.find(key);
  if (row == queues_.end()) {
    return std::nullopt;
  }
  ClaimQueue& queue = row->second.value;
  const auto own = std::ranges::find(queue, id, &KeyClaim::id);
  if (own == queue.end()) {
    return std::nullopt;
  }
  KeyClaim taken = std::move(*own);
  queue.erase(own);
  if (queue.empty()) {
    erase(queues_, row);
  } else {
    note_changed(row->first, row->second);
  }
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
  const auto found = decisions_.find(id);
  return found == decisions_.end() ? nullptr : &found->second.value;
}

void Claims::decide(base::ByteView id, Decision decision) {
  const auto row = decisions_.try_emplace(std::string(id)).first;
  row->second.value = std::move(decision);
  note_changed(row->first, row->second);
}

void Claims::forget(base::ByteView id) {
  if (const auto row = decisions_.find(id); row != decisions_.end()) {
    erase(decisions_, row);
  }
}

base::Status Claims::load(port::Engine& engine) {
  queues_.clear();
  shortcuts_.clear();
  decisions_.clear();
  seal_.reset();
  removed_.clear();
  refusals = {};
  bytes_ = 0;
  OSTRAKA_TRY(read_rows(engine, shard_));
  const auto mark_stored = [](auto& rows) {
    for (auto& [key, row] : rows) {
      row.is_dirty = false;
      row.is_stored = true;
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
  for (auto row = queues_.begin(); row != queues_.end();) {
    const bool goes = moves(row->first);
    if (goes) {
      batch.put(port::Family::meta, claim_row<ClaimQueue>(to, row->first),
                encode_claimed(row->second.value));
    }
    row = goes ? erase(queues_, row) : std::next(row);
  }
  for (auto row = decisions_.begin(); row != decisions_.end();) {
    const auto name = codec::decode_name(row->second.value.name);
    const bool goes = name.has_value() && moves(name->anchor.key);
    if (goes) {
      batch.put(port::Family::meta, claim_row<Decision>(to, row->first),
                encode_claimed(row->second.value));
    }
    row = goes ? erase(decisions_, row) : std::next(row);
  }
}

void Claims::copy_to(port::WriteBatch& batch, model::ShardId to) const {
  if (seal_.has_value()) {
    batch.put(port::Family::meta, meta_key(to, MetaKind::seal), encode_claimed(ClaimQueue{*seal_}));
  }
  for (const auto& [key, row] : queues_) {
    batch.put(port::Family::meta, claim_row<ClaimQueue>(to, key), encode_claimed(row.value));
  }
  for (const auto& [id, row] : decisions_) {
    batch.put(port::Family::meta, claim_row<Decision>(to, id), encode_claimed(row.value));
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
  const auto put_changed = [&]<typename Value>(Rows<Value>& rows) {
    for (auto& [key, row] : rows) {
      if (std::exchange(row.is_dirty, false)) {
        batch.put(port::Family::meta, claim_row<Value>(shard_, key), encode_claimed(row.value));
        row.is_stored = true;
      }
    }
  };
  put_changed(queues_);
  put_changed(decisions_);
}

void Claims::visit_rows(const std::function<void(base::ByteView, base::ByteView)>& visit) const {
  for (const auto& [key, row] : queues_) {
    visit(key, encode_claimed(row.value));
  }
  for (const auto& [id, row] : decisions_) {
    visit(id, encode_claimed(row.value));
  }
  if (seal_.has_value()) {
    visit({}, encode_claimed(ClaimQueue{*seal_}));
  }
  if (refusals.count_ != 0) {
    visit({}, encode_refusals());
  }
}

}  // namespace ostraka::kv
