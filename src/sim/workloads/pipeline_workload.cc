#include "sim/workloads/pipeline_workload.h"

#include <algorithm>
#include <utility>

namespace ostraka::sim::internal {

using base::Duration;

PipelineWorkload::PipelineWorkload(World& world, PipelineOptions options)
    : ClientWorkload(world, "list"), options_(options), lanes_(options.clients) {
  for (std::size_t i = 0; i < lanes_.size(); ++i) {
    lanes_[i].client = std::make_unique<Client>(world, "p" + std::to_string(i + 1), prng_.next());
    lanes_[i].client->use_database(options_.database);
    lanes_[i].key = new_key(i);
  }
}

std::string PipelineWorkload::new_key(std::size_t at) {
  const std::string key =
      unique_key(std::to_string(at + 1) + "." + std::to_string(lanes_[at].generation));
  // Interleaved with the keys of `registers`, where scenarios split shards.
  return options_.database == 0 ? key : "register" + std::to_string(prng_.below(10)) + "." + key;
}

void PipelineWorkload::start() {
  for (std::size_t i = 0; i < lanes_.size(); ++i) {
    next(i);
  }
}

void PipelineWorkload::next(std::size_t at) {
  if (stopped_) {
    return;
  }
  Lane& lane = lanes_[at];
  // Starts a new list after an unknown outcome: a delayed append from the old connection could land
  // after appends from the new connection.
  if (lane.last_unknown != 0 || lane.sent > 400) {
    ++lane.generation;
    lane.key = new_key(at);
    lane.sent = 0;
    lane.acknowledged.clear();
    lane.last_unknown = 0;
  }
  if (lane.sent == 0 && options_.padding != 0) {
    pad(at);
  }
  if (options_.gap_ms_max != 0) {
    trickle(at, options_.depth);
    return;
  }
  for (std::uint32_t i = 0; i < options_.depth; ++i) {
    append(at);
  }
  read_back(at, false);
}

// The outcome does not matter. The padding is longer than all numbers together, so a late write
// overwrites none of them.
void PipelineWorkload::pad(std::size_t at) {
  ++open_;
  lanes_[at].client->send(
      {"SETRANGE", lanes_[at].key, std::to_string(options_.padding - 1), std::string(1, '\0')},
      [this](const Reply& /*reply*/) { --open_; });
}

void PipelineWorkload::append(std::size_t at) {
  Lane& lane = lanes_[at];
  const std::uint32_t number = ++lane.sent;
  ++open_;
  lane.client->send({"APPEND", lane.key, std::to_string(number) + ","},
                    [this, at, number](const Reply& reply) {
                      --open_;
                      Lane& mine = lanes_[at];
                      if (reply.outcome == Outcome::ok) {
                        ++ok_;
                        mine.acknowledged.push_back(number);
                      } else if (reply.outcome == Outcome::unknown) {
                        mine.last_unknown = number;
                        world_.mark("pipeline_unknown");
                      }
                    });
}

void PipelineWorkload::trickle(std::size_t at, std::uint32_t left) {
  // After an unknown outcome the client may have reconnected.
  if (left == 0 || lanes_[at].last_unknown != 0) {
    read_back(at, false);
    return;
  }
  append(at);
  after_think_time(*lanes_[at].client, options_.gap_ms_max,
                   [this, at, left] { trickle(at, left - 1); });
}

void PipelineWorkload::read_back(std::size_t at, bool final_read) {
  ++open_;
  lanes_[at].client->send({"GET", lanes_[at].key}, [this, at, final_read](const Reply& reply) {
    --open_;
    Lane& lane = lanes_[at];
    if (reply.outcome == Outcome::ok) {
      check_value(lane, reply.type == '_' ? std::string() : reply.text);
    } else if (final_read) {
      world_.fail("the final read of " + lane.key + " got no answer: " + reply.text);
    }
    if (!final_read && !stopped_) {
      lane.client->executor().run_at(world_.now() + Duration::milliseconds(prng_.between(1, 30)),
                                     [this, at] { next(at); });
    }
  });
}

// Numbers must increase, and every acknowledged number must be present. A number that definitely
// failed may be missing.
void PipelineWorkload::check_value(const Lane& lane, const std::string& value) {
  std::vector<std::uint32_t> numbers;
  std::uint32_t number = 0;
  for (const char c : value) {
    if (c == ',') {
      numbers.push_back(number);
      number = 0;
    } else if (c != '\0') {
      number = number * 10 + static_cast<std::uint32_t>(c - '0');
    }
  }
  const auto back = std::ranges::adjacent_find(numbers, std::ranges::greater_equal{});
  if (back != numbers.end()) {
    world_.fail("pipeline: " + lane.key + " is out of order: " + std::to_string(back[1]) +
                " stands behind " + std::to_string(back[0]));
  } else if (!std::ranges::includes(numbers, lane.acknowledged)) {
    const std::size_t first = std::min(value.find_first_not_of('\0'), value.size());
    world_.fail("pipeline: " + lane.key +
                " lost an acknowledged append: " + value.substr(first, 300));
  }
}

void PipelineWorkload::read_final_state() {
  for (std::size_t i = 0; i < lanes_.size(); ++i) {
    read_back(i, true);
  }
}

}  // namespace ostraka::sim::internal
