#include "routing/leaderless/repair/tombstone_collector.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "routing/leaderless/repair/merkle_tree.h"
#include "routing/leaderless/requests/key_commands.h"
#include "routing/leaderless/requests/responder.h"

#include <algorithm>
#include <utility>

namespace ostraka::leaderless {
namespace {

// Limits per step: index rows scanned, and keys read for them.
constexpr std::size_t kIndexRowsMax = 4'096;
constexpr std::size_t kReapCandidatesMax = 512;
constexpr std::size_t kCandidateBytesUsual = 256U << 10;
constexpr std::size_t kWaitingBytesMax = 32U << 20;
constexpr base::Duration kReaperPause = base::Duration::seconds(1);

bool collects_early() { return planted(base::PlantedBug::leaderless_collects_early); }

}  // namespace

bool TombstoneCollector::may_collect(const Keyspace& keyspace) const {
  return context_.is_stable(keyspace) || collects_early();
}

void TombstoneCollector::tick() {
  collect_due();
  const base::Instant now = context_.now();
  if (!awaited_.empty() && now - checking_.at < kBackgroundTimeout) {
    return;
  }
  awaited_.clear();
  if (waiting_bytes_ >= kWaitingBytesMax || now < again_at_ || check_read_.is_waiting()) {
    return;
  }
  const Keyspace* const keyspace =
      goes_on_.empty() ? context_.behind(passing_) : context_.find(passing_);
  passing_ = keyspace == nullptr ? passing_ : keyspace->id();
  // Otherwise a new pass would find the pending tombstones of the previous pass again.
  const bool may_go_on = !goes_on_.empty() ||
                         std::ranges::find(waiting_, passing_, &Batch::keyspace) == waiting_.end();
  if (may_go_on) {
    check_next();
  } else {
    again_at_ = now + kReaperPause;
  }
}

void TombstoneCollector::check_next() {
  const Keyspace* const keyspace = context_.find(passing_);
  base::Result<Batch> batch = base::fail(base::ErrorCode::busy);
  if (keyspace == nullptr || !may_collect(*keyspace)) {
    check_read_.cancel();
  } else if (!check_read_.attempt(
                 context_.environment.engine, [&] { batch = find_candidates(*keyspace); },
                 [this] { check_next(); })) {
    return;
  }
  if (batch.has_value()) {
    checking_ = *std::move(batch);
    id_ = context_.next_id(Requester::tombstone_collector);
    awaited_ = collects_early() ? Shares() : notify_owners(*keyspace, checking_, Kind::check);
    if (awaited_.empty()) {
      on_checked();
    }
  } else {
    goes_on_.clear();
  }
  again_at_ = goes_on_.empty() ? context_.now() + kReaperPause : context_.now();
}

base::Result<TombstoneCollector::Batch> TombstoneCollector::find_candidates(
    const Keyspace& keyspace) {
  OSTRAKA_TRY(context_.local_store.write_out());
  // A node whose clock is behind may still extend the key's TTL.
  const std::int64_t over_ms = context_.wall_ms() - context_.options.grace.as_milliseconds();
  const std::uint64_t end = std::max(static_cast<std::uint64_t>(std::max<std::int64_t>(over_ms, 0)),
                                     kDueOfTombstones + 1);
  Batch batch{.keyspace = keyspace.id(), .epoch = keyspace.epoch(), .at = context_.now()};
  std::size_t rows = 0;
  const auto add = [&](base::ByteView name, base::ByteView /*nothing*/) {
    if (++rows > kIndexRowsMax || batch.candidates.size() == kReapCandidatesMax ||
        batch.bytes >= kCandidateBytesUsual) {
      return false;
    }
    const base::ByteView key = name.substr(sizeof end);
    if (keyspace.owners.now(partition_of(key)).front() == context_.self()) {
      batch.candidates.push_back({.key = std::string(key)});
      batch.bytes += sizeof(CollectionCandidate) + key.size();
    }
    return true;
  };
  RowIterator index = context_.local_store.iter(keyspace.id(), RowKind::due);
  OSTRAKA_ASSIGN(std::string rest, index.visit(goes_on_, big_endian(end, sizeof end), add));
  OSTRAKA_TRY(context_.local_store.load_all(keyspace.id(), batch.candidates));
  for (CollectionCandidate& candidate : batch.candidates) {
    OSTRAKA_ASSIGN(const CachedRecord* const kept,
                   context_.local_store.find(keyspace.id(), candidate.key));
    const std::uint64_t due = due_of(kept->bytes);
    candidate.hash = kept->hash;
    candidate.is_everywhere = due != 0 && due < end &&
                              kept->ticket <= context_.local_store.durable() &&
                              may_forget(context_, *kept);
  }
  goes_on_ = std::move(rest);
  return batch;
}

TombstoneCollector::Shares TombstoneCollector::notify_owners(const Keyspace& keyspace,
                                                             const Batch& batch, Kind kind) {
  Shares shares;
  for (std::size_t i = 0; i < batch.candidates.size(); ++i) {
    for (const model::NodeId owner : keyspace.owners.now(partition_of(batch.candidates[i].key))) {
      if (owner != context_.self()) {
        shares[owner].push_back(i);
      }
    }
  }
  for (const auto& [owner, indexes] : shares) {
    std::string pairs;
    for (const std::size_t index : indexes) {
      append_pair(pairs, batch.candidates[index].key, batch.candidates[index].hash);
    }
    context_.send(owner, keyspace,
                  {.kind = kind, .id = kind == Kind::check ? id_ : 0, .body = pairs});
  }
  return shares;
}

void TombstoneCollector::on_answer(model::NodeId from, const Message& answer) {
  const auto share = awaited_.find(from);
  if (answer.id != id_ || share == awaited_.end()) {
    return;
  }
  for (std::size_t i = 0; i < share->second.size(); ++i) {
    if (answer.kind != Kind::done || i >= answer.body.size() || answer.body[i] != 1) {
      checking_.candidates[share->second[i]].is_everywhere = false;
    }
  }
  awaited_.erase(share);
  if (awaited_.empty()) {
    on_checked();
  }
}

void TombstoneCollector::on_checked() {
  Batch batch = std::exchange(checking_, {});
  const Keyspace* const keyspace = context_.find(batch.keyspace);
  if (keyspace == nullptr || keyspace->epoch() != batch.epoch) {
    return;
  }
  std::erase_if(batch.candidates, [&](const CollectionCandidate& candidate) {
    return !candidate.is_everywhere || tombstone_expired(*keyspace, candidate).value_or(true);
  });
  if (!batch.candidates.empty()) {
    batch.at = context_.now();
    waiting_bytes_ += batch.bytes;
    waiting_.push_back(std::move(batch));
  }
}

// Turns an expired key into a tombstone. Returns false if the record already is the checked
// tombstone; otherwise a later pass handles it again.
base::Result<bool> TombstoneCollector::tombstone_expired(const Keyspace& keyspace,
                                                         const CollectionCandidate& candidate) {
  OSTRAKA_ASSIGN(const CachedRecord* const kept,
                 context_.local_store.find(keyspace.id(), candidate.key));
  if (kept->hash != candidate.hash || due_of(kept->bytes) == 0) {
    return true;
  }
  OSTRAKA_ASSIGN(Record record, decode_record(kept->bytes));
  if (!write_tombstone(record)) {
    return false;
  }
  OSTRAKA_ASSERT(!record.has_content(), "an expired key becomes a tombstone");
  const std::string tombstone = encode(record);
  OSTRAKA_TRY(context_.local_store.put(keyspace.id(), candidate.key, tombstone));
  for (const model::NodeId owner : keyspace.owners.now(partition_of(candidate.key))) {
    if (owner != context_.self()) {
      context_.send(owner, keyspace, {.kind = Kind::put, .key = candidate.key, .body = tombstone});
    }
  }
  return true;
}

// An owner that misses the removal restores the tombstone, and collection starts over.
void TombstoneCollector::collect_due() {
  if (waiting_.empty() || context_.now() - waiting_.front().at < context_.options.grace) {
    return;
  }
  const Batch& first = waiting_.front();
  Keyspace* const keyspace = context_.find(first.keyspace);
  const bool may_go_on =
      keyspace != nullptr && keyspace->epoch() == first.epoch && may_collect(*keyspace);
  if (may_go_on && !collects_early() &&
      context_.stable_until(*keyspace) < first.at + context_.options.grace) {
    return;  // some member has not reported since the grace period ended
  }
  const auto load = [&] {
    // forget() meets any error itself.
    static_cast<void>(context_.local_store.load_all(first.keyspace, first.candidates));
  };
  if (may_go_on &&
      (collection_read_.is_waiting() ||
       !collection_read_.attempt(context_.environment.engine, load, [this] { collect_due(); }))) {
    return;
  }
  const Batch batch = std::move(waiting_.front());
  waiting_.pop_front();
  OSTRAKA_ASSERT(waiting_bytes_ >= batch.bytes, "each batch is counted once");
  waiting_bytes_ -= batch.bytes;
  if (!may_go_on) {
    return;
  }
  notify_owners(*keyspace, batch, Kind::forget);
  for (const CollectionCandidate& candidate : batch.candidates) {
    OSTRAKA_ASSERT(candidate.is_everywhere,
                   "a tombstone is collected only when all owners have it");
    const bool is_gone = forget(context_, *keyspace, candidate.key, candidate.hash).value_or(false);
    context_.counters.collected += is_gone ? 1 : 0;
  }
}

}  // namespace ostraka::leaderless
