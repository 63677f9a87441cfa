#include "sim/workloads/txn/bank_workload.h"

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
    options_.uses_snapshots ? audit_snapshot(at) : read_all(at);
  } else {
    move_money(at);
  }
}

void BankWorkload::move_money(std::size_t at) { is_open_ ? transfer(at) : open_accounts(at); }

// Idempotent: only the first execution has an effect.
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
  const std::vector<Command> looks{{from.database, {"GET", from.name}},
                                   {to.database, {"GET", to.name}}};
  const auto decide = [from, to, amount](const std::vector<Reply>& seen) {
    return std::vector<Command>{
        {from.database, {"SET", from.name, std::to_string(balance_in(seen[0]) - amount)}},
        {to.database, {"SET", to.name, std::to_string(balance_in(seen[1]) + amount)}}};
  };
  if (options_.uses_snapshots && prng_.chance(1, 2)) {
    exec_open(at, {"SNAPSHOT"}, looks, decide, done);
  } else if (options_.uses_interactive && prng_.chance(2, 3)) {
    exec_open(at, {serializable_for(looks)}, looks, decide, done);
  } else {
    exec_watching(at, looks, decide, done);
  }
}

void BankWorkload::read_all(std::size_t at) {
  get_all(at, all_keys(), [this, at, was_open = is_open_](const Reply& reply) {
    if (reply.outcome == Outcome::ok) {
      check_total(reply.parts, was_open);
    }
    next(at);
  });
}

// Reads the accounts one by one, and checks the total before the commit.
void BankWorkload::audit_snapshot(std::size_t at) {
  std::vector<Command> looks;
  for (const Key& key : all_keys()) {
    looks.push_back({key.database, {"GET", key.name}});
  }
  const auto first = static_cast<std::ptrdiff_t>(prng_.below(looks.size()));
  std::ranges::rotate(looks, looks.begin() + first);
  exec_open(
      at, {"SNAPSHOT", "READONLY"}, looks,
      [this, was_open = is_open_](const std::vector<Reply>& seen) {
        world_.mark("snapshot_audit");
        check_total(seen, was_open);
        return std::vector<Command>();
      },
      [this, at](const Reply&) { next(at); });
}

void BankWorkload::check_total(const std::vector<Reply>& accounts, bool was_open) {
  if (!was_open &&
      std::ranges::all_of(accounts, [](const Reply& each) { return each.type == '_'; })) {
    return;
  }
  std::int64_t total = 0;
  std::string balances;
  for (const Reply& account : accounts) {
    total += balance_in(account);
    balances += " " + (account.type == '_' ? "none" : account.text);
  }
  world_.mark("audit");
  if (const std::int64_t all = kFirstBalance * options_.keys; total != all) {
    world_.fail(fmt::format("I-X1: an audit found {} of {}:{}", total, all, balances));
  }
}

}  // namespace ostraka::sim::internal
