#include "leaderless/repair/tombstone_collector.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "leaderless/requests/responder.h"
#include "leaderless/requests/key_commands.h"
#include "leaderless/repair/merkle_tree.h"

#include <algorithm>
#include <utility>

namespace ostraka::leaderless {
namespace {

// Of one look: rows of the index, and of these, keys that are read.
constexpr std::size_t kIndexRowsMax = 4'096;
constexpr std::size_t kGravesMax = 512;
constexpr std::size_t kGraveBytesUsual = 256U << 10;
constexpr std::size_t kWaitingBytesMax = 32U << 20;
constexpr base::Duration kReaperPause = base::Duration::seconds(1);

bool collects_early() { return planted(base::PlantedBug::leaderless_collects_early); }

}  // namespace

bool Reaper::may_reap(const Keyspace& keyspace) const {
  return context_.is_calm(keyspace) || collects_early();
}

void Reaper::look() {
  collect_ripe();
  const base::Instant now = context_.now();
  if (!awaited_.empty() && now - checking_.at < kBackgroundPatience) {
    return;
  }
  awaited_.clear();
  if (waiting_bytes_ >= kWaitingBytesMax || now < again_at_) {
    return;
  }
  const Keyspace* const keyspace =
      goes_on_.empty() ? context_.behind(passing_) : context_.find(passing_);
  passing_ = keyspace == nullptr ? passing_ : keyspace->id();
  // Else the new pass would find the graves of the one before it again.
  const bool may_go_on = !goes_on_.empty() ||
                         std::ranges::find(waiting_, passing_, &Batch::keyspace) == waiting_.end();
  if (keyspace == nullptr || !may_go_on || !may_reap(*keyspace) ||
      !check_next(*keyspace).has_value()) {
    goes_on_.clear();
  }
  again_at_ = goes_on_.empty() ? now + kReaperPause : now;
}

base::Status Reaper::check_next(const Keyspace& keyspace) {
  OSTRAKA_TRY(context_.shelf.write_out());
  // A node whose clock is behind may still give the key more time.
  const std::int64_t over_ms = context_.wall_ms() - context_.options.grace.as_milliseconds();
  const std::uint64_t end = std::max(static_cast<std::uint64_t>(std::max<std::int64_t>(over_ms, 0)),
                                     kDueOfTombstones + 1);
  Batch batch{.keyspace = keyspace.id(), .epoch = keyspace.epoch(), .at = context_.now()};
  std::size_t rows = 0;
  const auto add = [&](base::ByteView name, base::ByteView /*nothing*/) {
    if (++rows > kIndexRowsMax || batch.graves.size() == kGravesMax ||
        batch.bytes >= kGraveBytesUsual) {
      return false;
    }
    const base::ByteView key = name.substr(sizeof end);
    if (keyspace.owners.now(partition_of(key)).front() == context_.self()) {
      batch.graves.push_back({.key = std::string(key)});
      batch.bytes += sizeof(Grave) + key.size();
    }
    return true;
  };
  RowWalk index = context_.shelf.walk(keyspace.id(), RowKind::due);
  OSTRAKA_ASSIGN(goes_on_, index.visit(goes_on_, big_endian(end, sizeof end), add));
  for (Grave& grave : batch.graves) {
    OSTRAKA_ASSIGN(const Kept* const kept, context_.shelf.find(keyspace.id(), grave.key));
    const std::uint64_t due = due_of(kept->bytes);
    grave.hash = kept->hash;
    grave.is_everywhere = due != 0 && due < end && kept->ticket <= context_.shelf.durable() &&
                          may_forget(context_, *kept);
  }
  checking_ = std::move(batch);
  id_ = context_.next_id(Asker::reaper);
  awaited_ = collects_early() ? Shares() : tell_owners(keyspace, checking_, Kind::check);
  if (awaited_.empty()) {
    on_checked();
  }
  return {};
}

Reaper::Shares Reaper::tell_owners(const Keyspace& keyspace, const Batch& batch, Kind kind) {
  Shares shares;
  for (std::size_t i = 0; i < batch.graves.size(); ++i) {
    for (const model::NodeId owner : keyspace.owners.now(partition_of(batch.graves[i].key))) {
      if (owner != context_.self()) {
        shares[owner].push_back(i);
      }
    }
  }
  for (const auto& [owner, indexes] : shares) {
    std::string pairs;
    for (const std::size_t index : indexes) {
      append_pair(pairs, batch.graves[index].key, batch.graves[index].hash);
    }
    context_.send(owner, keyspace,
                  {.kind = kind, .id = kind == Kind::check ? id_ : 0, .body = pairs});
  }
  return shares;
}

void Reaper::on_answer(model::NodeId from, const Message& answer) {
  const auto share = awaited_.find(from);
  if (answer.id != id_ || share == awaited_.end()) {
    return;
  }
  for (std::size_t i = 0; i < share->second.size(); ++i) {
    if (answer.kind != Kind::done || i >= answer.body.size() || answer.body[i] != 1) {
      checking_.graves[share->second[i]].is_everywhere = false;
    }
  }
  awaited_.erase(share);
  if (awaited_.empty()) {
    on_checked();
  }
}

void Reaper::on_checked() {
  Batch batch = std::exchange(checking_, {});
  const Keyspace* const keyspace = context_.find(batch.keyspace);
  if (keyspace == nullptr || keyspace->epoch() != batch.epoch) {
    return;
  }
  std::erase_if(batch.graves, [&](const Grave& grave) {
    return !grave.is_everywhere || bury_expired(*keyspace, grave).value_or(true);
  });
  if (!batch.graves.empty()) {
    batch.at = context_.now();
    waiting_bytes_ += batch.bytes;
    waiting_.push_back(std::move(batch));
  }
}

// False: it is the tombstone that was checked. Else a later pass meets it again.
base::Result<bool> Reaper::bury_expired(const Keyspace& keyspace, const Grave& grave) {
  OSTRAKA_ASSIGN(const Kept* const kept, context_.shelf.find(keyspace.id(), grave.key));
  if (kept->hash != grave.hash || due_of(kept->bytes) == 0) {
    return true;
  }
  OSTRAKA_ASSIGN(Record record, decode_record(kept->bytes));
  if (!bury(record)) {
    return false;
  }
  OSTRAKA_ASSERT(!record.has_content(), "an expired key becomes a tombstone");
  const std::string tombstone = encode(record);
  OSTRAKA_TRY(context_.shelf.put(keyspace.id(), grave.key, tombstone));
  for (const model::NodeId owner : keyspace.owners.now(partition_of(grave.key))) {
    if (owner != context_.self()) {
      context_.send(owner, keyspace, {.kind = Kind::put, .key = grave.key, .body = tombstone});
    }
  }
  return true;
}

// An owner that does not hear of it gives the tombstone back, and all begins again.
void Reaper::collect_ripe() {
  if (waiting_.empty() || context_.now() - waiting_.front().at < context_.options.grace) {
    return;
  }
  const Batch& first = waiting_.front();
  Keyspace* const keyspace = context_.find(first.keyspace);
  const bool may_go_on =
      keyspace != nullptr && keyspace->epoch() == first.epoch && may_reap(*keyspace);
  if (may_go_on && !collects_early() &&
      context_.calm_until(*keyspace) < first.at + context_.options.grace) {
    return;  // somebody has not been asked since the grace ended
  }
  const Batch batch = std::move(waiting_.front());
  waiting_.pop_front();
  OSTRAKA_ASSERT(waiting_bytes_ >= batch.bytes, "each batch is counted once");
  waiting_bytes_ -= batch.bytes;
  if (!may_go_on) {
    return;
  }
  tell_owners(*keyspace, batch, Kind::forget);
  for (const Grave& grave : batch.graves) {
    OSTRAKA_ASSERT(grave.is_everywhere, "a tombstone is collected only when all owners have it");
    const bool is_gone = forget(context_, *keyspace, grave.key, grave.hash).value_or(false);
    context_.counters.collected += is_gone ? 1 : 0;
  }
}

}  // namespace ostraka::leaderless
