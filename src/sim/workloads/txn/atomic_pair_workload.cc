#include "sim/workloads/txn/atomic_pair_workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ostraka::sim::internal {
namespace {

constexpr std::int64_t kShortLifeMs = 200;
// Longer than any run, even with clock jumps.
constexpr std::int64_t kLongLifeMs = 100'000'000;

}  // namespace

KeyPairWorkload::KeyPairWorkload(World& world, CrossShardOptions options,
                                 std::uint32_t flush_one_in, bool locks_shards)
    : CrossShardWorkload(world, "twin", std::move(options)),
      flush_one_in_(flush_one_in),
      locks_shards_(locks_shards),
      pairs_(options_.keys / 2) {}

std::vector<KeyPairWorkload::Key> KeyPairWorkload::keys_of(PairRange some) const {
  std::vector<Key> keys;
  for (std::size_t place = some.first; place < some.end; ++place) {
    keys.push_back(key_at(place));
    keys.push_back(key_at(place + pairs_.size()));
  }
  return keys;
}

void KeyPairWorkload::act(std::size_t at) {
  if (flush_one_in_ != 0 && prng_.chance(1, flush_one_in_)) {
    const std::size_t first = locks_shards_ ? prng_.below(pairs_.size()) : 0;
    locks_shards_ ? flush_and_write(at, {.first = first, .end = first + 1}) : flush(at);
    return;
  }
  const std::size_t place = prng_.below(pairs_.size());
  const PairRange one{.first = place, .end = place + 1};
  const std::uint64_t drawn = prng_.below(13);
  if (drawn < 3) {
    write(at, one, 0);
  } else if (drawn < 5) {
    write(at, one, drawn == 3 || locks_shards_ ? kLongLifeMs : prng_.between(1, kShortLifeMs));
  } else if (drawn == 5) {
    const std::vector<Key> keys = keys_of(one);
    ask(at, {keys[0].database, {"DEL", keys[0].name, keys[1].name}},
        change(at, one, Presence::gone));
  } else if (drawn < 8) {
    locks_shards_&& drawn == 6 ? count_at_once(at) : count(at);
  } else {
    read(at, drawn < 10 ? one : all(), [this, at] { next(at); });
  }
}

void KeyPairWorkload::obey(std::size_t at, OrderKind kind) {
  if (kind == OrderKind::write) {
    write(at, all(), 0);
  } else if (kind == OrderKind::remove) {
    flush(at);
  } else {
    read(at, all(), [this, at] { count(at); });
  }
}

void KeyPairWorkload::read_all(std::size_t at) { obey(at, OrderKind::read); }

Client::OnReply KeyPairWorkload::change(std::size_t at, PairRange some, Presence after) {
  for (std::size_t i = some.first; i < some.end; ++i) {
    pairs_[i] = {
        .presence = Presence::unsure, .open = pairs_[i].open + 1, .changes = pairs_[i].changes + 1};
  }
  return [this, at, some, after, before = pairs_](const Reply& reply) {
    count_write(reply);
    for (std::size_t i = some.first; i < some.end; ++i) {
      const bool was_alone = before[i].open == 1 && before[i].changes == pairs_[i].changes;
      if (reply.outcome == Outcome::ok && was_alone) {
        pairs_[i].presence = after;
      }
      pairs_[i].open -= reply.outcome == Outcome::unknown ? 0 : 1;
    }
    next(at);
  };
}

void KeyPairWorkload::write(std::size_t at, PairRange some, std::int64_t lives_ms) {
  const std::size_t value = writes_.size();
  const bool expires = lives_ms != 0 && lives_ms != kLongLifeMs;
  writes_.push_back({.expires = expires});
  Command mset{.database = options_.databases.front(), .words = {"MSET"}};
  std::vector<Command> sets;
  for (const Key& key : keys_of(some)) {
    mset.words.insert(mset.words.end(), {key.name, std::to_string(value)});
    sets.push_back(
        {key.database, {"SET", key.name, std::to_string(value), "PX", std::to_string(lives_ms)}});
  }
  Client::OnReply done = [this, value,
                          then = change(at, some, expires ? Presence::unsure : Presence::there)](
                             const Reply& reply) mutable {
    writes_[value].has_failed = reply.outcome == Outcome::failed;
    if (reply.outcome == Outcome::ok) {
      writes_[value].acknowledged_ns = now_ns();
    }
    then(reply);
  };
  if (lives_ms == 0) {
    ask(at, mset, std::move(done));
  } else {
    exec(at, sets, std::move(done));
  }
}

void KeyPairWorkload::flush(std::size_t at) {
  ask(at, {options_.databases.front(), {"FLUSHDB"}},
      [this, began = now_ns(),
       then = change(at, all(), Presence::gone)](const Reply& reply) mutable {
        if (reply.outcome == Outcome::ok) {
          world_.mark("flushed");
          flushed_ns_ = std::max(flushed_ns_, began);
        }
        then(reply);
      });
}

void KeyPairWorkload::flush_and_write(std::size_t at, PairRange some) {
  const std::size_t value = writes_.size();
  writes_.emplace_back();
  std::vector<Command> commands = {{options_.databases.front(), {"FLUSHDB"}}};
  for (const Key& key : keys_of(some)) {
    commands.push_back({key.database, {"SET", key.name, std::to_string(value)}});
  }
  exec(at, commands,
       [this, value, began = now_ns(),
        then = change(at, all(), Presence::unsure)](const Reply& reply) mutable {
         writes_[value].has_failed = reply.outcome == Outcome::failed;
         if (reply.outcome == Outcome::ok) {
           world_.mark("flushed");
           flushed_ns_ = std::max(flushed_ns_, began);
           writes_[value].acknowledged_ns = now_ns();
         }
         then(reply);
       });
}

void KeyPairWorkload::count_at_once(std::size_t at) {
  Command exists{.database = options_.databases.front(), .words = {"EXISTS"}};
  for (const Key& key : keys_of(all())) {
    exists.words.push_back(key.name);
  }
  exec(at, {{exists.database, {"DBSIZE"}}, exists}, [this, at](const Reply& reply) {
    if (reply.outcome == Outcome::ok && reply.parts.size() == 2) {
      world_.mark("counted_at_once");
      const std::string& count = reply.parts[0].text;
      if (count != reply.parts[1].text || std::stoull(count) % 2 != 0) {
        world_.fail(
            fmt::format("I-X1: DBSIZE is {}, and {} twins exist", count, reply.parts[1].text));
      }
    }
    next(at);
  });
}

void KeyPairWorkload::count(std::size_t at) {
  ask(at, {options_.databases.front(), {"DBSIZE"}},
      [this, at, before = pairs_](const Reply& reply) {
        std::size_t least = 0;
        std::size_t most = 0;
        for (std::size_t i = 0; i < pairs_.size(); ++i) {
          const Presence presence =
              before[i].changes == pairs_[i].changes ? before[i].presence : Presence::unsure;
          least += presence == Presence::there ? 2 : 0;
          most += presence == Presence::gone ? 0 : 2;
        }
        if (reply.outcome == Outcome::ok &&
            (std::stoull(reply.text) < least || std::stoull(reply.text) > most)) {
          world_.fail(fmt::format("twins: DBSIZE is {}, not {} to {}", reply.text, least, most));
        }
        next(at);
      });
}

void KeyPairWorkload::read(std::size_t at, PairRange some, port::Closure then) {
  const std::vector<Key> keys = keys_of(some);
  get_all(
      at, keys,
      [this, at, keys, flushed = flushed_ns_, go = std::move(then)](const Reply& reply) mutable {
        for (std::size_t i = 0; i + 1 < reply.parts.size(); i += 2) {
          const std::string wrong = check_key_pairs(reply.parts[i], reply.parts[i + 1], flushed);
          if (!wrong.empty()) {
            world_.fail(fmt::format("I-X1: {} is '{}' and {} is '{}': {}", keys[i].name,
                                    reply.parts[i].text, keys[i + 1].name, reply.parts[i + 1].text,
                                    wrong));
          }
        }
        if (reply.outcome == Outcome::ok) {
          go();
        } else {
          next(at);
        }
      });
}

std::string KeyPairWorkload::check_key_pairs(const Reply& one, const Reply& other,
                                             std::int64_t flushed_ns) const {
  if (one.type == '_' && other.type == '_') {
    return {};
  }
  const Write& write = writes_.at(std::stoull(one.type == '_' ? other.text : one.text));
  const bool is_one_gone = one.type == '_' || other.type == '_';
  if (is_one_gone ? !write.expires : one.text != other.text) {
    return "that is half of a write or of a flush";
  }
  if (write.has_failed) {
    return "that write has failed";
  }
  return write.acknowledged_ns < flushed_ns ? "that was flushed" : "";
}

}  // namespace ostraka::sim::internal
