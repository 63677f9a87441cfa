#include "routing/leaderless/service.h"

#include "base/assert.h"
#include "routing/leaderless/backup/backup_scanner.h"
#include "routing/leaderless/internal/context.h"
#include "routing/leaderless/membership/gossip.h"
#include "routing/leaderless/repair/anti_entropy.h"
#include "routing/leaderless/repair/hinted_handoff.h"
#include "routing/leaderless/repair/merkle_tree.h"
#include "routing/leaderless/repair/tombstone_collector.h"
#include "routing/leaderless/requests/client_session.h"
#include "routing/leaderless/requests/coordinator.h"
#include "routing/leaderless/requests/responder.h"
#include "routing/leaderless/requests/suspended_messages.h"

#include <algorithm>
#include <array>
#include <map>
#include <span>
#include <utility>

namespace ostraka::leaderless {
namespace {

constexpr base::Duration kServiceTickInterval = base::Duration::milliseconds(50);
// This many messages of a frame have their records prefetched together.
constexpr std::size_t kMessagesAtOnce = 16;

}  // namespace

class Service::Impl {
 public:
  Impl(const Environment& environment, const Options& options)
      : context(environment, options,
                {.added = [this] { ask_for_turn_end(); },
                 .durable = [this] { on_durable(); },
                 .lost = [this] { on_lost(); }}),
        timer_(environment.executor.make_timer([this] { tick(); })) {}

  void follow(const model::Directory& directory);
  void take_definitions();
  void on_message(model::NodeId from, const Message& message);
  void on_connection(model::NodeId node, bool is_up);
  void stop();

  Context context;
  BackupScanner backup_scanner{context};
  SuspendedMessages suspended{
      context, [this](model::NodeId from, const Message& message) { on_message(from, message); },
      [this] { coordinator.on_resumed(); }};
  Coordinator coordinator{context, backup_scanner, suspended};
  // The definitions in the directory, kept even after the local store has accepted them.
  std::map<model::KeyspaceId, Definition> listed;
  Gossip gossip{context};

 private:
  [[nodiscard]] bool was_dropped(model::KeyspaceId id) const {
    return id < next_keyspace_ && !listed.contains(id);
  }
  void adopt(Definition definition);
  void on_answer(model::NodeId from, const Message& answer);
  void ask_for_turn_end();
  void on_durable();
  void on_lost();
  void tick();

  AntiEntropy anti_entropy_{context};
  HintedHandoff hand_off_{context};
  TombstoneCollector tombstone_collector_{context};
  model::KeyspaceId next_keyspace_;  // from the directory
  // `context` has all definitions from the local store at start-up and from `listed`.
  bool has_definitions_ = false;
  bool has_restored_ = false;
  bool must_define_again_ = false;
  bool is_looking_ = false;
  bool is_stopped_ = false;
  std::unique_ptr<port::Timer> timer_;
  std::shared_ptr<bool> is_turn_end_asked_ = std::make_shared<bool>(false);
};

void Service::Impl::follow(const model::Directory& directory) {
  listed.clear();
  next_keyspace_ = directory.next_keyspace;
  for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
    if (keyspace.replication.kind == model::ReplicationKind::leaderless) {
      // A keyspace with an unreadable definition is not served, but does not count as dropped.
      listed[keyspace.id] = parse_definition(keyspace).value_or(Definition());
    }
  }
  has_definitions_ = false;
  take_definitions();
}

void Service::Impl::take_definitions() {
  if (!has_definitions_ && !is_stopped_ && context.local_store.ready().has_value()) {
    has_definitions_ = true;
    if (!std::exchange(has_restored_, true)) {
      for (const auto& [id, encoded] : context.local_store.stored().definitions()) {
        if (base::Result<Definition> stored = decode_definition(encoded); stored.has_value()) {
          context.keyspaces.try_emplace(id, *std::move(stored)).first->second.known_since =
              context.now();
        }
      }
    }
    for (auto at = context.keyspaces.begin(); at != context.keyspaces.end();) {
      const model::KeyspaceId id = (at++)->first;
      if (was_dropped(id)) {
        context.keyspaces.erase(id);
        context.local_store.drop(id);
        coordinator.on_defined(id);
      }
    }
    for (const auto& [id, definition] : listed) {
      if (definition.id == id) {
        adopt(definition);
        context.find(id)->is_listed = true;
      }
    }
  }
  const bool has_work =
      !listed.empty() || !context.keyspaces.empty() || !context.local_store.is_idle();
  if (has_work && !is_stopped_ && !std::exchange(is_looking_, true)) {
    timer_->arm(context.now());
  }
}

// A definition from any node is trusted, because the meta shard has committed every epoch.
void Service::Impl::adopt(Definition definition) {
  const model::KeyspaceId id = definition.id;
  Keyspace* const known = context.find(id);
  if (known != nullptr && known->epoch() >= definition.layout.epoch) {
    return;
  }
  Keyspace fresh(std::move(definition));
  fresh.defined = context.local_store.define(id, encode(fresh.definition));
  OSTRAKA_ASSERT(known == nullptr || fresh.defined >= known->defined,
                 "an epoch is logged after all writes of the epoch before");
  fresh.known_since = context.now();
  if (known != nullptr) {
    fresh.is_listed = known->is_listed;
    fresh.writer = std::move(known->writer);
    fresh.clocks = std::move(known->clocks);
  }
  gossip.on_defined(context.keyspaces.insert_or_assign(id, std::move(fresh)).first->second);
  anti_entropy_.hurry();
  hand_off_.hurry();
  coordinator.on_defined(id);
}

void Service::Impl::on_message(model::NodeId from, const Message& message) {
  if (is_stopped_) {
    return;
  }
  if (message.kind == Kind::done || message.kind == Kind::refused) {
    context.liveness.on_answered(from);
    on_answer(from, message);
  } else if (message.kind == Kind::lease_request) {
    coordinator.on_lease_request(from, message);
  } else if (message.kind == Kind::lease_reply) {
    context.liveness.on_answered(from);
    coordinator.on_lease_reply(from, message);
  } else if (message.kind == Kind::gossip) {
    gossip.on_packet(from, message);
  } else if (message.kind == Kind::stability_report) {
    gossip.on_stability_report(from, message);
  } else if (message.kind == Kind::define) {
    base::Result<Definition> told = decode_definition(message.body);
    if (told.has_value() && has_restored_ && !was_dropped(told->id)) {
      adopt(*std::move(told));
      take_definitions();
    }
  } else if (Keyspace* const keyspace = context.find(message.keyspace);
             keyspace == nullptr || keyspace->epoch() != message.epoch) {
    // Epoch fencing: a new owner is sure to find everything that this node has accepted.
    context.refuse(from, message.id, {base::ErrorCode::stale_epoch, {}});
  } else if (message.kind == Kind::forward) {
    coordinator.on_forward(from, message);
  } else if (base::Status done; suspended.attempt(from, message, [&] {
               done = respond(context, *keyspace, from, message);
             }) && !done.has_value()) {
    context.refuse(from, message.id, done.error());
  }
}

void Service::Impl::on_answer(model::NodeId from, const Message& answer) {
  switch (static_cast<Requester>(answer.id % (1U << kRequesterBits))) {
    case Requester::coordinator:
      coordinator.on_answer(from, answer);
      return;
    case Requester::repair:
      if (suspended.attempt(from, answer, [&] { anti_entropy_.load_records_of(answer); })) {
        anti_entropy_.on_answer(from, answer);
      }
      return;
    case Requester::hand_off:
      hand_off_.on_answer(from, answer);
      return;
    case Requester::tombstone_collector:
      tombstone_collector_.on_answer(from, answer);
      return;
    case Requester::backup_scanner:
      backup_scanner.on_answer(from, answer);
      return;
  }
}

void Service::Impl::on_connection(model::NodeId node, bool is_up) {
  gossip.on_connection(node, is_up);
  anti_entropy_.hurry();
  hand_off_.hurry();
  coordinator.on_connection(node);
}

void Service::Impl::ask_for_turn_end() {
  if (std::exchange(*is_turn_end_asked_, true)) {
    return;
  }
  context.environment.executor.post_end_of_turn(
      [this, asked = std::weak_ptr<bool>(is_turn_end_asked_)] {
        if (const std::shared_ptr<bool> still = asked.lock()) {
          *still = false;
          context.outbox.flush();
          context.local_store.seal();
        }
      });
}

void Service::Impl::on_durable() {
  context.outbox.on_durable(context.local_store.durable());
  coordinator.on_durable();
}

void Service::Impl::on_lost() {
  context.actor = context.new_actor();
  for (auto& [id, keyspace] : context.keyspaces) {
    keyspace.writer.actors.clear();
    keyspace.compared_at.clear();
  }
  must_define_again_ = true;
}

void Service::Impl::tick() {
  take_definitions();
  context.local_store.tick();
  if (std::exchange(must_define_again_, false)) {
    for (const auto& [id, keyspace] : context.keyspaces) {
      context.local_store.define(id, encode(keyspace.definition));
    }
  }
  gossip.tick();
  coordinator.tick();
  anti_entropy_.tick();
  hand_off_.tick();
  tombstone_collector_.tick();
  backup_scanner.tick();
  is_looking_ = !listed.empty() || !context.keyspaces.empty() || !context.local_store.is_idle();
  if (is_looking_) {
    timer_->arm(context.now() + kServiceTickInterval);
  }
}

void Service::Impl::stop() {
  is_stopped_ = true;
  timer_->disarm();
  gossip.stop();
  anti_entropy_.stop();
  hand_off_.stop();
  tombstone_collector_.stop();
  suspended.clear();
  coordinator.stop();
  backup_scanner.stop();
  context.outbox.flush_low_priority();
}

Service::Service(const Environment& environment, const Options& options)
    : impl_(std::make_unique<Impl>(environment, options)) {}

Service::~Service() = default;

base::Status Service::open() {
  OSTRAKA_TRY(impl_->context.local_store.open());
  impl_->take_definitions();
  return {};
}

void Service::follow(const model::Directory& directory) { impl_->follow(directory); }

void Service::stop() { impl_->stop(); }

bool Service::serves(model::KeyspaceId keyspace) const { return impl_->listed.contains(keyspace); }

std::unique_ptr<router::Session> Service::open_session() {
  return std::make_unique<ClientSession>(impl_->context, impl_->coordinator);
}

void Service::on_frame(model::NodeId from, base::ByteView body) {
  base::Reader frame(body);
  std::array<Message, kMessagesAtOnce> messages;
  for (std::size_t count = messages.size(); count == messages.size();) {
    for (count = 0; count < messages.size() && take_message(frame, messages.at(count));) {
      ++count;
    }
    const std::span<const Message> taken = std::span(messages).first(count);
    impl_->context.local_store.expect(taken);
    for (const Message& message : taken) {
      impl_->on_message(from, message);
    }
  }
}

void Service::on_connection(model::NodeId node, bool is_up) { impl_->on_connection(node, is_up); }

bool Service::is_live(model::NodeId node) const { return impl_->context.liveness.is_live(node); }

std::string_view Service::gossip_of(model::NodeId node) const {
  const protocol::swim::Swim* const swim = impl_->gossip.swim();
  const protocol::swim::Rumour* const believed =
      swim != nullptr ? swim->view().find(node) : nullptr;
  return believed != nullptr ? name_of(believed->state) : "unknown";
}

std::optional<NodeState> Service::state_of(model::KeyspaceId keyspace, model::NodeId node) const {
  const Keyspace* const known = impl_->context.find(keyspace);
  if (known == nullptr) {
    return std::nullopt;
  }
  const auto found = known->reports.find(node);
  if (found == known->reports.end() || !is_live(node)) {
    return std::nullopt;
  }
  const auto witness = known->peer_stability.find(node);
  return NodeState{.epoch = found->second.epoch,
                   .is_filled = found->second.is_filled,
                   .has_hints = found->second.has_hints,
                   .is_listed = found->second.is_listed,
                   .denies_hints = witness != known->peer_stability.end() &&
                                   witness->second.has_no_hints(impl_->context.now())};
}

bool Service::may_finish_change(model::KeyspaceId keyspace, std::uint64_t epoch) const {
  const Keyspace* const known = impl_->context.find(keyspace);
  if (known == nullptr || known->epoch() != epoch) {
    return false;
  }
  const Layout& layout = known->definition.layout;
  return std::ranges::all_of(layout.nodes(layout.next), [this, known, epoch](const auto& each) {
    const std::optional<Report> report = impl_->gossip.report_of(each.first, *known);
    return report.has_value() && report->epoch == epoch
               ? report->is_filled
               : is_filled(known->definition, known->owners, each.first, {});
  });
}

std::uint64_t Service::stored_bytes(model::KeyspaceId keyspace) const {
  return impl_->context.environment.engine.approximate_bytes(rows_of(keyspace));
}

void Service::reclaim(model::KeyspaceId keyspace) const {
  impl_->context.environment.engine.reclaim(rows_of(keyspace));
}

Status Service::status() const {
  const Context& context = impl_->context;
  Status status{.counters = context.counters, .keyspaces = {}};
  status.counters.overwritten = context.local_store.overwritten();
  if (const protocol::swim::Swim* const swim = impl_->gossip.swim()) {
    using enum protocol::swim::State;
    for (const protocol::swim::State state : {alive, suspect, dead}) {
      status.members[name_of(state)] = swim->view().members_in(state).size();
    }
    ++status.members[name_of(alive)];  // this node
    status.probe_slowdown = swim->slowdown();
  }
  for (const auto& [id, keyspace] : context.keyspaces) {
    base::Instant oldest = context.now();
    for (const model::Member& member : context.environment.host.members()) {
      const auto compared = keyspace.compared_at.find(member.id);
      if (member.id != context.self() &&
          !shared_partitions(keyspace.owners, context.self(), member.id).empty()) {
        oldest = std::min(oldest, compared == keyspace.compared_at.end() ? keyspace.known_since
                                                                         : compared->second);
      }
    }
    status.keyspaces.push_back({.id = id,
                                .epoch = keyspace.epoch(),
                                .is_changing = keyspace.definition.layout.is_changing(),
                                .partitions_with_hints = partitions_with_hints(context, keyspace),
                                .unrepaired = context.now() - oldest,
                                .loss_window = loss_window(id)});
  }
  return status;
}

std::map<model::NodeId, std::size_t> Service::partitions_by_node(model::KeyspaceId keyspace) const {
  const Keyspace* const known = impl_->context.find(keyspace);
  return known == nullptr ? std::map<model::NodeId, std::size_t>()
                          : known->owners.partitions_by_node();
}

std::optional<LossWindow> Service::loss_window(model::KeyspaceId keyspace) const {
  Context& context = impl_->context;
  const Keyspace* const known = context.find(keyspace);
  if (known == nullptr || known->definition.conflicts != model::ConflictRule::last_writer_wins) {
    return std::nullopt;
  }
  std::vector<model::NodeId> others;
  for (const model::Member& member : context.environment.host.members()) {
    if (member.id != context.self()) {
      others.push_back(member.id);
    }
  }
  return known->clocks.window({.wall_ms = context.wall_ms(), .last = known->writer.last}, others,
                              context.now());
}

std::vector<Service::PartitionState> Service::partitions(model::KeyspaceId keyspace) const {
  std::vector<PartitionState> all;
  const Keyspace* const known = impl_->context.find(keyspace);
  const MerkleTree& tree = impl_->context.local_store.stored().tree(keyspace);
  for (std::uint32_t partition = 0; known != nullptr && partition < kPartitions; ++partition) {
    all.push_back({.hash = tree.hash(Level::partition, partition),
                   .is_owner = known->owners.has(partition, impl_->context.self())});
  }
  return all;
}

base::Status salvage(port::LogStore& log, port::Engine& engine) {
  Journal journal(log, [] {});
  OSTRAKA_TRY(journal.open());
  if (!journal.entries().empty()) {
    OSTRAKA_TRY(StoredState(engine, journal).load());
  }
  return {};
}

}  // namespace ostraka::leaderless
