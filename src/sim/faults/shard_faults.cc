#include "sim/faults/shard_faults.h"

#include "codec/cluster/position.h"
#include "sim/operator.h"

#include <algorithm>
#include <charconv>
#include <iterator>
#include <utility>

namespace ostraka::sim::internal {
namespace {

constexpr std::size_t kShardsMax = 12;  // limit for random splits
constexpr int kAgreed = 200;
constexpr int kNotFound = 404;
constexpr base::Duration kAgain = base::Duration::milliseconds(50);

std::uint32_t number_of(const std::string& word) {
  std::uint32_t number = 0;
  std::from_chars(word.data(), word.data() + word.size(), number);
  return number;
}

void split(World& world, model::ShardId shard, const std::string& at, bool slots) {
  world.mark("split_asked");
  // After a change of controller, a new shard may serve before the directory lists it.
  const auto on_answer = [&world, shard, at, slots](const Operator::Answer& answer) {
    if (answer.status == kNotFound && world.shard_inspector().watch().held().contains(shard)) {
      world.scheduler().schedule(world.now() + kAgain, sim_ports::OwnerId{},
                                 [&world, shard, at, slots] { split(world, shard, at, slots); });
    }
  };
  world.admin_operator().insist("shard/split",
                                R"({"shard":)" + std::to_string(shard.value()) + R"(,"at":)" +
                                    (slots ? at : '"' + at + '"') + "}",
                                on_answer);
}

// Splits at a point inside the shard, if a few random draws find such a point.
void split_inside(World& world, model::ShardId shard, const model::ShardBounds& bounds) {
  constexpr int kDraws = 20;
  const bool slots = bounds.partition == model::Partition::slots;
  for (int draw = 0; draw < kDraws; ++draw) {
    const auto number = static_cast<std::uint32_t>(world.prng().below(slots ? 16'384 : 10));
    const std::string at = (slots ? "" : "register") + std::to_string(number);
    const std::string position = slots ? codec::slot_begin(number) : at;
    if (bounds.holds(position) && position != bounds.lower) {
      split(world, shard, at, slots);
      return;
    }
  }
}

// Merges with the right neighbour; the request is rejected if there is none.
void merge(World& world, model::ShardId shard) {
  world.admin_operator().insist("shard/merge", R"({"shard":)" + std::to_string(shard.value()) + "}",
                                [&world](const Operator::Answer& answer) {
                                  if (answer.status == kAgreed) {
                                    world.mark("merge_asked");
                                  }
                                });
}

void hand(World& world, model::ShardId shard, const std::string& to) {
  const std::string leading = world.shard_inspector().leader(shard);
  const auto heir = std::ranges::find(world.names(), to);
  if (!leading.empty() && leading != to && heir != world.names().end()) {
    const auto id = static_cast<std::uint32_t>(heir - world.names().begin() + 1);
    world.machine(leading).node()->store()->find(shard)->transfer_leadership(
        model::NodeId(id), [](const base::Status&) {});
  }
}

// The node often stays away long enough for a log-only replica to take over.
void cut_power_of_leader(World& world, model::ShardId shard) {
  const std::string leading = world.shard_inspector().leader(shard);
  if (leading.empty()) {
    return;
  }
  world.note("fault: crash " + leading + " power");
  world.crash(leading, CrashKind::power);
  world.scheduler().schedule(
      world.now() + base::Duration::milliseconds(world.prng().between(500, 8000)),
      sim_ports::OwnerId{}, [&world, leading] { world.start(leading); });
}

// Unsafe recovery, which may discard acknowledged writes.
void recover(World& world, model::ShardId shard) {
  world.shard_inspector().allow_voter_changes();
  world.admin_operator().insist(
      "shard/recover",
      R"({"shards":[)" + std::to_string(shard.value()) + R"(],"recover":true,"force":true})",
      [&world](const Operator::Answer& answer) { world.note("recovery: " + answer.body); });
}

void drain(
    World& world, const std::string& name, bool drains,
    Operator::OnAnswer on_answer = [](const Operator::Answer&) {}) {
  world.mark(drains ? "drained" : "undrained");
  world.admin_operator().insist(
      "node/change", R"({"name":")" + name + R"(","draining":)" + (drains ? "true}" : "false}"),
      std::move(on_answer));
}

// The second request waits for the first, or a retry of the first could drain the node for good.
void drain_until(World& world, const std::string& name, base::Instant end) {
  drain(world, name, true, [&world, name, end](const Operator::Answer&) {
    world.scheduler().schedule(std::max(end, world.now()), sim_ports::OwnerId{},
                               [&world, name] { drain(world, name, false); });
  });
}

}  // namespace

bool is_shard_fault(const std::string& word) {
  return word == "split" || word == "merge" || word == "hand" || word == "drain" ||
         word == "undrain" || word == "recover";
}

base::Status order(World& world, const std::vector<std::string>& words) {
  const bool drains = words[0] == "drain" || words[0] == "undrain";
  const std::size_t size = drains ? 2 : (words[0] == "hand" ? 4 : 3);
  if (words.size() != size) {
    return base::fail(base::ErrorCode::invalid_argument, "'" + words[0] + "' of what?");
  }
  if (drains) {
    drain(world, words[1], words[0] == "drain");
    return {};
  }
  const std::uint32_t database = number_of(words[1]);
  const model::ShardId shard = world.shard_inspector().shard_at(database, words[2]);
  if (shard.is_none() && !world.shard_inspector().shards_of(database).empty()) {
    return {};  // just split off; the child shard has not been seen yet
  }
  if (shard.is_none()) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "no shard has '" + words[2] + "' of database " + words[1]);
  }
  if (words[0] == "hand") {
    hand(world, shard, words[3]);
  } else if (words[0] == "merge") {
    merge(world, shard);
  } else if (words[0] == "recover") {
    recover(world, shard);
  } else {
    const model::ShardBounds& bounds = world.shard_inspector().watch().held().at(shard);
    split(world, shard, words[2], bounds.partition == model::Partition::slots);
  }
  return {};
}

void inject_shard_fault(World& world, const std::string& kind) {
  base::Prng& prng = world.prng();
  const std::string& node = world.names()[prng.below(world.names().size())];
  if (kind == "shard_drain") {
    drain_until(world, node, world.now() + base::Duration::milliseconds(prng.between(500, 6000)));
    return;
  }
  const auto& held = world.shard_inspector().watch().held();
  if (held.empty()) {
    return;
  }
  const auto [shard, bounds] = *std::next(held.begin(), static_cast<long>(prng.below(held.size())));
  if (kind == "shard_hand") {
    hand(world, shard, node);
  } else if (kind == "shard_power") {
    cut_power_of_leader(world, shard);
  } else if (kind == "shard_merge") {
    merge(world, shard);
  } else if (held.size() < kShardsMax && kind == "shard_split_inside") {
    split_inside(world, shard, bounds);
  } else if (held.size() < kShardsMax) {
    const bool slots = bounds.partition == model::Partition::slots;
    const std::string at =
        slots ? std::to_string(prng.below(16'384)) : "register" + std::to_string(prng.below(10));
    split(world, shard, at, slots);
  }
}

}  // namespace ostraka::sim::internal
