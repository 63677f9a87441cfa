#include "sim/workloads/cart_workload.h"

#include "routing/leaderless/service.h"

#include <algorithm>
#include <map>
#include <optional>
#include <sstream>
#include <utility>

namespace ostraka::sim::internal {
namespace {

constexpr std::size_t kPilesOfCart = 2;
constexpr base::Duration kConvergenceLimit = base::Duration::seconds(30);

// The items of all siblings in an OSTRAKA.GET reply.
std::set<std::string> items_of_cart(const Reply& reply) {
  std::set<std::string> items;
  for (std::size_t i = 1; i < reply.items.size(); ++i) {
    std::istringstream words(reply.items[i]);
    for (std::string item; words >> item;) {
      items.insert(item);
    }
  }
  return items;
}

}  // namespace

CartWorkload::CartWorkload(World& world, CartOptions options)
    : ClientWorkload(world, "cart"),
      options_(options),
      carts_((1 + kPilesOfCart) * options.keys),
      counts_(options.keys) {
  for (std::uint32_t i = 0; i < options_.clients; ++i) {
    clients_.push_back(std::make_unique<Client>(world, "c" + std::to_string(i + 1), prng_.next()));
    clients_.back()->use_database(options_.database);
    clients_.back()->prefer(world.names()[i % world.names().size()]);
  }
}

void CartWorkload::start() {
  for (std::size_t i = 0; i < clients_.size(); ++i) {
    next(i);
  }
}

void CartWorkload::next(std::size_t client) {
  after_think_time(*clients_[client], options_.think_ms_max, [this, client] {
    if (prng_.chance(1, 8)) {
      add_to_pile(client, options_.keys + prng_.below(kPilesOfCart * options_.keys));
    } else if (prng_.chance(1, 3)) {
      add_to_cart(client, prng_.below(options_.keys));
    } else if (prng_.chance(1, 2)) {
      count(client, prng_.below(options_.keys));
    } else {
      set_or_remove(client);
    }
  });
}

void CartWorkload::ask(std::size_t client, const std::vector<std::string>& command,
                       Client::OnReply on_reply) {
  ++open_;
  clients_[client]->send(command, [this, done = std::move(on_reply)](const Reply& reply) mutable {
    --open_;
    ok_ += reply.outcome == Outcome::ok ? 1 : 0;
    done(reply);
  });
}

void CartWorkload::add_to_cart(std::size_t client, std::size_t cart) {
  const std::string key = unique_key(std::to_string(cart));
  ask(client, {"OSTRAKA.GET", key}, [this, client, cart, key](const Reply& read) {
    if (read.outcome != Outcome::ok) {
      next(client);
      return;
    }
    if (read.items.size() > 2) {
      world_.mark("siblings");
    }
    const std::string item = std::to_string(next_item_++);
    std::string value = item;
    for (const std::string& known : items_of_cart(read)) {
      value += " " + known;
    }
    ask(client, {"OSTRAKA.PUT", key, value, read.items.front()},
        [this, client, cart, item](const Reply& written) {
          if (written.outcome == Outcome::ok) {
            carts_[cart].insert(item);
          }
          next(client);
        });
  });
}

// A pile's siblings are never replaced, so none may disappear.
void CartWorkload::add_to_pile(std::size_t client, std::size_t cart) {
  const std::string item = std::to_string(next_item_++);
  ask(client, {"OSTRAKA.PUT", unique_key(std::to_string(cart)), item, ""},
      [this, client, cart, item](const Reply& written) {
        if (written.outcome == Outcome::ok) {
          carts_[cart].insert(item);
        }
        next(client);
      });
}

void CartWorkload::count(std::size_t client, std::size_t counter) {
  ask(client, {"INCR", unique_key("count" + std::to_string(counter))},
      [this, client, counter](const Reply& reply) {
        counts_[counter].acknowledged += reply.outcome == Outcome::ok ? 1 : 0;
        counts_[counter].unknown += reply.outcome == Outcome::unknown ? 1 : 0;
        next(client);
      });
}

void CartWorkload::set_or_remove(std::size_t client) {
  const bool sets = standing_.empty() || prng_.chance(2, 3);
  std::string key = unique_key("once" + std::to_string(next_item_++));
  if (!sets) {
    std::swap(standing_[prng_.below(standing_.size())], standing_.back());
    key = std::move(standing_.back());
    standing_.pop_back();
  }
  ask(client,
      sets ? std::vector<std::string>{"SET", key, "1"} : std::vector<std::string>{"DEL", key},
      [this, client, key, sets](const Reply& reply) {
        // DEL removes only the versions that it has read.
        if (reply.outcome == Outcome::ok && (sets || reply.text == "1")) {
          (sets ? standing_ : removed_).push_back(key);
        }
        next(client);
      });
}

std::string CartWorkload::replica_difference() {
  std::map<std::size_t, std::uint64_t> hashes;
  for (const std::string& name : world_.present()) {
    node::Node* const node = world_.machine(name).node();
    const auto database =
        node == nullptr ? std::nullopt : node->router()->database(options_.database);
    if (!database.has_value()) {
      return name + " does not know the keyspace";
    }
    const auto partitions = node->leaderless()->partitions(database->keyspace);
    for (std::size_t i = 0; i < partitions.size(); ++i) {
      const auto [hash, is_owner] = partitions[i];
      if (hash != (is_owner ? hashes.try_emplace(i, hash).first->second : 0)) {
        return name + (is_owner ? " differs from another owner of" : " keeps records of") +
               " partition " + std::to_string(i);
      }
    }
  }
  return {};
}

std::size_t CartWorkload::partitions_to_hand_off() {
  std::size_t count = 0;
  for (const std::string& name : world_.present()) {
    node::Node* const node = world_.machine(name).node();
    if (node == nullptr) {
      continue;
    }
    const leaderless::Status status = node->leaderless()->status();
    for (const leaderless::KeyspaceStatus& keyspace : status.keyspaces) {
      count += keyspace.partitions_with_hints;
    }
  }
  return count;
}

void CartWorkload::read_finally(const std::vector<std::string>& command,
                                std::function<std::string(const Reply&)> judge) {
  ask(0, command, [this, key = command[1], verdict_of = std::move(judge)](const Reply& reply) {
    const std::string verdict = reply.outcome == Outcome::ok
                                    ? verdict_of(reply)
                                    : "the final read got no answer: " + reply.text;
    if (!verdict.empty()) {
      world_.fail(verdict + " (" + key + ")");
    }
  });
}

// Compares the replicas before any read, because reads trigger read repair.
void CartWorkload::read_final_state() {
  base::Instant limit = world_.now() + kConvergenceLimit;
  std::size_t fewest = partitions_to_hand_off();
  while (!world_.violation() && !replica_difference().empty()) {
    // Handoff moves one partition per round trip, keyspace by keyspace. Only a stall is a failure.
    if (const std::size_t left = partitions_to_hand_off(); left < fewest) {
      fewest = left;
      limit = world_.now() + kConvergenceLimit;
    }
    if (world_.now() >= limit) {
      world_.fail("I-Q5: " + replica_difference());
    }
    world_.run_for(base::Duration::milliseconds(100));
  }
  for (std::size_t i = 0; i < carts_.size(); ++i) {
    read_finally({"OSTRAKA.GET", unique_key(std::to_string(i))}, [this, i](const Reply& reply) {
      const std::set<std::string> there = items_of_cart(reply);
      const auto lost = std::ranges::find_if(
          carts_[i], [&there](const std::string& item) { return !there.contains(item); });
      return lost == carts_[i].end() ? "" : "I-V1: the acknowledged item " + *lost + " is lost";
    });
  }
  for (std::size_t i = 0; i < counts_.size(); ++i) {
    read_finally({"GET", unique_key("count" + std::to_string(i))}, [this, i](const Reply& reply) {
      const Count count = counts_[i];
      const std::int64_t sum = reply.type == '_' ? 0 : std::stoll(reply.text);
      return sum >= count.acknowledged && sum <= count.acknowledged + count.unknown
                 ? ""
                 : "I-V1: " + std::to_string(count.acknowledged) +
                       " increments were acknowledged, the counter has " + reply.text;
    });
  }
  for (const std::string& key : standing_) {
    read_finally({"GET", key}, [](const Reply& reply) {
      return std::string(reply.type == '_' ? "I-V1: an acknowledged key is lost" : "");
    });
  }
  for (const std::string& key : removed_) {
    read_finally({"GET", key}, [](const Reply& reply) {
      return std::string(reply.type == '_' ? "" : "I-Q4: a removed key is back");
    });
  }
}

// The final reads have already reported any violation.
std::string CartWorkload::judge() {
  for (const std::string& name : world_.present()) {
    const leaderless::Counters counters =
        world_.machine(name).node()->leaderless()->status().counters;
    for (const auto& [mark, count] : {std::pair("sloppy_write", counters.sloppy_writes),
                                      std::pair("handed_off", counters.handed_off),
                                      std::pair("repaired_by_tree", counters.repair_records),
                                      std::pair("actors_folded", counters.folded),
                                      std::pair("tombstone_collected", counters.collected)}) {
      if (count != 0) {
        world_.mark(mark);
      }
    }
  }
  return {};
}

}  // namespace ostraka::sim::internal
