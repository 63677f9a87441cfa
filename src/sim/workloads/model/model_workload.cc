#include "sim/workloads/model/model_workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <string_view>

namespace ostraka::sim::internal {
namespace {

// Above either limit the client continues with a new key, because the states multiply.
constexpr std::size_t kUnknownWritesMax = 3;
constexpr std::size_t kPossibleStatesMax = 32;

std::string model_text_of(const Reply& reply) {
  if (reply.type == '*') {
    return fmt::to_string(fmt::join(reply.items, ","));
  }
  return reply.type == '_' ? kModelNil : reply.text;
}

// No fault explains these errors, and ignoring them would leave a command untested.
bool is_rejected_as_invalid(const Reply& reply) {
  constexpr std::array<std::string_view, 5> kErrors = {"ERR syntax", "ERR unknown", "ERR wrong",
                                                       "ERR more elements", "WRONGTYPE"};
  return std::ranges::any_of(kErrors,
                             [&reply](auto error) { return reply.text.starts_with(error); });
}

}  // namespace

ModelWorkload::ModelWorkload(World& world, ModelOptions options)
    : ClientWorkload(world, options.name),
      options_(std::move(options)),
      client_(world, unique_key(".c"), prng_.next()) {
  client_.use_database(options_.database);
  use_new_key();
}

void ModelWorkload::use_new_key() {
  key_ = unique_key(std::to_string(++keys_used_));
  possible_ = {Possible(options_.model.initial, 0)};
  unknown_.clear();
}

void ModelWorkload::next() {
  after_think_time(client_, options_.think_ms_max, [this] {
    if (unknown_.size() > kUnknownWritesMax || possible_.size() > kPossibleStatesMax) {
      use_new_key();
    }
    send(options_.model.draw(prng_, key_, possible_.begin()->first));
  });
}

void ModelWorkload::send(ModelStep step) {
  const std::vector<std::string> command = step.command;
  ++open_;
  client_.send(command, [this, sent = std::move(step), is_final = stopped_](const Reply& reply) {
    --open_;
    if (reply.outcome == Outcome::ok) {
      compare(sent, reply);
    } else if (is_final || is_rejected_as_invalid(reply)) {
      world_.fail(fmt::format("{} for {} failed: {}", sent.command.front(), key_, reply.text));
    } else if (reply.outcome == Outcome::unknown && sent.writes) {
      unknown_.push_back(sent);
    }
    next();
  });
}

void ModelWorkload::add_unknown_writes() {
  std::vector<Possible> unvisited(possible_.begin(), possible_.end());
  while (!unvisited.empty()) {
    const Possible before = std::move(unvisited.back());
    unvisited.pop_back();
    for (std::size_t i = 0; i < unknown_.size(); ++i) {
      Possible after(before.first, before.second | (1U << i));
      if (after.second == before.second) {
        continue;
      }
      unknown_[i].apply(after.first);
      if (possible_.insert(after).second) {
        unvisited.push_back(std::move(after));
      }
    }
  }
}

void ModelWorkload::compare(const ModelStep& step, const Reply& reply) {
  add_unknown_writes();
  const std::string got = model_text_of(reply);
  std::string expected;
  std::set<Possible> remaining;
  for (Possible each : possible_) {
    expected = step.apply(each.first);
    if (expected == got) {
      remaining.insert(std::move(each));
    }
  }
  if (remaining.empty()) {
    world_.fail(
        fmt::format("Q3: {:.200} returned '{:.400}'; one of {} possible states gives '{:.400}'",
                    fmt::to_string(fmt::join(step.command, " ")), got, possible_.size(), expected));
    return;
  }
  possible_ = std::move(remaining);
  ++ok_;
  writes_ok_ += step.writes ? 1 : 0;
  world_.mark("modelled_" + step.command.front());
}

void ModelWorkload::read_final_state() {
  for (ModelStep& step : options_.model.read_all(key_)) {
    send(std::move(step));
  }
}

}  // namespace ostraka::sim::internal
