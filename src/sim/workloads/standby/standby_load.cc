#include "sim/workloads/standby/standby_load.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace ostraka::sim::internal {
namespace {

constexpr std::size_t kStandbyAccounts = 6;
constexpr std::int64_t kPersistedTtlMs = 600;

std::int64_t number_read(const Reply& reply) {
  return reply.type == '_' ? 0 : std::stoll(reply.text);
}

}  // namespace

StandbyLoad::StandbyLoad(World& world, StandbyLoadOptions options)
    : ClientWorkload(world, "standby"), options_(std::move(options)) {}

void StandbyLoad::add_clients(Site& site) {
  std::vector<Act> acts{&StandbyLoad::transfer, &StandbyLoad::transfer, &StandbyLoad::audit,
                        &StandbyLoad::vary, &StandbyLoad::persist_late};
  if (options_.traced != 0) {
    acts.push_back(&StandbyLoad::overwrite);
  }
  for (const Act act : acts) {
    if (act == &StandbyLoad::transfer) {
      transferring_.push_back(lanes_.size());
    }
    const std::string host = unique_key(std::to_string(lanes_.size() + 1));
    lanes_.push_back({&site, std::make_unique<SiteClient>(site.world, host, prng_.next()), act});
  }
}

void StandbyLoad::start() {
  for (std::size_t at = 0; at < lanes_.size(); ++at) {
    next(at);
  }
}

void StandbyLoad::next(std::size_t at) {
  after_think_time(lanes_[at].client->connection(), options_.think_ms_max, [this, at] {
    const Lane& lane = lanes_[at];
    if (prng_.chance(1, 10)) {
      lane.client->connection().reconnect();
    }
    if (lane.act == &StandbyLoad::audit ? lane.site->has_readers : lane.site->has_writers) {
      (this->*lane.act)(at);
    } else {
      next(at);
    }
  });
}

StandbyLoad::Command StandbyLoad::at_place(std::size_t place, const std::string& name,
                                           std::vector<std::string> words) const {
  // Scenarios split their keyspaces between the keys of the workload `registers`.
  words.insert(words.begin() + 1,
               fmt::format("register{}.{}{}", place * 7 % 10, unique_key("." + name), place));
  return {options_.databases[place % options_.databases.size()], std::move(words)};
}

void StandbyLoad::send(std::size_t at, Commands commands, Client::OnReply then) {
  ++open_;
  const std::string shown = fmt::format("{}", fmt::join(commands.back().words, " "));
  lanes_[at].client->run(
      std::move(commands), [this, at, shown, go = std::move(then)](const Reply& reply) mutable {
        --open_;
        ok_ += reply.outcome == Outcome::ok ? 1 : 0;
        world_.note(fmt::format("standby client at {}: {}: {}", lanes_[at].site->world.names()[0],
                                shown, reply.outcome == Outcome::ok ? "ok" : reply.text));
        go(reply);
      });
}

void StandbyLoad::write(std::size_t at, Commands commands, Client::OnReply then) {
  const Site& site = *lanes_[at].site;
  const std::string key = commands.back().words.back();
  send(at, std::move(commands),
       [this, &site, before = site, key, go = std::move(then)](const Reply& reply) mutable {
         const bool is_refusing = !before.may_write && site.epoch == before.epoch;
         if (reply.outcome == Outcome::ok && is_refusing) {
           site.world.fail("I-S3: a cluster that is not the primary accepted a write of " + key);
         } else if (reply.outcome == Outcome::ok) {
           ++writes_ok_;
         } else if (is_refusing && reply.text.starts_with("READONLY")) {
           world_.mark("standby_refused_write");
         }
         go(reply);
       });
}

void StandbyLoad::transfer(std::size_t at) {
  const std::size_t from = prng_.below(kStandbyAccounts);
  const std::size_t to = (from + 1 + prng_.below(kStandbyAccounts - 1)) % kStandbyAccounts;
  const std::string amount = std::to_string(prng_.between(1, 1000));
  const Command receipt = at_place(++serial_, "receipt", {"INCR"});
  Commands commands{receipt};
  // A write to one shard takes another path than a transaction.
  if (prng_.chance(3, 4)) {
    commands = {at_place(from, "funds", {"DECRBY", amount}),
                at_place(to, "funds", {"INCRBY", amount}), at_place(at, "count", {"INCR"}),
                receipt};
  }
  write(at, std::move(commands), [this, at, receipt](const Reply& reply) {
    receipts_[receipt.words.back()] = {receipt.database, reply};
    next(at);
  });
}

void StandbyLoad::audit(std::size_t at) {
  const Site& site = *lanes_[at].site;
  const bool reads_all = prng_.chance(3, 4);
  const std::vector<std::size_t> counted =
      reads_all ? transferring_ : std::vector{transferring_[prng_.below(transferring_.size())]};
  Commands commands;
  for (const std::size_t lane : counted) {
    commands.push_back(at_place(lane, "count", {"GET"}));
  }
  for (std::size_t account = 0; reads_all && account < kStandbyAccounts; ++account) {
    commands.push_back(at_place(account, "funds", {"GET"}));
  }
  Floors& floors = floors_[{site.world.names().front(), site.copies}];
  send(at, std::move(commands),
       [this, at, &site, before = site, counted, &floors, least = floors](const Reply& reply) {
         next(at);
         if (reply.outcome != Outcome::ok) {
           return;
         }
         if (!before.may_read && site.epoch == before.epoch) {
           site.world.fail("I-S3: a former primary served a read after it was replaced");
         }
         Floors found;
         std::int64_t total = 0;
         for (std::size_t i = 0; i < reply.parts.size(); ++i) {
           (i < counted.size() ? found[counted[i]] : total) += number_read(reply.parts[i]);
         }
         if (total != 0) {
           site.world.fail(fmt::format("I-S1: the accounts have a total of {}, not 0", total));
         }
         if (site.copies == before.copies) {
           check_counters(least, found, floors);
         }
         world_.mark(site.may_write ? "audit" : "standby_audit");
       });
}

void StandbyLoad::check_counters(const Floors& before, const Floors& found, Floors& floors) {
  for (const auto& [lane, count] : found) {
    if (before.contains(lane) && count < before.at(lane)) {
      world_.fail(fmt::format("I-S1: a read found counter {} at {}, after a read had found {}",
                              lane, count, before.at(lane)));
    }
    floors[lane] = std::max(floors[lane], count);
  }
}

StandbyLoad::Commands StandbyLoad::draw_write() {
  const std::size_t place = prng_.below(4);
  const std::string item = std::to_string(prng_.below(4));
  // A key either expires long before the final comparison, or long after it.
  const std::string ttl_ms = prng_.chance(1, 2) ? "300" : "86400000";
  const Commands sharded{at_place(place, "list", {"RPUSH", item, "x"}),
                         at_place(place, "list", {"LREM", "1", item}),
                         at_place(place, "list", {"LPOP"}),
                         at_place(place, "set", {"SADD", item}),
                         at_place(place, "set", {"SPOP"}),
                         at_place(place, "set", {"PEXPIRE", ttl_ms}),
                         at_place(place, "zset", {"ZINCRBY", "1.5", item}),
                         at_place(place, "hash", {"HINCRBY", item, "1"}),
                         at_place(place, "hash", {"HPEXPIRE", ttl_ms, "FIELDS", "1", item}),
                         at_place(place, "stream", {"XADD", "MAXLEN", "3", "*", "f", item}),
                         at_place(place, "string", {"SET", item, "PX", ttl_ms}),
                         item == "0" ? at_place(place, "string", {"SETRANGE", "40958", "chunked"})
                                     : at_place(place, "string", {"APPEND", item})};
  Command command = sharded[prng_.below(sharded.size())];
  const std::uint32_t unsharded = 1 + static_cast<std::uint32_t>(prng_.below(2));
  const std::uint32_t exclusive =
      options_.flushed != 0 && prng_.chance(1, 2) ? options_.flushed : unsharded;
  switch (prng_.below(16)) {
    case 0:
      return {{unsharded, {"SWAPDB", "1", "2"}}};
    case 1:
      return {{exclusive, {"FLUSHDB"}}};
    case 2:
      return {{exclusive, {"RENAME", command.words[1], "register9.renamed"}}};
    case 3:
      return {{exclusive, {"FLUSHDB"}}, {exclusive, command.words}};
    default:
      command.database = prng_.chance(1, 2) ? exclusive : command.database;
      return {command};
  }
}

void StandbyLoad::vary(std::size_t at) {
  write(at, draw_write(), [this, at](const Reply&) { next(at); });
}

// Makes changes that later changes undo. They begin after the first copy, which has no history.
void StandbyLoad::overwrite(std::size_t at) {
  if (!std::ranges::all_of(lanes_, [](const Lane& lane) { return lane.site->has_writers; })) {
    next(at);
    return;
  }
  const std::size_t place = prng_.below(2);
  Commands commands;
  for (std::uint64_t left = 1 + prng_.below(4); left > 0; --left) {
    const std::string value = std::to_string(++serial_);
    const std::array<std::vector<std::string>, 3> writes{
        {{"SET", value}, {"HSET", "f", value}, {"ZADD", value, "m"}}};
    const std::vector<std::string>& words = writes.at(prng_.below(writes.size()));
    commands.push_back(at_place(place, kTracedKeyMark + words.front(),
                                prng_.chance(1, 5) ? std::vector<std::string>{"DEL"} : words));
    commands.back().database = options_.traced;
  }
  write(at, std::move(commands), [this, at](const Reply&) { next(at); });
}

// The standby often receives the PERSIST after the key's expiry time, and must still have the key.
void StandbyLoad::persist_late(std::size_t at) {
  const std::size_t place = ++serial_;
  const std::string ttl = std::to_string(kPersistedTtlMs);
  const bool is_field = prng_.chance(1, 3);
  const auto command = [&](std::vector<std::string> words) {
    return at_place(place, "persisted", std::move(words));
  };
  Commands create{command({"SADD", "a", "b"}), command({"PEXPIRE", ttl})};
  Commands persist{command({"PERSIST"})};
  if (is_field) {
    create = {command({"HSET", "f", "v"}), command({"HPEXPIRE", ttl, "FIELDS", "1", "f"})};
    persist = {command({"HPERSIST", "FIELDS", "1", "f"})};
  }
  const base::Instant due =
      world_.now() + base::Duration::milliseconds(kPersistedTtlMs - prng_.between(0, 100));
  write(at, std::move(create), [this, at, persist, due](const Reply&) {
    lanes_[at].client->connection().executor().run_at(
        due, [this, at, persist] { write(at, persist, [this, at](const Reply&) { next(at); }); });
  });
}

std::string StandbyLoad::check_receipts(const ClusterContents& contents,
                                        const std::set<std::string>& saved,
                                        const std::set<std::string>& excused) {
  for (const auto& [key, receipt] : receipts_) {
    const bool exists = contents.contains({receipt.database, key});
    if (receipt.reply.outcome == Outcome::failed && (exists || saved.contains(key))) {
      return fmt::format("I-S4: {} was written, but refused with '{}'", key, receipt.reply.text);
    }
    if (exists && saved.contains(key)) {
      return fmt::format("I-S4: {} is in the file of lost writes, but was not lost", key);
    }
    if (receipt.reply.outcome == Outcome::ok && !exists) {
      if (!excused.contains(key)) {
        return fmt::format("I-S4: the acknowledged write of {} is lost", key);
      }
      world_.mark("lost_write_saved");
    }
  }
  return {};
}

}  // namespace ostraka::sim::internal
