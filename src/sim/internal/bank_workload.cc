#include "sim/internal/bank_workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <vector>

namespace ostraka::sim::internal {
namespace {

constexpr std::int64_t kFirstBalance = 100;

std::int64_t balance_in(const Reply& reply) {
  return reply.type == '_' ? 0 : std::stoll(reply.text);
}

}  // namespace

void BankWorkload::act(std::size_t at) {
  if (prng_.chance(1, 4)) {
    read_all(at);
  } else if (is_open_) {
    transfer(at);
  } else {
    open_accounts(at);
  }
}

// However often and late it is done: only the first time counts.
void BankWorkload::open_accounts(std::size_t at) {
  std::vector<Command> commands;
  for (std::size_t place = 0; place < options_.keys; ++place) {
    const Key key = key_at(place);
    commands.push_back({key.database, {"SETNX", key.name, std::to_string(kFirstBalance)}});
  }
  exec(at, commands, [this, at](const Reply& reply) {
    is_open_ = is_open_ || reply.outcome == Outcome::ok;
    next(at);
  });
}

void BankWorkload::transfer(std::size_t at) {
  const std::size_t place = prng_.below(options_.keys);
  const Key from = key_at(place);
  const Key to = key_at(other_than(place));
  const std::int64_t amount = prng_.between(1, 30);
  auto done = [this, at](const Reply& reply) {
    count_write(reply);
    if (reply.outcome == Outcome::ok && reply.type == '_') {
      world_.mark("watched_key_changed");
    }
    next(at);
  };
  if (prng_.chance(1, 2)) {
    exec(at,
         {{from.database, {"DECRBY", from.name, std::to_string(amount)}},
          {to.database, {"INCRBY", to.name, std::to_string(amount)}}},
         done);
    return;
  }
  exec_watching(
      at, {{from.database, {"GET", from.name}}, {to.database, {"GET", to.name}}},
      [from, to, amount](const std::vector<Reply>& seen) {
        return std::vector<Command>{
            {from.database, {"SET", from.name, std::to_string(balance_in(seen[0]) - amount)}},
            {to.database, {"SET", to.name, std::to_string(balance_in(seen[1]) + amount)}}};
      },
      done);
}

void BankWorkload::read_all(std::size_t at) {
  std::vector<Key> accounts;
  accounts.reserve(options_.keys);
  for (std::size_t place = 0; place < options_.keys; ++place) {
    accounts.push_back(key_at(place));
  }
  get_all(at, accounts, [this, at, was_open = is_open_](const Reply& reply) {
    std::int64_t total = 0;
    std::string balances;
    for (const Reply& account : reply.parts) {
      total += balance_in(account);
      balances += " " + (account.type == '_' ? "none" : account.text);
    }
    const bool is_before_all = !was_open && std::ranges::all_of(reply.parts, [](const Reply& each) {
      return each.type == '_';
    });
    const std::int64_t all = kFirstBalance * options_.keys;
    if (reply.outcome == Outcome::ok && !is_before_all) {
      world_.mark("audit");
      if (total != all) {
        world_.fail(fmt::format("I-X1: an audit found {} of {}:{}", total, all, balances));
      }
    }
    next(at);
  });
}

}  // namespace ostraka::sim::internal
