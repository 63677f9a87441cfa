#include "sim/workloads/last_writer_workload.h"

#include "routing/leaderless/service.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ostraka::sim::internal {
namespace {

constexpr std::int64_t kBetweenRacesMsMax = 100;

}  // namespace

LastWriterWorkload::LastWriterWorkload(World& world, RaceOptions options)
    : ClientWorkload(world, "race"), options_(options) {
  const std::vector<std::string>& names = world.names();
  const std::size_t others = std::max<std::size_t>(names.size() - 1, 1);
  for (std::size_t pair = 0; pair < options_.pairs; ++pair) {
    for (const std::size_t node : {pair, pair + 1 + pair / names.size() % others}) {
      clients_.push_back(
          std::make_unique<Client>(world, fmt::format("r{}", clients_.size() + 1), prng_.next()));
      clients_.back()->use_database(options_.database);
      clients_.back()->prefer(names[node % names.size()]);
    }
  }
}

void LastWriterWorkload::start() {
  for (std::size_t pair = 0; pair < options_.pairs; ++pair) {
    clients_[2 * pair]->executor().run_at(
        world_.now() + base::Duration::milliseconds(options_.start_ms),
        [this, pair] { write_first(pair); });
  }
}

void LastWriterWorkload::ask(std::size_t client, const std::vector<std::string>& command,
                             Client::OnReply on_reply) {
  ++open_;
  clients_[client]->send(command, [this, done = std::move(on_reply)](const Reply& reply) mutable {
    --open_;
    ok_ += reply.outcome == Outcome::ok ? 1 : 0;
    done(reply);
  });
}

void LastWriterWorkload::write_first(std::size_t pair) {
  after_think_time(*clients_[2 * pair], kBetweenRacesMsMax, [this, pair] {
    const std::string key = unique_key(std::to_string(++keys_));
    ask(2 * pair, {"SET", key, "first"}, [this, pair, key](const Reply& reply) {
      if (reply.outcome == Outcome::ok) {
        write_second(pair, key, world_.now());
      } else {
        write_first(pair);
      }
    });
  });
}

void LastWriterWorkload::write_second(std::size_t pair, const std::string& key,
                                      base::Instant first_answered) {
  after_think_time(*clients_[2 * pair + 1], options_.gap_ms_max, [this, pair, key, first_answered] {
    ask(2 * pair + 1, {"SET", key, "second"},
        [this, pair, key, gap = world_.now() - first_answered,
         window = window_shown()](const Reply& reply) {
          if (reply.outcome == Outcome::ok && window.has_value()) {
            races_.push_back({.key = key, .gap = gap, .window = *window});
          }
          write_first(pair);
        });
  });
}

std::optional<base::Duration> LastWriterWorkload::window_shown() {
  std::optional<base::Duration> narrowest;
  for (const std::string& name : world_.names()) {
    node::Node* const node = world_.machine(name).node();
    if (node == nullptr || node->leaderless() == nullptr) {
      continue;
    }
    const auto database = node->router()->database(options_.database);
    const auto window =
        database.has_value() ? node->leaderless()->loss_window(database->keyspace) : std::nullopt;
    if (window.has_value() && window->unmeasured.empty()) {
      const base::Duration shown = base::Duration::milliseconds(window->ms);
      narrowest = std::min(shown, narrowest.value_or(shown));
    }
  }
  return narrowest;
}

void LastWriterWorkload::read_final_state() {
  ask(0, {"OSTRAKA.CONSISTENCY", "all"}, [](const Reply&) {});
  for (const Race& race : races_) {
    ask(0, {"GET", race.key}, [this, race](const Reply& reply) { check_winner(race, reply); });
  }
}

void LastWriterWorkload::check_winner(const Race& race, const Reply& reply) {
  if (reply.text == "second") {
    return;
  }
  if (reply.text != "first") {
    world_.fail(fmt::format("I-Q3: neither write of {} is there: '{}'", race.key, reply.text));
  } else if (race.gap > race.window) {
    world_.fail(fmt::format("I-Q3: a write of {} lost to one {} ms before it; the window was {} ms",
                            race.key, race.gap.as_milliseconds(), race.window.as_milliseconds()));
  } else {
    world_.mark(race.gap > race.window * 3 / 4 ? "lost_at_end_of_window" : "lost_within_window");
  }
}

// The final reads have already reported any violation.
std::string LastWriterWorkload::judge() {
  for (const std::string& name : world_.names()) {
    if (world_.machine(name).node()->leaderless()->status().counters.overwritten != 0) {
      world_.mark("loss_counted");
    }
  }
  return races_.empty() ? "I-Q3: no node has shown a loss window" : "";
}

}  // namespace ostraka::sim::internal
