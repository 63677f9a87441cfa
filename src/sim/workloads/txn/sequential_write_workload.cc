#include "sim/workloads/txn/sequential_write_workload.h"

#include "codec/command/result_value.h"
#include "codec/txn/read_steps.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <numeric>
#include <set>

namespace ostraka::sim::internal {
namespace {

// Longer than any run, even with clock jumps.
constexpr std::int64_t kFixedForMs = 100'000'000;

}  // namespace

void SequentialWriteWorkload::act(std::size_t at) {
  if (at == 0) {
    add_link(at);
  } else {
    fix(at);
  }
}

// A value's length is its round number, so a delayed retry changes nothing.
void SequentialWriteWorkload::add_link(std::size_t at) {
  const Key key = key_at(links_ % options_.keys);
  ask(at, {key.database, {"SETRANGE", key.name, std::to_string(links_ / options_.keys), "x"}},
      [this, at](const Reply& reply) {
        count_write(reply);
        links_ += reply.outcome == Outcome::ok ? 1 : 0;
        next(at);
      });
}

void SequentialWriteWorkload::fix(std::size_t at) {
  codec::CommandBuilder command;
  for (const std::uint32_t database :
       std::set(options_.databases.begin(), options_.databases.end())) {
    const codec::ChooseTimestampStep step{
        .keyspace = keyspace_of({.database = database, .name = {}}), .duration_ms = kFixedForMs};
    command.add(step.encode());
  }
  ask_router(std::move(command), [this, at,
                                  before = links_](const base::Result<std::string>& results) {
    const auto fixed = codec::read_snapshot_timestamp(results.value_or(std::string()));
    if (!fixed.has_value()) {
      next(at);
      return;
    }
    // Shard locks stall the writer. Let it run before the reads, which must not see its new writes.
    client(at).executor().run_at(
        world_.now() + base::Duration::milliseconds(options_.think_ms_max * 10),
        [this, at,
         look = Look{.timestamp = fixed->timestamp, .links_min = before, .links_max = links_ + 1}] {
          read_on(at, look);
        });
  });
}

void SequentialWriteWorkload::read_on(std::size_t at, Look look) {
  if (look.rounds.size() == options_.keys) {
    check(look);
    next(at);
    return;
  }
  const Key key = key_at(look.rounds.size());
  codec::CommandBuilder command;
  command.add(codec::AsOfStep{.keyspace = keyspace_of(key), .timestamp = look.timestamp}.encode());
  command.add({.code = codec::OpCode::get, .keyspace = keyspace_of(key), .key = key.name});
  ask_router(std::move(command), [this, at, so_far = std::move(look)](
                                     const base::Result<std::string>& results) mutable {
    if (!results.has_value()) {
      next(at);
      return;
    }
    codec::ResultReader reader(*results);
    codec::ResultValue value;
    if (!reader.take(value) || value.kind == codec::ValueKind::failure || !reader.take(value)) {
      world_.fail(fmt::format("I-X5: the fixed moment {} cannot be read: failure {}",
                              so_far.timestamp, value.integer));
      return;
    }
    so_far.rounds.push_back(value.bytes.size());
    read_on(at, std::move(so_far));
  });
}

void SequentialWriteWorkload::check(const Look& look) {
  ++looks_;
  const std::uint64_t links =
      std::accumulate(look.rounds.begin(), look.rounds.end(), std::uint64_t{0});
  const bool is_whole = std::ranges::is_sorted(look.rounds, std::greater<>()) &&
                        look.rounds.front() - look.rounds.back() <= 1;
  if (!is_whole || links < look.links_min || links > look.links_max) {
    world_.fail(
        fmt::format("I-X5: the fixed moment {} has the rounds {}, not the first {} to {} writes",
                    look.timestamp, fmt::join(look.rounds, " "), look.links_min, look.links_max));
  }
}

std::string SequentialWriteWorkload::judge() {
  return looks_ == 0 ? "I-X5: no moment was fixed and read" : CrossShardWorkload::judge();
}

}  // namespace ostraka::sim::internal
