#include "routing/leaderless/repair/hinted_handoff.h"

#include "base/assert.h"
#include "codec/cluster/position.h"
#include "routing/leaderless/repair/merkle_tree.h"
#include "routing/leaderless/requests/responder.h"

#include <algorithm>
#include <utility>

namespace ostraka::leaderless {
namespace {

constexpr std::size_t kOfferedRecordsMax = 512;
constexpr std::size_t kOfferedBytesUsual = 256U << 10;
// Enough for the rate limit at a round trip of 300 ms.
constexpr std::size_t kOffersMax = 256;
constexpr std::size_t kBytesInFlightUsual = 4U << 20;
constexpr base::Duration kWindowPoll = base::Duration::milliseconds(10);
// Pauses between passes. The longer pause applies if too few owners were live to take all hints.
constexpr base::Duration kPassPause = base::Duration::milliseconds(200);
constexpr base::Duration kIdlePassDelay = base::Duration::seconds(5);

bool has_hints_in(const Context& context, const Keyspace& keyspace, const MerkleTree& tree,
                  std::uint32_t partition) {
  return tree.hash(Level::partition, partition) != 0 &&
         !keyspace.owners.has(partition, context.self());
}

// Requires the write quorum and a majority: as many owners as any write waits for, except at ALL.
bool is_safe_with(const std::set<model::NodeId>& takers, Nodes owners, std::size_t write_quorum) {
  const auto count = static_cast<std::size_t>(std::ranges::count_if(
      owners, [&takers](model::NodeId owner) { return takers.contains(owner); }));
  return count >= std::min(owners.size(), std::max(write_quorum, owners.size() / 2 + 1));
}

}  // namespace

std::size_t partitions_with_hints(const Context& context, const Keyspace& keyspace) {
  const MerkleTree& tree = context.local_store.stored().tree(keyspace.id());
  std::size_t count = 0;
  for (std::uint32_t partition = 0; partition < kPartitions; ++partition) {
    count += has_hints_in(context, keyspace, tree, partition) ? 1U : 0U;
  }
  return count;
}

HintedHandoff::HintedHandoff(Context& context)
    : context_(context), timer_(context.environment.executor.make_timer([this] { step(); })) {}

void HintedHandoff::tick() {
  const base::Instant now = context_.now();
  for (auto& [id, offer] : offers_) {
    std::erase_if(offer.awaited, [&](model::NodeId node) {
      return !context_.liveness.is_live(node) || now - offer.at >= kBackgroundTimeout;
    });
  }
  conclude_answered();
  const base::Duration pause = pass_.has_remaining ? kIdlePassDelay : kPassPause;
  if (!is_passing_ && offers_.empty() && (is_hurried_ || now - pass_.ended_at >= pause)) {
    is_passing_ = true;
    is_hurried_ = false;
    pass_ = {};
    step();
  }
}

// Makes one offer. The timer paces the offers.
void HintedHandoff::step() {
  if (offers_.size() >= kOffersMax || offered_bytes_ >= kBytesInFlightUsual) {
    timer_->arm(context_.now() + kWindowPoll);
    return;
  }
  for (auto at = context_.keyspaces.lower_bound(pass_.keyspace); at != context_.keyspaces.end();
       ++at) {
    if (pass_.keyspace != at->first) {
      pass_ = {.keyspace = at->first, .has_remaining = pass_.has_remaining};
    }
    if (find_hints(at->second)) {
      base::Status offered;
      if (!cold_offer_.attempt(
              context_.environment.engine, [&] { offered = offer(at->second); },
              [this] { step(); }) ||
          offered.has_value()) {
        return;
      }
      pass_.has_remaining = true;
      break;
    }
  }
  is_passing_ = false;
  pass_.ended_at = context_.now();
}

// Advances the pass to a partition that has hints and a live owner.
bool HintedHandoff::find_hints(const Keyspace& keyspace) {
  const MerkleTree& tree = context_.local_store.stored().tree(keyspace.id());
  const auto is_live = [this](model::NodeId node) { return context_.liveness.is_live(node); };
  for (; pass_.partition < kPartitions; ++pass_.partition, pass_.resume_from.clear()) {
    if (has_hints_in(context_, keyspace, tree, pass_.partition) &&
        std::ranges::any_of(keyspace.owners.all(pass_.partition), is_live)) {
      return true;
    }
  }
  return false;
}

base::Status HintedHandoff::offer(const Keyspace& keyspace) {
  OSTRAKA_TRY(context_.local_store.write_out());
  const std::uint64_t id = context_.next_id(Requester::hand_off);
  Offer next{.keyspace = keyspace.id(),
             .epoch = keyspace.epoch(),
             .partition = pass_.partition,
             .at = context_.now()};
  std::string pairs;
  const auto add = [&](base::ByteView position, base::ByteView record) {
    if (next.records.size() == kOfferedRecordsMax || pairs.size() >= kOfferedBytesUsual) {
      return false;
    }
    const base::ByteView key = codec::key_at(model::Partition::ring, position);
    next.records.push_back({.key = std::string(key), .hash = hash_of(key, record)});
    append_pair(pairs, key, record);
    return true;
  };
  const std::string from = std::max(pass_.resume_from, partition_begin(next.partition));
  RowIterator rows = context_.local_store.iter(keyspace.id(), RowKind::record);
  OSTRAKA_ASSIGN(pass_.resume_from, rows.visit(from, partition_begin(next.partition + 1), add));
  pass_.partition += pass_.resume_from.empty() ? 1U : 0U;
  for (const model::NodeId owner : keyspace.owners.all(next.partition)) {
    if (context_.liveness.is_live(owner)) {
      next.awaited.insert(owner);
      next.bytes += pairs.size();
      context_.send(owner, keyspace, {.kind = Kind::offer, .id = id, .body = pairs});
    }
  }
  offered_bytes_ += next.bytes;
  timer_->arm(context_.now() + context_.throttle_delay(next.bytes));
  offers_.emplace(id, std::move(next));
  return {};
}

void HintedHandoff::on_answer(model::NodeId from, const Message& answer) {
  const auto offer = offers_.find(answer.id);
  if (offer == offers_.end() || offer->second.awaited.erase(from) == 0) {
    return;
  }
  if (answer.kind == Kind::done) {
    offer->second.taken_by.insert(from);
  }
  if (offer->second.awaited.empty()) {
    conclude_answered();
  }
}

void HintedHandoff::conclude_answered() {
  for (auto at = offers_.begin(); at != offers_.end() && !cold_hints_.is_waiting();) {
    const Offer& offer = at->second;
    const auto load = [&] {
      // forget() meets any error itself.
      static_cast<void>(context_.local_store.load_all(offer.keyspace, offer.records));
    };
    if (offer.awaited.empty() &&
        cold_hints_.attempt(context_.environment.engine, load, [this] { conclude_answered(); })) {
      conclude(offer);
      offered_bytes_ -= offer.bytes;
      at = offers_.erase(at);
    } else {
      ++at;
    }
  }
}

void HintedHandoff::conclude(const Offer& over) {
  Keyspace* const keyspace = context_.find(over.keyspace);
  if (keyspace == nullptr || keyspace->epoch() != over.epoch) {
    return;
  }
  const UsualQuorum quorum = keyspace->definition.writes();
  if (!is_safe_with(over.taken_by, keyspace->owners.now(over.partition), quorum.now) ||
      !is_safe_with(over.taken_by, keyspace->owners.next(over.partition), quorum.next)) {
    pass_.has_remaining = true;
    return;
  }
  OSTRAKA_ASSERT(!keyspace->owners.has(over.partition, context_.self()),
                 "an owner never hands off its records");
  OSTRAKA_ASSERT(!over.taken_by.empty(), "a hint is deleted only when an owner has it");
  // A new actor is needed: the next write to these keys would not see this node's earlier writes.
  keyspace->writer.actors[over.partition] = context_.new_actor();
  for (const auto& [key, hash] : over.records) {
    // A record that has changed or cannot be read is left to the next pass.
    context_.counters.handed_off +=
        forget(context_, *keyspace, key, hash).value_or(false) ? 1U : 0U;
  }
}

}  // namespace ostraka::leaderless
