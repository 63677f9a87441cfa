#include "sim/workloads/txn/lock_conflict_workload.h"

#include <fmt/format.h>

#include <utility>

namespace ostraka::sim::internal {
namespace {

// About one log round trip, so a lock can come and go between two commands in flight.
constexpr std::int64_t kRivalGapUsMax = 1500;
constexpr const char* kAppendGetSetScript =
    "return {redis.call('APPEND', KEYS[1], ARGV[1]), redis.call('GET', KEYS[2]), "
    "redis.call('SET', KEYS[2], ARGV[1])}";

}  // namespace

ContentionWorkload::ContentionWorkload(World& world, CrossShardOptions options, std::uint32_t depth,
                                       std::uint32_t flush_one_in, std::uint32_t scripts_percent,
                                       std::uint32_t bursts_percent)
    : CrossShardWorkload(world, "own", std::move(options)),
      depth_(depth),
      flush_one_in_(flush_one_in),
      scripts_percent_(scripts_percent),
      bursts_percent_(bursts_percent),
      owners_(options_.clients + 1) {}

ContentionWorkload::Key ContentionWorkload::key_of(std::size_t owner, std::size_t place) const {
  return key_at(place, fmt::format(".{}.{}", owner + 1, owners_[owner].generation));
}

void ContentionWorkload::act(std::size_t at) {
  if (at % 2 == 1) {
    claim(at);
    return;
  }
  owners_[at].open = depth_;
  if (bursts_percent_ != 0 && prng_.chance(bursts_percent_, 100)) {
    send_burst(at);
  } else {
    trickle(at, depth_);
  }
}

// Only GETs or only SETs, which a node with several reactors groups by shard. Sometimes another
// command follows before their replies.
void ContentionWorkload::send_burst(std::size_t at) {
  const bool writes = prng_.chance(1, 2);
  if (prng_.chance(1, 6)) {
    ++owners_[at].open;
    const auto gap = base::Duration::microseconds(prng_.between(1, kRivalGapUsMax));
    client(at).executor().run_at(world_.now() + gap, [this, at] { trickle(at, 1); });
  }
  for (std::uint32_t i = 0; i < depth_; ++i) {
    const Key key = key_of(at, prng_.below(options_.keys));
    const Command command =
        writes ? Command{key.database, {"SET", key.name, std::to_string(++values_) + ","}}
               : Command{key.database, {"GET", key.name}};
    ask(at, command, [this, at, command](const Reply& reply) { on_reply(at, {command}, reply); });
  }
}

void ContentionWorkload::claim(std::size_t at) {
  const std::size_t place = prng_.below(options_.keys);
  const Key one = key_of(at - 1, place);
  const Key other = key_of(at - 1, other_than(place));
  exec(at, {{one.database, {"APPEND", one.name, ""}}, {other.database, {"APPEND", other.name, ""}}},
       [this, at](const Reply& reply) {
         count_write(reply);
         next(at);
       });
}

void ContentionWorkload::trickle(std::size_t at, std::uint32_t left) {
  if (!is_connected(at)) {
    end_commands(at, left);
    return;
  }
  send_one(at);
  if (left > 1) {
    const auto gap =
        base::Duration::microseconds(prng_.chance(1, 2) ? 0 : prng_.between(0, kRivalGapUsMax));
    client(at).executor().run_at(world_.now() + gap, [this, at, left] { trickle(at, left - 1); });
  }
}

void ContentionWorkload::send_one(std::size_t at) {
  const std::size_t place = prng_.below(options_.keys);
  const Key one = key_of(at, place);
  const Key other = key_of(at, other_than(place));
  const std::string value = std::to_string(++values_) + ",";
  const auto step = [&value](const char* name, const Key& key) {
    Command command{key.database, {name, key.name}};
    if (command.words.front() != "GET") {
      command.words.push_back(value);
    }
    return command;
  };
  const auto judged_as = [this, at](std::vector<Command> steps) {
    return [this, at, all = std::move(steps)](const Reply& reply) { on_reply(at, all, reply); };
  };
  const std::uint64_t drawn = prng_.below(16);
  if (flush_one_in_ != 0 && prng_.chance(1, flush_one_in_)) {
    const Command flush{one.database, {"FLUSHDB"}};
    ask(at, flush, judged_as({flush}));
  } else if (scripts_percent_ != 0 && one.database == other.database &&
             prng_.chance(scripts_percent_, 100)) {
    ask(at, {one.database, {"EVAL", kAppendGetSetScript, "2", one.name, other.name, value}},
        judged_as({step("APPEND", one), step("GET", other), step("SET", other)}));
  } else if (drawn < 13) {
    const Command plain = step(drawn < 8 ? "APPEND" : (drawn < 12 ? "GET" : "SET"), one);
    ask(at, plain, judged_as({plain}));
  } else if (drawn == 13) {
    get_all(at, {one, other}, judged_as({step("GET", one), step("GET", other)}));
  } else if (drawn == 14 && one.database == other.database) {
    ask(at, {one.database, {"MSET", one.name, value, other.name, value}},
        judged_as({step("SET", one), step("SET", other)}));
  } else {
    const std::vector<Command> steps{step("APPEND", one), step("GET", other), step("SET", other)};
    exec(at, steps, judged_as(steps));
  }
}

void ContentionWorkload::on_reply(std::size_t at, const std::vector<Command>& steps,
                                  const Reply& reply) {
  Owner& owner = owners_[at];
  owner.is_in_doubt = owner.is_in_doubt || reply.outcome == Outcome::unknown;
  if (reply.outcome == Outcome::ok && !owner.is_in_doubt) {
    for (std::size_t i = 0; i < steps.size(); ++i) {
      follow(owner, steps[i], reply.parts.empty() ? reply : reply.parts.at(i));
    }
  }
  end_commands(at, 1);
}

void ContentionWorkload::follow(Owner& owner, const Command& step, const Reply& answer) {
  const std::string& name = step.words.front();
  if (name == "FLUSHDB") {
    owner.values.clear();
    return;
  }
  std::string& value = owner.values[step.words[1]];
  std::string expected = value;
  if (name == "SET") {
    value = step.words[2];
    expected = "OK";
  } else if (name == "APPEND") {
    value += step.words[2];
    expected = std::to_string(value.size());
  }
  if (answer.text != expected) {
    world_.fail(fmt::format("pipeline: {} gave '{}', and in the order of its connection '{}'",
                            fmt::join(step.words, " "), answer.text, expected));
  }
}

void ContentionWorkload::end_commands(std::size_t at, std::uint32_t count) {
  Owner& owner = owners_[at];
  owner.open -= count;
  if (owner.open > 0) {
    return;
  }
  if (owner.is_in_doubt) {
    owner = {.generation = owner.generation + 1, .values = {}};
  }
  next(at);
}

void ContentionWorkload::read_all(std::size_t at) {
  for (std::size_t owner = 0; owner < options_.clients; owner += 2) {
    for (std::size_t place = 0; place < options_.keys; ++place) {
      const Key key = key_of(owner, place);
      const Command get{key.database, {"GET", key.name}};
      ask(at, get, [this, owner, get](const Reply& reply) { follow(owners_[owner], get, reply); });
    }
  }
}

}  // namespace ostraka::sim::internal
