#include "routing/leaderless/requests/coordinator.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "codec/command/result_value.h"
#include "routing/leaderless/repair/merkle_tree.h"
#include "routing/leaderless/requests/key_commands.h"
#include "routing/leaderless/requests/key_scan.h"

#include <algorithm>

namespace ostraka::leaderless {
namespace {

constexpr std::size_t kRunsMax = 16'384;
constexpr std::size_t kRunBytesMax = 128U << 20;
// No request lasts longer, whatever the client's deadline. Options::grace relies on this.
constexpr base::Duration kRunMax = base::Duration::seconds(5);
// Long enough for a reset connection to be re-established.
constexpr base::Duration kQuorumTimeout = base::Duration::milliseconds(300);
// Within this time after its start, a node may simply not have connected to the others yet.
constexpr base::Duration kStartupGrace = base::Duration::seconds(1);

std::size_t bytes_of(const Request& request) {
  return request.operation.key.size() + request.operation.value.size();
}

// A replica's last refusal explains the failure better than no_quorum, unless it is stale_epoch.
base::Error reason_of_failure(const std::optional<base::Error>& refusal) {
  const bool is_of_disk = refusal.has_value() && refusal->code != base::ErrorCode::stale_epoch &&
                          base::certainty_of(refusal->code) == base::Certainty::definite;
  return is_of_disk ? *refusal : base::Error{base::ErrorCode::no_quorum, {}};
}

base::Error was_dropped() { return {base::ErrorCode::not_found, "the keyspace was dropped"}; }

}  // namespace

void Coordinator::start(Request request, OnDone on_done) {
  const base::Instant now = context_.now();
  const codec::Operation& operation = request.operation;
  if (is_gathering(operation)) {
    backup_scanner_.start(operation, request.deadline,
                          [done = std::move(on_done)](base::Result<std::string> page) mutable {
                            done(std::move(page), {});
                          });
    return;
  }
  if (!is_of_one_key(operation) && !is_scan(operation)) {
    on_done(base::fail(base::ErrorCode::unsupported, "in a leaderless keyspace"), {});
    return;
  }
  if (is_stopped_ || now >= request.deadline || runs_.size() >= kRunsMax ||
      bytes_ >= kRunBytesMax) {
    on_done(base::fail(is_stopped_ ? base::ErrorCode::shutting_down : base::ErrorCode::busy), {});
    return;
  }
  request.deadline = std::min(request.deadline, now + kRunMax);
  bytes_ += bytes_of(request);
  const std::uint32_t leaf = is_scan(operation) ? leaf_at(operation.key) : leaf_of(operation.key);
  begin(runs_.emplace_hint(runs_.end(), context_.next_id(Requester::coordinator),
                           Run{.request = std::move(request),
                               .on_done = std::move(on_done),
                               .partition = leaf / kLeavesOfPartition,
                               .began = now}));
}

Coordinator::At Coordinator::renumber(At at) {
  Runs::node_type run = runs_.extract(at);
  run.key() = context_.next_id(Requester::coordinator);
  run.mapped().requested_at = context_.now();
  if (run.mapped().cold.is_waiting()) {
    run.mapped().cold.cancel();  // its callback names the old identifier
  }
  return runs_.insert(runs_.end(), std::move(run));
}

// Visits the runs that exist now. `work` may end any run and start new ones.
void Coordinator::for_each_run(const std::function<void(At)>& work) {
  const std::uint64_t last = runs_.empty() ? 0 : runs_.rbegin()->first;
  for (auto at = runs_.begin(); at != runs_.end() && at->first <= last;) {
    const std::uint64_t id = at->first;
    work(at);
    at = runs_.upper_bound(id);
  }
}

Keyspace& Coordinator::keyspace_of(const Run& run) const {
  Keyspace* const keyspace = context_.find(run.request.operation.keyspace);
  OSTRAKA_ASSERT(keyspace != nullptr, "requests end when their keyspace is dropped");
  return *keyspace;
}

void Coordinator::begin(At at) {
  at = renumber(at);
  Run& run = at->second;
  OSTRAKA_ASSERT(run.phase != Phase::writing, "a write that was made is never made again");
  run.phase = Phase::resting;
  const Keyspace* const keyspace = context_.find(run.request.operation.keyspace);
  if (keyspace == nullptr) {
    give_up(at, {base::ErrorCode::busy, "this node cannot read its copy of the keyspace"});
  } else if (const model::NodeId other = better_coordinator(run, *keyspace); !other.is_none()) {
    forward(at, *keyspace, other);
  } else if (!is_scan(run.request.operation)) {
    begin_reading(at, *keyspace);
  } else if (is_among(keyspace->owners.now(run.partition), context_.self())) {
    run.phase = Phase::scanning;
    awaiting_puts_.emplace_back(suspended_.next_number(), at->first);
    on_resumed();
  }
}

// A scan waits for the local disk: the client's last write may be durable only on other replicas,
// and may even be suspended here.
void Coordinator::on_resumed() {
  if (awaiting_puts_.empty()) {
    return;
  }
  const std::uint64_t oldest = suspended_.oldest_put();
  std::erase_if(awaiting_puts_, [&](const std::pair<std::uint64_t, std::uint64_t>& each) {
    if (each.first <= oldest) {
      awaiting_disk_.emplace_back(context_.local_store.last(), each.second);
    }
    return each.first <= oldest || !runs_.contains(each.second);
  });
  on_durable();
}

template <typename Read>
bool Coordinator::has_read(At at, Read read) {
  port::ColdRead& cold = at->second.cold;
  return !cold.is_waiting() && cold.attempt(context_.environment.engine, read,
                                            [this, id = at->first] { on_fetched(id); });
}

// The record may have left the cache during the read round. Its user meets any error itself.
bool Coordinator::has_own_record(At at) {
  const codec::Operation& operation = at->second.request.operation;
  return has_read(
      at, [&] { static_cast<void>(context_.local_store.find(operation.keyspace, operation.key)); });
}

void Coordinator::on_fetched(std::uint64_t id) {
  const auto at = runs_.find(id);
  OSTRAKA_ASSERT(at != runs_.end(), "a run that ends or is renumbered cancels its fetch");
  if (at->second.phase == Phase::scanning) {
    scan(at);
  } else if (at->second.phase == Phase::fetching) {
    begin(at);
  } else {
    advance(at);
  }
}

void Coordinator::scan(At at) {
  const Run& run = at->second;
  base::Result<std::string> page;
  if (has_read(at, [&] { page = scan_keys(context_, keyspace_of(run), run.request.operation); })) {
    finish(at, std::move(page), {.owners = 1, .fallback_replicas = 0});
  }
}

void Coordinator::begin_reading(At at, const Keyspace& keyspace) {
  Run& run = at->second;
  base::Result<const CachedRecord*> kept;
  if (!has_read(at, [&] {
        kept = context_.local_store.find(keyspace.id(), run.request.operation.key);
      })) {
    run.phase = Phase::fetching;
    return;
  }
  base::Result<Record> record =
      kept.has_value() ? decode_record((*kept)->bytes) : std::unexpected(kept.error());
  if (!record.has_value()) {
    give_up(at, {base::ErrorCode::busy, "this node's copy: " + record.error().to_string()});
    return;
  }
  run.phase = Phase::reading;
  run.kept = **kept;
  run.record = *std::move(record);
  run.floor.reset();
  if (may_write(run.request) && run.may_fold) {
    const std::int64_t old_ms = context_.wall_ms() - context_.options.actor_age.as_milliseconds();
    run.floor =
        floor_for(run.record.seen,
                  static_cast<HlcTimestamp>(std::max<std::int64_t>(old_ms, 0)) * kTimestampsPerMs);
    run.floor = run.floor.has_value() && context_.is_stable(keyspace) ? run.floor : std::nullopt;
  }
  run.quorum.start_round(keyspace.owners, run.partition,
                         run.floor.has_value() ? router::ConsistencyLevel::all : run.request.level,
                         keyspace.definition.reads(), context_.self());
  if (!run.request.grantor.is_none()) {
    request_lease(at, keyspace);
  }
  advance(at);
}

void Coordinator::begin_storing(At at, const Keyspace& keyspace) {
  at = renumber(at);
  Run& run = at->second;
  OSTRAKA_ASSERT(run.phase > Phase::reading, "a record is read before it is stored");
  const Definition& definition = keyspace.definition;
  run.quorum.start_round(keyspace.owners, run.partition, run.request.level,
                         run.phase == Phase::writing ? definition.writes() : definition.reads(),
                         context_.self());
  advance(at);
}

QuorumStatus Coordinator::select_participants(Run& run, const Keyspace& keyspace) const {
  for (Participant& participant : run.quorum.participants()) {
    participant.is_live = context_.liveness.is_live(participant.node);
  }
  QuorumStatus status = run.quorum.status();
  if (status.missing == 0 || !run.quorum.is_sloppy() ||
      context_.now() - context_.started_at < kStartupGrace) [[likely]] {
    return status;
  }
  std::vector<model::NodeId> others = keyspace.owners.preference(run.partition);
  // A node that has left the ring may be removed at any time, and its hints would be lost with it.
  if (keyspace.owners.stays(context_.self())) {
    others.insert(others.begin(), context_.self());
  }
  for (const model::NodeId node : others) {
    if (status.missing > 0 && context_.liveness.is_live(node) && run.quorum.find(node) == nullptr) {
      run.quorum.add_fallback_replica(node);
      status = run.quorum.status();
    }
  }
  return status;
}

void Coordinator::advance(At at) {
  Run& run = at->second;
  OSTRAKA_ASSERT(run.phase >= Phase::reading, "only these phases have a quorum");
  Keyspace& keyspace = keyspace_of(run);
  QuorumStatus status = select_participants(run, keyspace);
  Participant* const own = run.quorum.find(context_.self());
  if (own != nullptr && own->answer == Answer::unasked &&
      (run.phase == Phase::reading || has_own_record(at))) {
    request_local(at, keyspace, *own);
    status = run.quorum.status();
  }
  if (run.phase != Phase::reading || own == nullptr || !run.quorum.needs_only(*own)) {
    request_remote(at, keyspace);
  }
  const bool is_hasty =
      run.phase == Phase::repairing && planted(base::PlantedBug::leaderless_repair_after_reply);
  if (!status.is_reached && !is_hasty) {
    return;
  }
  if (run.phase != Phase::reading) {
    succeed(at, status.reached);
  } else if ((!may_write(run.request) || has_own_record(at)) && !lacks_lease(run)) {
    on_read(at, keyspace, status.reached);
  }
}

// The record that a write reads need not be durable, because the write includes it.
void Coordinator::request_local(At at, const Keyspace& keyspace, Participant& participant) {
  Run& run = at->second;
  base::Result<Ticket> ticket = may_write(run.request) ? 0 : run.kept.ticket;
  if (run.phase != Phase::reading) {
    ticket = context_.local_store.merge_in(keyspace.id(), keyspace.definition.conflicts,
                                           run.request.operation.key, run.kept.bytes);
  }
  participant.hash = run.kept.hash;
  if (!ticket.has_value()) {
    participant.answer = Answer::refused;
    run.refusal = ticket.error();
  } else if (*ticket <= context_.local_store.durable()) {
    participant.answer = Answer::given;
  } else {
    participant.answer = Answer::awaited;
    awaiting_disk_.emplace_back(*ticket, at->first);
  }
}

// Asks all live participants at once, so that no request waits for a node that has just failed.
void Coordinator::request_remote(At at, const Keyspace& keyspace) {
  Run& run = at->second;
  Message question{.kind = Kind::put, .id = at->first, .key = run.request.operation.key};
  if (run.phase == Phase::reading) {
    question.kind = may_write(run.request) ? Kind::peek : Kind::read;
    question.number = run.kept.hash;
  } else {
    question.body = run.kept.bytes;
    const Participant* const own = run.quorum.find(context_.self());
    question.is_low_priority = own != nullptr && run.quorum.needs_only(*own);
  }
  for (Participant& participant : run.quorum.participants()) {
    if (participant.answer == Answer::unasked && participant.is_live &&
        participant.node != context_.self()) {
      participant.answer = Answer::awaited;
      context_.send(participant.node, keyspace, question);
    }
  }
}

void Coordinator::on_answer(model::NodeId from, const Message& answer) {
  const auto at = runs_.find(answer.id);
  if (at == runs_.end() || at->second.phase == Phase::resting) {
    return;
  }
  Run& run = at->second;
  if (run.phase == Phase::forwarded) {
    on_forwarded_answer(at, answer);
    return;
  }
  Participant* const participant = run.quorum.find(from);
  if (participant == nullptr || participant->answer == Answer::given) {
    return;
  }
  base::Result<Record> record =
      answer.kind == Kind::done ? decode_record(answer.body) : std::unexpected(error_in(answer));
  participant->answer = record.has_value() ? Answer::given : Answer::refused;
  participant->hash = answer.number;
  if (!record.has_value()) {
    run.refusal = std::move(record).error();
  } else if (!answer.body.empty()) {
    merge_at(run.record, *std::move(record), keyspace_of(run).definition.conflicts,
             context_.wall_ms());
  }
  advance(at);
}

void Coordinator::on_durable() {
  const Ticket durable = context_.local_store.durable();
  std::vector<std::uint64_t> due;
  std::erase_if(awaiting_disk_, [&](const std::pair<Ticket, std::uint64_t>& each) {
    if (each.first <= durable) {
      due.push_back(each.second);
    }
    return each.first <= durable;
  });
  for (const std::uint64_t id : due) {
    const auto at = runs_.find(id);
    if (at == runs_.end()) {
      continue;
    }
    if (at->second.phase == Phase::scanning) {
      scan(at);
    } else {
      Participant* const own = at->second.quorum.find(context_.self());
      OSTRAKA_ASSERT(own != nullptr, "only a round that includes this node waits for its disk");
      own->answer = Answer::given;
      advance(at);
    }
  }
}

void Coordinator::on_read(At at, Keyspace& keyspace, router::QuorumAcks reached) {
  Run& run = at->second;
  const codec::Operation& operation = run.request.operation;
  if (may_write(run.request)) {
    const base::Result<bool> has_written = write(run, keyspace);
    if (!has_written.has_value()) {
      give_up(at, has_written.error());
      return;
    }
    if (*has_written) {
      run.phase = Phase::writing;
      begin_storing(at, keyspace);
      return;
    }
  } else {
    codec::ResultWriter results(run.results);
    carry_out(operation, {.dot = {}, .now_ms = context_.wall_ms()}, run.record, results);
  }
  const bool are_equal =
      std::ranges::all_of(run.quorum.participants(), [&run](const Participant& participant) {
        return participant.answer != Answer::given || participant.hash == run.kept.hash;
      });
  // For a session, equal replicas may still lack what the reply reveals: that the key has expired,
  // or a durable copy of what a no-op write has read.
  const bool has_new_information =
      is_of_session(run.request.level) && (note_expiry(run.record, context_.wall_ms()) ||
                                           (may_write(run.request) && run.record != Record()));
  if (are_equal && !has_new_information) {
    succeed(at, reached);
    return;
  }
  // Read repair. Without it, the next read of other replicas could miss what this read returned.
  context_.counters.read_repairs += are_equal ? 0 : 1;
  run.kept.bytes = encode(run.record);
  run.phase = Phase::repairing;
  begin_storing(at, keyspace);
}

// Checked before the write is made, while the error can still be definite.
base::Status Coordinator::check_write_quorum(const Run& run, const Keyspace& keyspace) const {
  const UsualQuorum reads = keyspace.definition.reads();
  const UsualQuorum writes = keyspace.definition.writes();
  if (writes.now <= reads.now && writes.next <= reads.next && run.unable.empty()) {
    return {};
  }
  Run dry_run{.request = {}, .on_done = {}, .partition = run.partition};
  dry_run.quorum.start_round(keyspace.owners, run.partition, run.request.level, writes,
                             context_.self());
  for (Participant& participant : dry_run.quorum.participants()) {
    participant.answer =
        is_among(run.unable, participant.node) ? Answer::refused : participant.answer;
  }
  if (select_participants(dry_run, keyspace).missing == 0) {
    return {};
  }
  ++context_.counters.without_quorum;
  return std::unexpected(run.unable.empty() ? base::Error{base::ErrorCode::no_quorum, {}}
                                            : reason_of_failure(run.refusal));
}

// Returns false if the operation changes nothing. After an error nothing was written.
base::Result<bool> Coordinator::write(Run& run, Keyspace& keyspace) {
  const codec::Operation& operation = run.request.operation;
  const model::ConflictRule rule = keyspace.definition.conflicts;
  OSTRAKA_ASSERT(run.phase == Phase::reading, "a write follows its read");
  OSTRAKA_TRY(check_write_quorum(run, keyspace));
  OSTRAKA_TRY(context_.local_store.has_room());
  // The new dot covers all earlier dots of its actor, so the current local record must be merged.
  OSTRAKA_ASSIGN(const CachedRecord* const kept,
                 context_.local_store.find(keyspace.id(), operation.key));
  if (kept->hash != run.kept.hash) {
    OSTRAKA_ASSIGN(Record here, decode_record(kept->bytes));
    merge_at(run.record, std::move(here), rule, context_.wall_ms());
  }
  const Writing writing{.dot = context_.next_dot(keyspace, run.partition, run.record),
                        .now_ms = context_.wall_ms(),
                        .rule = rule,
                        .clock_skew_ms = context_.options.actor_age.as_milliseconds()};
  codec::ResultWriter results(run.results);
  if (!carry_out(operation, writing, run.record, results)) {
    return false;
  }
  if (run.floor.has_value() && context_.is_stable(keyspace)) {
    run.record.seen.raise_floor(*run.floor);
    ++context_.counters.folded;
  }
  if (!is_well_formed(run.record)) {
    return base::fail(base::ErrorCode::malformed, "the record that this write would leave");
  }
  OSTRAKA_ASSERT(run.record.highest_timestamp() >= writing.dot.timestamp,
                 "the record has the version of this write, so its actor never uses it again");
  keyspace.writer.last = run.record.highest_timestamp();
  run.kept.bytes = encode(run.record);
  OSTRAKA_TRY(context_.local_store.put(keyspace.id(), operation.key, run.kept.bytes));
  return true;
}

void Coordinator::on_connection(model::NodeId node) {
  for_each_run([this, node](At at) {
    Run& run = at->second;
    Participant* const participant = run.phase >= Phase::reading ? run.quorum.find(node) : nullptr;
    if (participant != nullptr && participant->answer != Answer::given) {
      participant->answer = Answer::unasked;
      advance(at);
    } else if (run.phase == Phase::forwarded && run.forwarding.to == node) {
      on_coordinator_lost(at);
    }
  });
}

// Replies from the previous epoch do not count, because their senders may no longer be owners.
void Coordinator::on_defined(model::KeyspaceId keyspace) {
  for_each_run([this, keyspace](At at) {
    const Run& run = at->second;
    if (run.request.operation.keyspace != keyspace) {
      return;
    }
    const Keyspace* const now = context_.find(keyspace);
    if (now == nullptr) {
      finish(at, std::unexpected(was_dropped()), {});
    } else if (run.phase > Phase::reading) {
      begin_storing(at, *now);
    } else if (run.phase != Phase::forwarded) {
      begin(at);
    }
  });
}

void Coordinator::tick() {
  for_each_run([this](At at) { advance_run(at); });
}

void Coordinator::advance_run(At at) {
  Run& run = at->second;
  if (run.phase == Phase::forwarded) {
    check_forwarded(at);
    return;
  }
  const base::Instant now = context_.now();
  const Keyspace& keyspace = keyspace_of(run);
  const bool is_overdue = now - run.requested_at >= kRetryInterval;
  const bool lacks_nodes =
      run.phase >= Phase::reading && select_participants(run, keyspace).missing > 0;
  if (run.cold.is_waiting() && now >= run.request.deadline) {
    give_up(at, {base::ErrorCode::busy, "the disk does not keep up"});
  } else if (run.phase == Phase::reading && run.floor.has_value() && (lacks_nodes || is_overdue)) {
    run.may_fold = false;
    begin(at);
  } else if (now >= run.request.deadline || (lacks_nodes && now - run.began >= kQuorumTimeout) ||
             (run.phase == Phase::resting && now - run.began >= kStartupGrace)) {
    ++context_.counters.without_quorum;
    give_up(at, reason_of_failure(run.refusal));
  } else if (run.phase == Phase::resting ||
             (run.phase == Phase::reading && (lacks_nodes || has_waited_for_lease(run)))) {
    begin(at);
  } else if (run.phase >= Phase::reading) {
    for (Participant& participant : run.quorum.participants()) {
      const bool is_lost =
          participant.answer == Answer::awaited && participant.node != context_.self();
      if (is_overdue && (is_lost || participant.answer == Answer::refused)) {
        participant.answer = Answer::unasked;
      }
    }
    run.requested_at = is_overdue ? now : run.requested_at;
    advance(at);
  }
}

void Coordinator::stop() {
  is_stopped_ = true;
  for_each_run([this](At at) { give_up(at, {base::ErrorCode::shutting_down, {}}); });
}

// A write that any replica has is not rolled back: repair spreads it to the others.
void Coordinator::give_up(At at, const base::Error& reason) {
  const Run& run = at->second;
  const bool may_be_done = run.phase == Phase::writing ||
                           (run.phase == Phase::forwarded && run.forwarding.may_have_written);
  finish(at,
         may_be_done ? base::fail(base::ErrorCode::unknown_outcome, reason.to_string())
                     : std::unexpected(reason),
         {});
}

void Coordinator::succeed(At at, router::QuorumAcks reached) {
  OSTRAKA_ASSERT(!at->second.results.empty(), "a request that succeeds has a result");
  Counters& counters = context_.counters;
  const bool has_written = at->second.phase == Phase::writing;
  ++(has_written ? counters.writes : counters.reads);
  (has_written ? counters.sloppy_writes : counters.sloppy_reads) +=
      reached.fallback_replicas > 0 ? 1 : 0;
  finish(at, std::move(at->second.results), reached);
}

void Coordinator::finish(At at, base::Result<std::string> results, router::QuorumAcks reached) {
  const Runs::node_type ended = runs_.extract(at);
  OSTRAKA_ASSERT(bytes_ >= bytes_of(ended.mapped().request), "each request is counted once");
  bytes_ -= bytes_of(ended.mapped().request);
  ended.mapped().on_done(std::move(results), reached);
}

}  // namespace ostraka::leaderless
