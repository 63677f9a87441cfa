#include "sim/workloads/txn/ticket_workload.h"

#include <fmt/format.h>

#include <memory>
#include <string>

namespace ostraka::sim::internal {
namespace {

constexpr std::size_t kTicketsPerPipeline = 6;

}  // namespace

void TicketWorkload::act(std::size_t at) {
  const auto floors = std::make_shared<std::vector<std::int64_t>>();
  for (const Counter& counter : counters_) {
    floors->push_back(counter.highest());
  }
  for (std::size_t left = kTicketsPerPipeline; left > 0; --left) {
    const std::size_t place = prng_.below(options_.keys);
    const Key key = key_at(place);
    ++counters_[place].not_failed;
    ask(at, {key.database, {"INCR", key.name}},
        [this, at, place, left, floors](const Reply& reply) {
          count_write(reply);
          check_ticket(place, reply, (*floors)[place]);
          if (left == 1) {
            next(at);
          }
        });
  }
}

void TicketWorkload::check_ticket(std::size_t place, const Reply& reply, std::int64_t& floor) {
  Counter& counter = counters_[place];
  counter.not_failed -= reply.outcome == Outcome::failed ? 1 : 0;
  if (reply.outcome != Outcome::ok) {
    return;
  }
  const std::int64_t ticket = std::stoll(reply.text);
  if (!counter.acknowledged.insert(ticket).second) {
    world_.fail(fmt::format("I-X1: INCR {} returned {} twice", key_at(place).name, ticket));
  } else if (ticket <= floor || ticket > counter.not_failed) {
    world_.fail(fmt::format("I-X1: INCR {} returned {}, which is not from {} to {}",
                            key_at(place).name, ticket, floor + 1, counter.not_failed));
  }
  floor = ticket;
}

void TicketWorkload::read_all(std::size_t at) {
  get_all(at, all_keys(), [this, at, before = counters_](const Reply& reply) {
    for (std::size_t place = 0; place < reply.parts.size(); ++place) {
      const Reply& part = reply.parts[place];
      const std::int64_t value = part.type == '_' ? 0 : std::stoll(part.text);
      if (value < before[place].highest() || value > counters_[place].not_failed) {
        world_.fail(fmt::format("I-X1: {} is {}, which is not from {} to {}", key_at(place).name,
                                value, before[place].highest(), counters_[place].not_failed));
      }
    }
    next(at);
  });
}

}  // namespace ostraka::sim::internal
