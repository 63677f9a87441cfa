#include "routing/leaderless/repair/anti_entropy.h"

#include "codec/cluster/position.h"
#include "routing/leaderless/requests/responder.h"

#include <algorithm>

namespace ostraka::leaderless {
namespace {

// Limit per request. Each leaf costs a seek on both nodes, which delays clients.
constexpr std::size_t kNodesAskedMax = 256;
constexpr std::size_t kListedBytesUsual = 256U << 10;

std::deque<std::uint32_t>& at_level(std::array<std::deque<std::uint32_t>, 3>& all, Level level) {
  return all.at(static_cast<std::size_t>(level));
}

}  // namespace

std::vector<std::uint32_t> shared_partitions(const Owners& owners, model::NodeId one,
                                             model::NodeId other) {
  std::vector<std::uint32_t> partitions;
  for (std::uint32_t partition = 0; partition < kPartitions; ++partition) {
    if (owners.has(partition, one) && owners.has(partition, other)) {
      partitions.push_back(partition);
    }
  }
  return partitions;
}

AntiEntropy::AntiEntropy(Context& context)
    : context_(context), timer_(context.environment.executor.make_timer([this] { step(); })) {}

void AntiEntropy::tick() {
  const base::Instant now = context_.now();
  if (round_.has_value()) {
    if (keyspace_of_round() == nullptr || now - round_->requested_at >= kBackgroundTimeout) {
      round_.reset();
    }
    return;
  }
  // Chooses the most overdue comparison.
  const Keyspace* chosen = nullptr;
  model::NodeId other;
  base::Instant earliest = now;
  for (const auto& [id, keyspace] : context_.keyspaces) {
    for (const auto& [node, report] : keyspace.reports) {
      const auto due = due_at_.find({id, node});
      const base::Instant at = due == due_at_.end() ? context_.started_at : due->second;
      if (at < earliest && node != context_.self() && report.epoch == keyspace.epoch() &&
          context_.liveness.is_live(node)) {
        earliest = at;
        chosen = &keyspace;
        other = node;
      }
    }
  }
  if (chosen != nullptr && context_.local_store.write_out().has_value()) {
    begin(*chosen, other);
  }
}

void AntiEntropy::begin(const Keyspace& keyspace, model::NodeId other) {
  const base::Instant now = context_.now();
  cold_.cancel();
  due_at_[{keyspace.id(), other}] = now + context_.options.repair_interval;
  Round& round = round_.emplace(
      Round{.keyspace = keyspace.id(), .epoch = keyspace.epoch(), .other = other, .began = now});
  round.asked_for = shared_partitions(keyspace.owners, context_.self(), other);
  const MerkleTree& tree = context_.local_store.stored().tree(keyspace.id());
  std::string bits(kPartitions / 8, '\0');
  std::uint64_t all = 0;
  for (const std::uint32_t partition : round.asked_for) {
    bits[partition / 8] = static_cast<char>(static_cast<unsigned char>(bits[partition / 8]) |
                                            (1U << (partition % 8)));
    all ^= tree.hash(Level::partition, partition);
  }
  ask(keyspace, round, {.kind = Kind::roots, .number = all, .body = bits});
}

Keyspace* AntiEntropy::keyspace_of_round() {
  Keyspace* const keyspace = round_.has_value() ? context_.find(round_->keyspace) : nullptr;
  return keyspace != nullptr && keyspace->epoch() == round_->epoch &&
                 context_.liveness.is_live(round_->other)
             ? keyspace
             : nullptr;
}

void AntiEntropy::ask(const Keyspace& keyspace, Round& round, Message question) {
  question.id = context_.next_id(Requester::repair);
  round.id = question.id;
  round.asked = question.kind;
  round.requested_at = context_.now();
  round.bytes += question.body.size();
  context_.counters.repair_bytes += question.body.size();
  context_.send(round.other, keyspace, question);
}

// Handles the deepest level first, which keeps the pending lists short.
void AntiEntropy::step() {
  Keyspace* const keyspace = keyspace_of_round();
  if (keyspace == nullptr || round_->id != 0) {
    return;
  }
  Round& round = *round_;
  round.bytes = 0;
  if (!at_level(round.differing, Level::leaf).empty()) {
    base::Status asked;
    if (cold_.attempt(
            context_.environment.engine, [&] { asked = request_records(*keyspace, round); },
            [this] { step(); }) &&
        !asked.has_value()) {
      round_.reset();
    }
    return;
  }
  round.level = at_level(round.differing, Level::branch).empty() ? Level::partition : Level::branch;
  std::deque<std::uint32_t>& differing = at_level(round.differing, round.level);
  if (differing.empty()) {
    ++context_.counters.repair_rounds;
    keyspace->compared_at[round.other] = round.began;
    round_.reset();
    return;
  }
  std::string nodes;
  round.asked_for.clear();
  for (; !differing.empty() && round.asked_for.size() < kNodesAskedMax; differing.pop_front()) {
    round.asked_for.push_back(differing.front());
    base::Writer(nodes).varint(differing.front());
  }
  ask(*keyspace, round,
      {.kind = Kind::children, .number = static_cast<std::uint64_t>(round.level), .body = nodes});
}

base::Status AntiEntropy::request_records(const Keyspace& keyspace, Round& round) {
  OSTRAKA_TRY(context_.local_store.write_out());
  const MerkleTree& tree = context_.local_store.stored().tree(keyspace.id());
  RowIterator rows = context_.local_store.iter(keyspace.id(), RowKind::record);
  std::string leaves;
  std::string hashes;
  // Records omitted from the list are fetched again, which is harmless.
  const RowIterator::Visit list = [&](base::ByteView position, base::ByteView record) {
    base::Writer(hashes).u64(hash_of(codec::key_at(model::Partition::ring, position), record));
    round.bytes += position.size() + record.size();
    return round.bytes < 2 * kListedBytesUsual;
  };
  std::size_t count = 0;
  for (const std::uint32_t leaf : at_level(round.differing, Level::leaf)) {
    if (count == kNodesAskedMax || round.bytes >= kListedBytesUsual) {
      break;
    }
    hashes.clear();
    const std::string from =
        count++ == 0 && !round.resume_from.empty() ? round.resume_from : leaf_begin(leaf);
    if (tree.hash(Level::leaf, leaf) != 0) {
      OSTRAKA_TRY(rows.visit_part(from, leaf_begin(leaf + 1), list));
    }
    base::Writer out(leaves);
    out.varint(leaf);
    out.bytes(hashes);
  }
  OSTRAKA_TRY(rows.all_in_memory());
  ask(keyspace, round, {.kind = Kind::records, .key = round.resume_from, .body = leaves});
  return {};
}

void AntiEntropy::load_records_of(const Message& answer) {
  if (answer.kind == Kind::done && round_.has_value() && round_->id == answer.id &&
      round_->asked == Kind::records) {
    // on_answer() meets any error itself.
    static_cast<void>(context_.local_store.load_all(
        round_->keyspace, parse_pairs(answer.body).value_or(std::vector<Pair>())));
  }
}

void AntiEntropy::on_answer(model::NodeId from, const Message& answer) {
  Keyspace* const keyspace = keyspace_of_round();
  if (keyspace == nullptr || round_->id != answer.id || round_->other != from) {
    return;
  }
  round_->id = 0;
  context_.counters.repair_bytes += answer.body.size();
  if (answer.kind != Kind::done || !take(*keyspace, *round_, answer).has_value()) {
    round_.reset();  // the next round restarts at the roots and finds fewer differences
    return;
  }
  if (round_->asked == Kind::roots) {
    const ClockReading theirs{.wall_ms = static_cast<std::int64_t>(answer.number),
                              .last = base::Reader(answer.key).u64()};
    keyspace->clocks.add(from, theirs, round_->requested_at, context_.now());
  }
  keyspace->taken = round_->asked == Kind::records ? context_.local_store.last() : keyspace->taken;
  timer_->arm(context_.now() + context_.throttle_delay(round_->bytes + answer.body.size()));
}

base::Status AntiEntropy::take(const Keyspace& keyspace, Round& round, const Message& answer) {
  if (round.asked == Kind::records) {
    std::deque<std::uint32_t>& leaves = at_level(round.differing, Level::leaf);
    OSTRAKA_TRY(merge_all(context_, keyspace, answer.body));
    context_.counters.repair_records +=
        parse_pairs(answer.body).value_or(std::vector<Pair>()).size();
    const std::size_t done = std::min<std::size_t>(answer.number, leaves.size());
    leaves.erase(leaves.begin(), leaves.begin() + static_cast<std::ptrdiff_t>(done));
    round.resume_from = answer.key;
    return {};
  }
  if (round.asked == Kind::roots && answer.body.empty()) {
    return {};
  }
  OSTRAKA_TRY(context_.local_store.write_out());
  const MerkleTree& tree = context_.local_store.stored().tree(keyspace.id());
  const bool is_top = round.asked == Kind::roots;
  const Level level = is_top                            ? Level::partition
                      : round.level == Level::partition ? Level::branch
                                                        : Level::leaf;
  const std::uint32_t each = is_top ? 1 : kFanOut;
  base::Reader theirs(answer.body);
  for (const std::uint32_t above : round.asked_for) {
    for (std::uint32_t node = above * each; node < (above + 1) * each; ++node) {
      if (const std::uint64_t hash = theirs.u64(); hash != 0 && hash != tree.hash(level, node)) {
        at_level(round.differing, level).push_back(node);
      }
    }
  }
  return theirs.finished() ? base::Status() : base::fail(base::ErrorCode::malformed);
}

}  // namespace ostraka::leaderless
