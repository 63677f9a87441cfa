#include "routing/router/sharded/moving_world_test.h"

#include <optional>

namespace ostraka::router::testing {

namespace {

using Values = std::map<std::string, std::string, std::less<>>;

bool holds(const TrueShard& shard, const codec::Operation& operation) {
  return operation.code == codec::OpCode::touch ||
         operation.code == codec::OpCode::flush_keyspace || shard.holds(operation.key);
}

std::string flush(Values& values, const TrueShard& shard) {
  std::erase_if(values, [&shard](const auto& each) { return shard.holds(each.first); });
  std::string results;
  codec::ResultWriter(results).ok();
  return results;
}

// A count on an empty shard, which serves only to find its upper bound.
std::string count(const TrueShard& shard) {
  std::string results;
  codec::ResultWriter writer(results);
  if (shard.upper != MovingWorld::kEnd) {
    writer.array(2);
    writer.bytes(shard.upper);
  }
  writer.integer(0);
  return results;
}

std::string perform(Values& values, const TrueShard& shard, const codec::Operation& operation) {
  if (operation.code == codec::OpCode::touch) {
    return nil();
  }
  if (operation.code == codec::OpCode::flush_keyspace) {
    return flush(values, shard);
  }
  if (operation.code == codec::OpCode::count) {
    return count(shard);
  }
  const auto value = values.find(operation.key);
  if (operation.code == codec::OpCode::get) {
    return value == values.end() ? nil() : text(value->second);
  }
  std::string& changed = values[std::string(operation.key)];
  changed += operation.value;
  std::string results;
  codec::ResultWriter(results).integer(static_cast<std::int64_t>(changed.size()));
  return results;
}

}  // namespace

base::Status SeenShard::submit_commands(model::SessionId session, model::Serial first_serial,
                                        model::Serial /*acknowledged*/,
                                        std::span<const base::ByteView> commands) {
  if (!leads()) {
    return base::fail(ErrorCode::not_leader);
  }
  std::uint64_t serial = first_serial.value();
  const auto last = truth->proposed.find(session.value());
  if (last != truth->proposed.end() && serial > last->second + 1) {
    return base::fail(ErrorCode::sequence_gap);
  }
  for (const base::ByteView command : commands) {
    truth->proposed[session.value()] = serial;
    world->append(*truth, {session.value(), serial++, std::string(command)});
  }
  return {};
}

base::Status SeenShard::register_session(model::SessionId session) {
  if (!leads()) {
    return base::fail(ErrorCode::not_leader);
  }
  world->append(*truth, {session.value(), 0, {}});
  return {};
}

void SeenShard::read(replica::Read& read) {
  if (!leads()) {
    read.complete(base::fail(ErrorCode::not_leader));
    return;
  }
  reads.push_back(&read);
  const auto answer = [this, &read] {
    if (std::erase(reads, &read) == 0) {
      return;  // cancelled
    }
    if (leads()) {
      read.complete(base::ByteView(world->execute(*truth, read.command.view())));
    } else {
      read.complete(base::fail(ErrorCode::not_leader));
    }
  };
  if (world->prng.chance(1, 2)) {
    answer();
  } else {
    world->later(Duration::milliseconds(3), answer);
  }
}

bool WorldTransport::send_frame(model::NodeId to, peer::Channel channel, peer::FrameType type,
                                model::ShardId shard, base::ByteView body) {
  MovingWorld::Link& link = world->link(node, to.value());
  if (!link.up) {
    return false;
  }
  base::Instant& at = world->arrived_[{node, to.value(), channel}];
  const auto way = Duration::microseconds(world->prng.between(100, 2000));
  at = std::max(at, world->scheduler.now() + way);
  world->executor.run_at(at, [this, to, type, shard, life = link.life, frame = std::string(body)] {
    const MovingWorld::Link& now = world->link(node, to.value());
    if (now.up && now.life == life) {
      world->router(to.value()).on_frame(model::NodeId(node), type, shard, frame);
    }
  });
  return true;
}

MovingWorld::MovingWorld(std::uint64_t seed) : prng(seed) {
  for (std::uint32_t node = 1; node <= kNodes; ++node) {
    seen_.push_back(std::make_unique<SeenShards>());
    transports_.push_back(std::make_unique<WorldTransport>());
    transports_.back()->world = this;
    transports_.back()->node = node;
  }
  add_shard();  // the meta shard, unused here
  for (const char* lower : {"", "d", "g", "j"}) {
    TrueShard& shard = add_shard();
    boundaries_.push_back({.shard = shard.id.value(), .lower = lower});
    shard.lower = lower;
  }
  for (std::size_t i = 0; i < boundaries_.size(); ++i) {
    shards_.at(model::ShardId(boundaries_[i].shard)).upper =
        i + 1 == boundaries_.size() ? std::string(kEnd) : boundaries_[i + 1].lower;
  }
  for (std::uint32_t node = 1; node <= kNodes; ++node) {
    const RouterOptions options{.shard = kShard, .self = model::NodeId(node), .seed = prng.next()};
    routers_.push_back(std::make_unique<ClusterRouter>(
        executor, *seen_[node - 1], *transports_[node - 1], options, &NoTransactions::make));
    routers_.back()->set_map(map_of(boundaries_));
  }
  for (auto& [id, shard] : shards_) {
    elect(shard);
  }
}

// The shard has replicas on two of the three nodes.
TrueShard& MovingWorld::add_shard() {
  const model::ShardId id(shards_.size() + 1);
  TrueShard& shard = shards_[id];
  shard.id = id;
  const auto without = static_cast<std::uint32_t>(prng.below(kNodes) + 1);
  for (std::uint32_t node = 1; node <= kNodes; ++node) {
    SeenShard& seen = seen_[node - 1]->seen[id];
    seen.world = this;
    seen.truth = &shard;
    seen.node = node;
    if (node != without) {
      shard.replicas.insert(node);
    }
  }
  return shard;
}

void MovingWorld::later(Duration most, port::Closure closure) {
  const auto wait = Duration::microseconds(prng.between(0, most.as_microseconds()));
  executor.run_at(scheduler.now() + wait, std::move(closure));
}

void MovingWorld::disturb() {
  switch (prng.below(8)) {
    case 0:
    case 1:
    case 2:
      move_boundary();
      return;
    case 3:
      replace_shard();
      return;
    case 4:
    case 5:
      elect(std::next(shards_.begin(), static_cast<std::ptrdiff_t>(prng.below(shards_.size())))
                ->second);
      return;
    case 6:
      partition_link();
      return;
    default:
      return;
  }
}

// One shard gives up keys, and its neighbour receives them later. Maps arrive at random times,
// possibly before the shard has the keys.
void MovingWorld::move_boundary() {
  const std::size_t i = prng.below(boundaries_.size() - 1) + 1;
  const std::string below = i == 1 ? "a" : boundaries_[i - 1].lower;
  const char end = i + 1 == boundaries_.size() ? 'm' : boundaries_[i + 1].lower.front();
  const std::string to(1, static_cast<char>(prng.between(below.front() + 1, end - 1)));
  if (moving_ || to == boundaries_[i].lower) {
    return;
  }
  moving_ = true;
  TrueShard& left = shards_.at(model::ShardId(boundaries_[i - 1].shard));
  TrueShard& right = shards_.at(model::ShardId(boundaries_[i].shard));
  const bool to_the_right = to < boundaries_[i].lower;
  (to_the_right ? left.upper : right.lower) = to;
  boundaries_[i].lower = to;
  hear_maps();
  later(Duration::milliseconds(30), [this, &left, &right, to, to_the_right] {
    (to_the_right ? right.lower : left.upper) = to;
    moving_ = false;
  });
}

// Moves all keys of a shard to a new shard.
void MovingWorld::replace_shard() {
  if (moving_) {
    return;
  }
  moving_ = true;
  ShardBoundary& cut = boundaries_[prng.below(boundaries_.size())];
  TrueShard& old = shards_.at(model::ShardId(cut.shard));
  TrueShard& heir = add_shard();
  cut.shard = heir.id.value();
  const std::string upper = std::exchange(old.upper, old.lower);
  elect(heir);
  hear_maps();
  later(Duration::milliseconds(30), [this, &old, &heir, upper] {
    heir.lower = old.lower;
    heir.upper = upper;
    moving_ = false;
  });
}

void MovingWorld::hear_maps() {
  for (std::uint32_t node = 1; node <= kNodes; ++node) {
    later(Duration::milliseconds(60), [this, node] { router(node).set_map(map_of(boundaries_)); });
  }
}

// The tail of the log may be lost with the previous leader.
void MovingWorld::elect(TrueShard& shard) {
  while (!shard.log.empty() && prng.chance(1, 2)) {
    shard.log.pop_back();
  }
  shard.proposed.clear();
  const auto chosen = static_cast<std::ptrdiff_t>(prng.below(shard.replicas.size()));
  shard.leader = *std::next(shard.replicas.begin(), chosen);
  for (std::uint32_t node = 1; node <= kNodes; ++node) {
    if (shard.replicas.contains(node)) {
      router(node).on_leadership(shard.id, shard.leader == node, model::NodeId(shard.leader));
      continue;
    }
    later(Duration::milliseconds(100), [this, node, &shard] {
      seen_[node - 1]->seen.at(shard.id).heard = shard.leader;
      router(node).on_leader_heard(shard.id);
    });
  }
}

void MovingWorld::partition_link() {
  const auto a = static_cast<std::uint32_t>(prng.below(kNodes) + 1);
  const std::uint32_t b = a % kNodes + 1;
  Link& between = link(a, b);
  if (!between.up) {
    return;
  }
  between.up = false;
  ++between.life;
  router(a).on_disconnected(model::NodeId(b));
  router(b).on_disconnected(model::NodeId(a));
  later(Duration::milliseconds(50), [this, a, b, &between] {
    between.up = true;
    router(a).on_connected(model::NodeId(b));
    router(b).on_connected(model::NodeId(a));
  });
}

void MovingWorld::append(TrueShard& shard, TrueShard::Entry entry) {
  shard.log.push_back(std::move(entry));
  later(Duration::milliseconds(5), [this, &shard] { apply_next(shard); });
}

void MovingWorld::apply_next(TrueShard& shard) {
  if (shard.log.empty()) {
    return;  // lost with a leader
  }
  const TrueShard::Entry entry = std::move(shard.log.front());
  shard.log.pop_front();
  if (entry.serial == 0) {
    shard.sessions[entry.session] = {};
    tell(shard, entry, base::ByteView());
    return;
  }
  const auto session = shard.sessions.find(entry.session);
  if (session == shard.sessions.end()) {
    tell(shard, entry, base::fail(ErrorCode::session_expired));
    return;
  }
  TrueShard::Session& known = session->second;
  if (entry.serial > known.next) {
    tell(shard, entry, base::fail(ErrorCode::sequence_gap));
    return;
  }
  if (entry.serial == known.next) {
    known.replies[entry.serial] = execute(shard, entry.command);
    ++known.next;
  }
  tell(shard, entry, base::ByteView(known.replies.at(entry.serial)));
}

void MovingWorld::tell(const TrueShard& shard, const TrueShard::Entry& entry,
                       const base::Result<base::ByteView>& results) {
  for (const std::uint32_t node : shard.replicas) {
    router(node).on_result(shard.id, model::SessionId(entry.session), model::Serial(entry.serial),
                           results);
  }
}

std::string MovingWorld::execute(const TrueShard& shard, base::ByteView command) {
  codec::Operation operation;
  for (codec::CommandReader reader(command); reader.next(operation).value_or(false);) {
    if (!holds(shard, operation)) {
      return wrong_shard();
    }
  }
  std::string results;
  for (codec::CommandReader reader(command); reader.next(operation).value_or(false);) {
    results += perform(values, shard, operation);
  }
  return results;
}

}  // namespace ostraka::router::testing
