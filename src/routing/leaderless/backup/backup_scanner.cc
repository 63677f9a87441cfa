#include "routing/leaderless/backup/backup_scanner.h"

#include "base/hash.h"
#include "codec/leaderless/backup_rows.h"
#include "codec/txn/read_steps.h"
#include "routing/leaderless/repair/merkle_tree.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

namespace ostraka::leaderless {
namespace {

constexpr std::size_t kGatheringsMax = 8;
// Per node and page. A reply ends after the record that reaches this size.
constexpr std::size_t kContributedBytesUsual = 256U << 10;
constexpr std::uint64_t kGatherHints = 0;
constexpr std::uint64_t kGatherOwned = 1;

// Detects differing member lists: a member unknown to the requester may have accepted writes.
std::uint64_t hash_of_members(const Context& context) {
  std::uint64_t all = 0;
  for (const model::Member& member : context.environment.host.members()) {
    std::string id;
    base::Writer(id).u32(member.id.value());
    all ^= base::hash64(id);
  }
  return all;
}

struct Contribution {
  std::string pairs;
  std::string stopped;  // empty: the requested end was reached
};

// Every write that this node has acknowledged was durable, so the engine has it.
base::Result<Contribution> contribute(Context& context, const Keyspace& keyspace,
                                      const Message& request) {
  base::Reader body(request.body);
  const std::uint64_t members = body.u64();
  const base::ByteView end = body.bytes();
  if (!body.finished() || request.number > kGatherOwned) {
    return base::fail(base::ErrorCode::malformed, "request for a page");
  }
  if (members != hash_of_members(context)) {
    return base::fail(base::ErrorCode::stale_epoch, "it knows other members");
  }
  OSTRAKA_TRY(context.local_store.write_out());
  Contribution own;
  const RowIterator::Visit add = [&own](base::ByteView position, base::ByteView record) {
    const bool has_room = own.pairs.size() < kContributedBytesUsual;
    if (has_room) {
      append_pair(own.pairs, position, record);
    }
    return has_room;
  };
  const MerkleTree& tree = context.local_store.stored().tree(keyspace.id());
  RowIterator rows = context.local_store.iter(keyspace.id(), RowKind::record);
  const std::uint32_t last = end.empty() ? kPartitions - 1 : leaf_at(end) / kLeavesOfPartition;
  for (std::uint32_t partition = leaf_at(request.key) / kLeavesOfPartition;
       partition <= last && own.stopped.empty(); ++partition) {
    if (keyspace.owners.has(partition, context.self()) == (request.number == kGatherOwned) &&
        tree.hash(Level::partition, partition) != 0) {
      const std::string from = std::max(std::string(request.key), partition_begin(partition));
      const std::string to = partition == last ? std::string(end) : partition_begin(partition + 1);
      OSTRAKA_ASSIGN(own.stopped, rows.visit_part(from, to, add));
    }
  }
  OSTRAKA_TRY(rows.all_in_memory());
  return own;
}

}  // namespace

base::Status answer_gather(Context& context, const Keyspace& keyspace, model::NodeId from,
                           const Message& request) {
  OSTRAKA_ASSIGN(const Contribution own, contribute(context, keyspace, request));
  context.answer(from, 0, {.id = request.id, .key = own.stopped, .body = own.pairs});
  return {};
}

void BackupScanner::start(const codec::Operation& operation, base::Instant deadline,
                          OnDone on_done) {
  base::Result<Run> run = plan(operation);
  if (!run.has_value()) {
    on_done(std::unexpected(run.error()));
    return;
  }
  // Must end within the grace period. Otherwise the scan could read a hint and miss the tombstone
  // that replaced it.
  run->deadline = std::min(deadline, context_.now() + kBackgroundTimeout);
  run->on_done = std::move(on_done);
  ask(*std::move(run));
}

base::Result<BackupScanner::Run> BackupScanner::plan(const codec::Operation& operation) const {
  const auto step = codec::MvccRowsStep::decode(operation);
  const Keyspace* const keyspace = context_.find(step.keyspace);
  if (is_stopped_ || keyspace == nullptr || runs_.size() >= kGatheringsMax) {
    return base::fail(is_stopped_ ? base::ErrorCode::shutting_down : base::ErrorCode::busy);
  }
  OSTRAKA_ASSIGN(MergedPage page,
                 MergedPage::at(step.position, step.cursor, keyspace->definition.conflicts));
  Run run{.keyspace = keyspace->id(),
          .epoch = keyspace->epoch(),
          .members = hash_of_members(context_),
          .page = std::move(page)};
  for (const model::Member& member : context_.environment.host.members()) {
    if (context_.liveness.is_live(member.id)) {
      run.present.insert(member.id);
    } else {
      run.absent.push_back(member.name);
    }
  }
  const std::string away = fmt::format("away: {}", fmt::join(run.absent, ", "));
  if (!run.absent.empty() && !step.skips_absent_members) {
    return base::fail(base::ErrorCode::no_quorum, away);
  }
  // Otherwise keys whose replicas are all absent would appear deleted.
  for (std::uint32_t i = 0; i < run.page.partitions(); ++i) {
    if (std::ranges::none_of(keyspace->owners.now(run.page.first_partition() + i),
                             [&run](model::NodeId owner) { return run.present.contains(owner); })) {
      return base::fail(base::ErrorCode::no_quorum, "of some keys all owners are " + away);
    }
  }
  return run;
}

void BackupScanner::ask(Run run) {
  const Keyspace* const keyspace = context_.find(run.keyspace);
  if (keyspace == nullptr || keyspace->epoch() != run.epoch) {
    run.on_done(base::fail(base::ErrorCode::stale_epoch, "the ring has changed"));
    return;
  }
  std::string body;
  base::Writer(body).u64(run.members);
  base::Writer(body).bytes(run.page.end());
  const Message question{.kind = Kind::gather,
                         .id = context_.next_id(Requester::backup_scanner),
                         .number = run.are_hints_collected ? kGatherOwned : kGatherHints,
                         .key = run.page.begin(),
                         .body = body};
  base::Result<Contribution> own;
  if (!run.cold.attempt(
          context_.environment.engine, [&] { own = contribute(context_, *keyspace, question); },
          [this, id = question.id] { on_fetched(id); })) {
    run.awaited = {context_.self()};
    runs_.emplace(question.id, std::move(run));
    return;
  }
  const base::Status added = own.has_value()
                                 ? run.page.add(own->pairs, own->stopped, context_.wall_ms())
                                 : std::unexpected(own.error());
  if (!added.has_value()) {
    run.on_done(missing(context_.self(), added.error().to_string()));
    return;
  }
  run.awaited = run.present;
  run.awaited.erase(context_.self());
  for (const model::NodeId node : run.awaited) {
    context_.send(node, *keyspace, question);
  }
  if (run.awaited.empty()) {
    proceed(std::move(run));
  } else {
    runs_.emplace(question.id, std::move(run));
  }
}

void BackupScanner::on_fetched(std::uint64_t id) {
  // After the deadline, tick() ends the run.
  if (const auto at = runs_.find(id); at != runs_.end() && context_.now() < at->second.deadline) {
    ask(std::move(runs_.extract(at).mapped()));
  }
}

void BackupScanner::proceed(Run run) {
  if (!std::exchange(run.are_hints_collected, true)) {
    ask(std::move(run));
    return;
  }
  std::string encoded;
  codec::ResultWriter results(encoded);
  run.page.write(std::move(run.absent), results);
  run.on_done(std::move(encoded));
}

void BackupScanner::on_answer(model::NodeId from, const Message& answer) {
  const auto at = runs_.find(answer.id);
  if (at == runs_.end() || context_.now() >= at->second.deadline ||
      !at->second.awaited.contains(from)) {
    return;
  }
  const base::Status added = answer.kind == Kind::done
                                 ? at->second.page.add(answer.body, answer.key, context_.wall_ms())
                                 : std::unexpected(error_in(answer));
  at->second.awaited.erase(from);
  if (!added.has_value()) {
    runs_.extract(at).mapped().on_done(missing(from, added.error().to_string()));
  } else if (at->second.awaited.empty()) {
    proceed(std::move(runs_.extract(at).mapped()));
  }
}

void BackupScanner::tick() {
  const auto is_away = [this](model::NodeId node) { return !context_.liveness.is_live(node); };
  // A callback may start another run.
  for (auto at = runs_.begin(); at != runs_.end();) {
    const std::uint64_t id = at->first;
    const std::set<model::NodeId>& awaited = at->second.awaited;
    const auto away = std::ranges::find_if(awaited, is_away);
    if (away != awaited.end() || context_.now() >= at->second.deadline) {
      const model::NodeId silent = away != awaited.end() ? *away : *awaited.begin();
      runs_.extract(at).mapped().on_done(missing(silent, "no answer"));
    }
    at = runs_.upper_bound(id);
  }
}

void BackupScanner::stop() {
  is_stopped_ = true;
  for (auto& [id, run] : std::exchange(runs_, {})) {
    run.on_done(base::fail(base::ErrorCode::shutting_down));
  }
}

std::unexpected<base::Error> BackupScanner::missing(model::NodeId node,
                                                    const std::string& why) const {
  const std::vector<model::Member>& members = context_.environment.host.members();
  const auto member = std::ranges::find(members, node, &model::Member::id);
  return base::fail(
      base::ErrorCode::no_quorum,
      fmt::format("{}: {}", member == members.end() ? "a former member" : member->name, why));
}

}  // namespace ostraka::leaderless
