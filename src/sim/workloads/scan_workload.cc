#include "sim/workloads/scan_workload.h"

#include "base/glob.h"
#include "codec/cluster/position.h"
#include "sim/faults/shard_faults.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <set>
#include <tuple>
#include <utility>

namespace ostraka::sim::internal {
namespace {

// Resharding ends a scan by changing the key order, and a long fault lets its cursor expire.
bool is_old_cursor(const Reply& reply) { return reply.text.starts_with("ERR invalid cursor"); }

}  // namespace

ScanWorkload::ScanWorkload(World& world, ScanOptions options)
    : ClientWorkload(world, "walk"), options_(options), lanes_(options.clients) {
  // Interleaved with the keys of `registers`, where scenarios split shards.
  prefix_ = options_.ranges ? "register1{" + unique_key("") + "}" : "register";
  for (std::size_t i = 0; i < lanes_.size(); ++i) {
    Lane& lane = lanes_[i];
    const std::string name = unique_key(std::to_string(i + 1));
    lane.writer = std::make_unique<Client>(world, name + "w", prng_.next());
    lane.reader = std::make_unique<Client>(world, name + "r", prng_.next());
    lane.writer->use_database(options_.database);
    lane.reader->use_database(options_.database);
    lane.reader->prefer(fmt::format("n{}", i + 1));
  }
}

void ScanWorkload::start() {
  for (std::size_t i = 0; i < lanes_.size(); ++i) {
    next(i);
  }
}

void ScanWorkload::send(Client& client, const std::vector<std::string>& command,
                        Client::OnReply then) {
  ++open_;
  client.send(command, [this, go = std::move(then)](const Reply& reply) mutable {
    --open_;
    go(reply);
  });
}

void ScanWorkload::ask(std::size_t at, const std::vector<std::string>& command,
                       Client::OnReply then) {
  send(*lanes_[at].reader, command, [this, at, go = std::move(then)](const Reply& reply) mutable {
    if (reply.outcome == Outcome::ok) {
      go(reply);
    } else if (reply.text.starts_with("ERR") && !(options_.ranges && is_old_cursor(reply))) {
      // No fault excuses it.
      world_.fail(fmt::format("walks: n{} answered '{}'", at + 1, reply.text));
    } else {
      next(at);
    }
  });
}

void ScanWorkload::next(std::size_t at) {
  after_think_time(*lanes_[at].writer, options_.think_ms_max, [this, at] {
    if (options_.flush_one_in != 0 && prng_.chance(1, options_.flush_one_in)) {
      flush(at);
    } else {
      write(at);
    }
  });
}

void ScanWorkload::write(std::size_t at) {
  const std::string key = fmt::format("{}{}.{}", prefix_, prng_.below(options_.keys),
                                      unique_key(std::to_string(at + 1)));
  const KeyLedger::Time began = ledger_.begin_write(key);
  send(*lanes_[at].writer, {"INCR", key}, [this, at, key, began](const Reply& reply) {
    ledger_.end_write(key, began, reply.outcome);
    if (reply.outcome != Outcome::ok) {
      next(at);
      return;
    }
    ++ok_;
    options_.ranges ? look_at_range(at) : read(at, key, reply.text, began);
  });
}

void ScanWorkload::flush(std::size_t at) {
  begin(lanes_[at], options_.ranges ? "DELRANGE" : "FLUSHDB");
  const KeyLedger::Time began = ledger_.begin_flush();
  if (options_.ranges) {
    delete_range(at, began, "[" + prefix_);
    return;
  }
  send(*lanes_[at].writer, {"FLUSHDB"}, [this, at, began](const Reply& reply) {
    ledger_.end_flush(began, reply.outcome);
    if (reply.outcome == Outcome::ok) {
      end(at, {});  // later reads check the result
    } else {
      next(at);
    }
  });
}

void ScanWorkload::delete_range(std::size_t at, KeyLedger::Time began, const std::string& bound) {
  send(*lanes_[at].writer,
       {"OSTRAKA.DELRANGE", bound, "(" + base::prefix_end(prefix_), "LIMIT", "4"},
       [this, at, began](const Reply& reply) {
         if (reply.outcome != Outcome::ok) {
           // Earlier batches are deleted, but no key is known to be gone.
           ledger_.end_flush(0, reply.outcome == Outcome::unknown ? Outcome::unknown : Outcome::ok);
           next(at);
         } else if (reply.parts.at(0).type != '_') {
           delete_range(at, began, reply.items.front());
         } else {
           ledger_.end_flush(began, Outcome::ok);
           end(at, {});
         }
       });
}

void ScanWorkload::read(std::size_t at, const std::string& key, const std::string& count,
                        KeyLedger::Time written) {
  lanes_[at].reader->send({"READONLY", "0"}, [](const Reply&) {});  // it may be a new connection
  ask(at, {"GET", key}, [this, at, key, count, written](const Reply& reply) {
    if (ledger_.is_kept_since(written) &&
        (reply.type == '_' || std::stoll(reply.text) < std::stoll(count))) {
      world_.fail(fmt::format("walks: {} was counted up to {}, and then n{} gave '{}'", key, count,
                              at + 1, reply.text));
    }
    look(at);
  });
}

void ScanWorkload::look(std::size_t at) {
  constexpr std::array kCommands{"SCAN", "KEYS", "DBSIZE", "RANDOMKEY"};
  Lane& lane = lanes_[at];
  begin(lane, kCommands[prng_.below(kCommands.size())]);
  lane.before = ledger_.begin_read();
  lane.given.clear();
  if (lane.command == "SCAN") {
    scan(at, "0");
  } else if (lane.command == "KEYS") {
    ask(at, {"KEYS", "*"}, [this, at](const Reply& reply) {
      lanes_[at].given = reply.items;
      end(at, check_scan(lanes_[at]));
    });
  } else if (lane.command == "DBSIZE") {
    ask(at, {"DBSIZE"},
        [this, at](const Reply& reply) { end(at, check_count(lanes_[at], reply)); });
  } else {
    ask(at, {"RANDOMKEY"},
        [this, at](const Reply& reply) { end(at, check_drawn(lanes_[at], reply)); });
  }
}

// Random faults split between the prefixes of the workloads, never inside one.
void ScanWorkload::change_shards_of_prefix() {
  constexpr std::size_t kShardsMax = 8;
  const std::size_t shards = world_.shard_inspector().shards_of(options_.database).size();
  // The check of convergence waits for a moment without the leftovers of a merge.
  if (shards != 0 && !world_.have_faults_ended() &&
      world_.shard_inspector().partition_of(options_.database) == model::Partition::range) {
    const bool splits = shards < kShardsMax && prng_.chance(2, 3);
    std::ignore =
        internal::order(world_, {splits ? "split" : "merge", std::to_string(options_.database),
                                 prefix_ + std::to_string(prng_.below(options_.keys))});
  }
}

void ScanWorkload::look_at_range(std::size_t at) {
  constexpr std::array kCommands{"RANGE", "REV", "MATCH"};
  if (prng_.chance(1, 20)) {
    change_shards_of_prefix();
  }
  Lane& lane = lanes_[at];
  begin(lane, kCommands[prng_.below(kCommands.size())]);
  lane.before = ledger_.begin_read();
  lane.given.clear();
  lane.from = prefix_;
  lane.to = base::prefix_end(prefix_);
  if (lane.command == "MATCH") {
    scan(at, "0");
    return;
  }
  for (std::string* bound : {&lane.from, &lane.to}) {
    if (prng_.chance(1, 3)) {
      *bound = prefix_ + std::to_string(prng_.below(options_.keys));
    }
  }
  page(at, "[" + lane.from, "(" + lane.to);
}

void ScanWorkload::page(std::size_t at, const std::string& min, const std::string& max) {
  const bool is_reverse = lanes_[at].command == "REV";
  std::vector<std::string> command{"OSTRAKA.RANGE", min, max, "LIMIT",
                                   std::to_string(1 + prng_.below(8))};
  if (is_reverse) {
    command.emplace_back("REV");
  }
  ask(at, command, [this, at, min, max, is_reverse](const Reply& reply) {
    Lane& lane = lanes_[at];
    lane.given.insert(lane.given.end(), reply.items.begin() + 1, reply.items.end());
    if (reply.parts.at(0).type != '_') {
      page(at, is_reverse ? min : reply.items.front(), is_reverse ? reply.items.front() : max);
      return;
    }
    if (is_reverse) {
      std::ranges::reverse(lane.given);
    }
    end(at, check_scan(lane));
  });
}

void ScanWorkload::scan(std::size_t at, const std::string& cursor) {
  std::vector<std::string> command{"SCAN", cursor, "COUNT", "8"};
  if (options_.ranges) {
    command.insert(command.end(), {"MATCH", prefix_ + "*"});
  }
  ask(at, command, [this, at](const Reply& page) {
    Lane& lane = lanes_[at];
    const std::string& behind = page.items.at(0);
    lane.given.insert(lane.given.end(), page.items.begin() + 1, page.items.end());
    if (behind == "0") {
      end(at, check_scan(lane));
    } else {
      scan(at, behind);
    }
  });
}

void ScanWorkload::begin(Lane& lane, std::string command) {
  lane.command = std::move(command);
  lane.shards = world_.shard_inspector().shards_of(options_.database).size();
}

void ScanWorkload::end(std::size_t at, const std::string& wrong) {
  const Lane& lane = lanes_[at];
  if (!wrong.empty()) {
    world_.fail(fmt::format("walks: {} at n{} {}", lane.command, at + 1, wrong));
  }
  world_.mark(lane.command);
  if (world_.shard_inspector().is_moving(options_.database)) {
    world_.mark(lane.command + "_in_move");
  }
  if (lane.shards != 0 &&
      world_.shard_inspector().shards_of(options_.database).size() > lane.shards) {
    world_.mark(lane.command + "_in_split");
  }
  next(at);
}

std::string ScanWorkload::check_scan(const Lane& lane) {
  std::set<std::string> missing = ledger_.certain(lane.before);
  std::set<std::string> possible = ledger_.possible(lane.before);
  const auto is_outside = [&lane](const std::string& key) {
    return !lane.to.empty() && (key < lane.from || key >= lane.to);
  };
  std::erase_if(missing, is_outside);
  std::erase_if(possible, is_outside);
  const model::Partition partition = world_.shard_inspector().partition_of(options_.database);
  std::string last;
  for (const std::string& key : lane.given) {
    if (!possible.contains(key)) {
      return "gave " + key + ", which was not there";
    }
    // A cursor points after the last returned key, regardless of shard bounds, so no key repeats.
    std::string position;
    codec::append_position(position, partition, key);
    if (position <= last) {
      return "gave " + key + " again, or out of order";
    }
    last = std::move(position);
    missing.erase(key);
  }
  return missing.empty() ? std::string() : "left out " + *missing.begin();
}

std::string ScanWorkload::check_count(const Lane& lane, const Reply& reply) const {
  const std::size_t least = ledger_.certain(lane.before).size();
  const std::size_t most = ledger_.possible(lane.before).size();
  const std::size_t count = std::stoull(reply.text);
  return count >= least && count <= most
             ? std::string()
             : fmt::format("counted {} keys, and there were {} to {}", count, least, most);
}

std::string ScanWorkload::check_drawn(const Lane& lane, const Reply& reply) const {
  if (reply.type == '_') {
    const std::set<std::string> there = ledger_.certain(lane.before);
    return there.empty() ? std::string() : "found no key, and there was " + *there.begin();
  }
  return ledger_.possible(lane.before).contains(reply.text)
             ? std::string()
             : "gave " + reply.text + ", which was not there";
}

}  // namespace ostraka::sim::internal
