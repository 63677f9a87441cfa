#include "sim/workloads/txn/mvcc_workload.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace ostraka::sim::internal {
namespace {

constexpr std::uint64_t kKindsOfWrites = 5;
// The number of re-reads that fit into the quiet period.
constexpr std::size_t kSightsAtTheEnd = 30;
// Large enough that the hash is stored as separate rows.
constexpr std::size_t kLongFieldBytes = 5000;

}  // namespace

void MvccWorkload::act(std::size_t at) {
  const std::uint64_t drawn = prng_.below(4);
  if (mvcc_.flush_one_in != 0 && prng_.chance(1, mvcc_.flush_one_in)) {
    ask(at, {key_at(prng_.below(options_.keys)).database, {"FLUSHDB"}},
        [this, at](const Reply& reply) {
          if (reply.outcome == Outcome::ok) {
            world_.mark("flushed");
          }
          next(at);
        });
  } else if (drawn < 2) {
    write(at, prng_.below(kKindsOfWrites));
  } else if (drawn == 2 || observations_.empty()) {
    read_now(at);
  } else {
    read_again(at, prng_.below(observations_.size()), 1);
  }
}

void MvccWorkload::obey(std::size_t at, OrderKind kind) {
  if (kind == OrderKind::write) {
    write(at, 0);
  } else if (kind == OrderKind::remove && !observations_.empty()) {
    read_again(at, observations_.size() - 1, 1);
  } else {
    read_now(at);
  }
}

void MvccWorkload::read_all(std::size_t at) {
  if (!observations_.empty()) {
    read_again(at, prng_.below(observations_.size()), kSightsAtTheEnd);
  }
}

void MvccWorkload::write(std::size_t at, std::uint64_t kind) {
  const std::string value = std::to_string(++values_);
  const std::string field = std::to_string(prng_.below(4));
  const std::string lives_ms = std::to_string(prng_.between(1, 300));
  std::vector<Command> commands;
  for (const Key& key : all_keys()) {
    const std::string hash = key.name + ".hash";
    const std::vector<std::vector<std::string>> kinds{
        {"SET", key.name, value},
        {"HSET", hash, field, value, "long", std::string(kLongFieldBytes, 'x')},
        {"HDEL", hash, field},
        {"DEL", values_ % 2 == 0 ? key.name : hash},
        {"SET", key.name + ".brief", value, "PX", lives_ms}};
    commands.push_back({key.database, kinds.at(kind)});
  }
  exec(at, commands, [this, at](const Reply& reply) {
    count_write(reply);
    next(at);
  });
}

// A node's current time is the latest timestamp that it accepts, and may be ahead of the leaders'
// clocks. A slightly earlier timestamp is in the node's past even if no log entry has reached it.
void MvccWorkload::read_now(std::size_t at) {
  ask(at, {key_at(0).database, {"TIME"}}, [this, at](const Reply& time) {
    if (time.outcome != Outcome::ok) {
      next(at);
      return;
    }
    const std::int64_t at_ms = (std::stoll(time.items.at(0)) * 1000) +
                               (std::stoll(time.items.at(1)) / 1000) - prng_.between(0, 2);
    read_at(at, at_ms, [this, at, at_ms](const Reply& reply) {
      if (reply.outcome == Outcome::ok) {
        observations_.push_back({at_ms, reply.text});
      }
      next(at);
    });
  });
}

void MvccWorkload::read_again(std::size_t at, std::size_t sight, std::size_t count) {
  read_at(at, observations_[sight].at_ms, [this, at, sight, count](const Reply& reply) {
    const Observation& first = observations_[sight];
    const bool is_gone = reply.text.contains("are not kept");
    if (reply.outcome == Outcome::ok ? reply.text != first.seen
                                     : is_gone && true_ms() - first.at_ms < mvcc_.retention_ms) {
      world_.fail(fmt::format("I-X5: in {} at {} there was{}\n  and {} ms later{}", key_at(0).name,
                              first.at_ms, first.seen, true_ms() - first.at_ms,
                              is_gone ? " it is gone" : reply.text));
    }
    if (is_gone || reply.outcome == Outcome::ok) {
      world_.mark(is_gone ? "past_is_gone" : "past_read_again");
    }
    if (count > 1 && sight > 0 && is_connected(at)) {
      read_again(at, sight - 1, count - 1);
    } else {
      next(at);
    }
  });
}

void MvccWorkload::read_at(std::size_t at, std::int64_t at_ms, Client::OnReply then) {
  std::vector<Command> looks;
  for (const Key& key : all_keys()) {
    looks.push_back({key.database, {"GET", key.name}});
    looks.push_back({key.database, {"HMGET", key.name + ".hash", "0", "1", "2", "3"}});
    looks.push_back({key.database, {"GET", key.name + ".brief"}});
  }
  looks.push_back({key_at(0).database, {"DBSIZE"}});
  exec_open(
      at, {"AT", std::to_string(at_ms)}, looks,
      [](const std::vector<Reply>&) { return std::vector<Command>(); },
      [this, at_ms, go = std::move(then)](const Reply& reply) mutable {
        if (reply.parts.empty()) {
          go(reply);
          return;
        }
        std::vector<std::string> found;
        found.reserve(reply.parts.size());
        for (const Reply& part : reply.parts) {
          found.push_back(part.type == '*' ? fmt::format("{}", fmt::join(part.items, ","))
                                           : part.text);
        }
        const std::string text = fmt::format(" [{}]", fmt::join(found, "] ["));
        // Each shard computes expiry from its own time, so short-lived keys may differ.
        const std::size_t apart = 3 * options_.databases.size();
        for (std::size_t i = apart; i + 1 < found.size(); ++i) {
          if (i % 3 != 2 && found[i] != found[i - apart]) {
            world_.fail(fmt::format("I-X1: at {} there was half of a write:{}", at_ms, text));
          }
        }
        go(Reply{.outcome = Outcome::ok, .type = '+', .text = text});
      });
}

}  // namespace ostraka::sim::internal
