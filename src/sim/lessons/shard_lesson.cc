#include "sim/lessons/shard_lesson.h"

#include "sim/faults/faults.h"
#include "sim/lessons/lesson_cluster.h"
#include "sim/workloads/workload.h"
#include "sim/world.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

namespace ostraka::sim {
namespace {

using base::Duration;
using base::Instant;
using internal::at_ms;
using lab::EventKind;

constexpr std::uint32_t kNodes = 3;  // plus n4, which starts empty
constexpr std::uint32_t kDatabase = 17;
constexpr Duration kPlotStep = Duration::milliseconds(100);

class Lesson {
 public:
  Lesson(const lab::Parameters& parameters, lab::WorldOptions options, lab::Record& record)
      : parameters_(parameters),
        record_(record),
        stage_(parameters, std::move(options), world_options(), record) {}

  void play() {
    stage_.start_nodes();
    world_.create_keyspaces(
        {{.name = "orders", .database = kDatabase, .partition = "range", .parameters = {}}});
    load_ = *make_workload(world_, "registers",
                           {{"clients", parameters_.text("clients")},
                            {"keys", "9"},
                            {"think_ms", parameters_.text("think")},
                            {"database", std::to_string(kDatabase)}});
    schedule();
    load_->start();
    watch();
    // Client writes are continuous background traffic in this lesson.
    for (lab::RecordMessage& message : record_.messages) {
      message.is_routine = message.kind == "append";
    }
    judge();
    record_.plots = {std::move(replicas_), std::move(writes_)};
  }

 private:
  [[nodiscard]] sim::WorldOptions world_options() const {
    sim::WorldOptions options;
    options.nodes = kNodes;
    options.spares = 1;
    options.dead_after = Duration::milliseconds(parameters_["dead_after"]);
    return options;
  }

  void schedule() {
    for (const lab::Operation& input : stage_.options.setup.inputs) {
      stage_.at(input.at, [this, input] {
        std::vector<std::string> words{input.kind};
        for (const auto& [name, value] : input.fields) {
          words.push_back(value.render());
        }
        const bool of_node = input.fields.empty();
        if (of_node) {
          words.push_back(input.process);
        }
        stage_.told.tell(input.process, EventKind::input, input.kind,
                         fmt::format("the operator: {}", fmt::join(words, " ")));
        static_cast<void>(carry_out(world_, words));
      });
    }
    stage_.schedule_interventions();
  }

  void watch() {
    Instant next = world_.now();
    std::uint64_t before = 0;
    while (stage_.goes_on()) {
      world_.run_for(Duration::milliseconds(1));
      stage_.told.look();
      if (world_.now() >= next) {
        next = next + kPlotStep;
        plot(load_->writes_ok() - std::exchange(before, load_->writes_ok()));
      }
    }
    stage_.end();
  }

  void plot(std::uint64_t writes) {
    const double seconds = static_cast<double>(world_.now().as_nanoseconds()) / 1e9;
    if (replicas_.series.empty()) {
      for (const std::string& name : world_.names()) {
        replicas_.series.push_back({.name = name, .points = {}});
      }
      writes_.series.push_back({.name = "writes", .points = {}});
    }
    for (std::size_t i = 0; i < world_.names().size(); ++i) {
      node::Node* node = world_.machine(world_.names()[i]).node();
      const bool serves = node != nullptr && node->store() != nullptr;
      const std::size_t open = serves ? node->store()->shards().size() : 0;
      replicas_.series[i].points.emplace_back(
          seconds, static_cast<double>(std::max<std::size_t>(open, 1) - 1));
    }
    writes_.series.front().points.emplace_back(seconds, static_cast<double>(writes));
  }

  // The final reads and the convergence check are not recorded.
  void judge() {
    const std::string open = world_.shard_inspector().unsettled(/*at_rest=*/false);
    world_.observer().listen(nullptr);
    std::string wrong;
    if (!world_.violation()) {
      world_.end_faults();
      load_->stop();
      world_.run_for(Duration::seconds(6));
      load_->read_final_state();
      world_.run_for(Duration::seconds(6));
      wrong = load_->judge();
    }
    stage_.report_verdict("one_holder", world_.violation().value_or(std::string()));
    stage_.report_verdict("linearizable", wrong.substr(0, wrong.find('\n')));
    stage_.report_verdict("whole", open);
  }

  const lab::Parameters& parameters_;
  lab::Record& record_;
  internal::LessonStage stage_;
  World& world_ = stage_.world;
  std::unique_ptr<Workload> load_;
  lab::Plot replicas_{.name = "copies",
                      .title = "Shard replicas on each node",
                      .x_label = "seconds",
                      .y_label = "replicas"};
  lab::Plot writes_{.name = "writes",
                    .title = "Acknowledged writes per 100 ms",
                    .x_label = "seconds",
                    .y_label = "writes"};
};

void play(const lab::Parameters& parameters, lab::WorldOptions options, lab::Record& record) {
  Lesson(parameters, std::move(options), record).play();
}

void check(const lab::RunContext& /*context*/, const lab::Record& record, lab::Judge& judge) {
  for (const char* property : {"one_holder", "linearizable"}) {
    for (const lab::RecordEvent* event : lab::outputs_of(record, property)) {
      judge.violated(property, {event->id}, event->text);
    }
  }
  const auto open = lab::outputs_of(record, "whole");
  judge.eventually("whole", open.empty(), {},
                   open.empty() ? "every shard has three replicas" : open.front()->text);
}

lab::Operation ask(std::int64_t ms, const char* node, const char* what, lab::Fields fields = {}) {
  return {.at = at_ms(ms), .process = node, .kind = what, .fields = std::move(fields)};
}

lab::Operation split(std::int64_t ms) {
  return ask(ms, "n1", "split", {{"database", kDatabase}, {"at", "register5"}});
}

lab::Declaration declare() {
  constexpr std::string_view kSource = "design/0009-shards.md";
  return {
      .name = "shards",
      .title = "Shards that split and move",
      .family = "the complete database",
      .summary = "Real nodes split a shard and move its replicas while clients write",
      .assumptions = {"Four complete Ostraka nodes run in the simulator: n1 to n3 start with a "
                      "replica of the only shard, and n4 has none.",
                      "Nodes crash and restart with their disks; network partitions heal."},
      .steps =
          {{"The directory records the new shard before the shard exists", kSource},
           {"An entry in the parent's log splits off the upper key range; both shards stay on the "
            "same nodes, and no data is copied",
            kSource},
           {"The parent rejects a request for a key that it no longer owns, and the sender retries "
            "at the new shard",
            kSource},
           {"To move a replica, the target node first receives all data as a non-voting learner",
            kSource},
           {"One membership change adds the new replica and removes the old replica", kSource},
           {"A node that has left the group deletes its replica", kSource}},
      .parameters =
          {{"clients", 1, 20, 3, "", "number of clients, which read and write nine keys"},
           {"think", 1, 2000, 200, "ms", "maximum pause between a client's operations"},
           {"dead_after", 1000, 60'000, 60'000, "ms",
            "silence after which a node is declared dead and its shards are re-replicated"}},
      .defaults = {{"delay_min", "0"}, {"delay_max", "1"}, {"time_limit", "10000"}},
      .properties = {{"one_holder", lab::PropertyKind::safety,
                      "No key belongs to two shards, and every replication invariant holds"},
                     {"linearizable", lab::PropertyKind::safety,
                      "Each read returns the newest acknowledged value, across splits and moves"},
                     {"whole", lab::PropertyKind::liveness,
                      "At the end every shard has exactly three replicas"}},
      .scenarios = {{.name = "split_and_move",
                     .title = "The shard is split; then n1 is drained, and its replicas move to n4",
                     .inputs = {split(2000), ask(3500, "n1", "drain")}},
                    {.name = "lost_node",
                     .title = "n2 crashes and is declared dead: n4 replaces it in both shards",
                     .set = {{"dead_after", "1500"}, {"time_limit", "12000"}},
                     .inputs = {split(2000)},
                     .interventions = {"crash n2 at 3000ms"}}},
      .validate = internal::validate_for_nodes,
      .make = [](const lab::RunContext&) { return internal::cast_of_nodes(kNodes + 1); },
      .check = check,
  };
}

}  // namespace

const lab::Entry& shard_lesson() {
  static const lab::Declaration kDeclaration = declare();
  static const lab::Entry kEntry{
      .declaration = &kDeclaration, .page = shard_lesson_page(), .play = play};
  return kEntry;
}

}  // namespace ostraka::sim
