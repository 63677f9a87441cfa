#include "sim/lessons/recovery_lesson.h"

#include "codec/command/result_value.h"
#include "sim/lessons/lesson_cluster.h"
#include "sim/lessons/store_lane.h"
#include "sim/world.h"
#include "storage/kv/shared_storage.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <utility>

namespace ostraka::sim {
namespace {

constexpr std::int64_t kLessonValueBytes = 4096;
constexpr std::int64_t kLateKeys = 3;

// What a snapshot of this replica would transfer.
std::uint64_t bytes_on_node(const kv::StateMachine& state) {
  port::Engine& local =
      state.shared_storage() != nullptr ? state.shared_storage()->engine().local() : state.engine();
  std::uint64_t bytes = 0;
  for (const port::FamilyRange& range : state.ranges()) {
    const auto row = local.iterate(range);
    for (row->seek_first(); row->valid(); row->next()) {
      bytes += row->key().size() + row->value().size();
    }
  }
  return bytes;
}

class RecoveryLesson {
 public:
  RecoveryLesson(const lab::Parameters& parameters, lab::WorldOptions options, lab::Record& record)
      : keys_(parameters["data"] * 1024 / kLessonValueBytes),
        record_(record),
        stage_(parameters, std::move(options), world_options(parameters), record) {}

  void play() {
    stage_.told.use_keyspace_names();
    internal::record_store_requests(world_, stage_.told);
    stage_.start_nodes();
    stage_.told.tell(internal::kStoreProcess, lab::EventKind::start, "", "starts");
    world_.object_store().add_to_cluster();
    world_.create_keyspaces(
        {{.name = "one_layer", .database = 17, .partition = "range", .parameters = {}},
         {.name = "two_layers",
          .database = 18,
          .partition = "range",
          .parameters = {{"storage", "shared"},
                         {"store", kSimulatedStore},
                         {"replicas", "1"},
                         {"log_replicas", "2"}}}});
    for (const lab::Operation& input : stage_.options.setup.inputs) {
      stage_.at(input.at, [this, kind = input.kind] { carry_out(kind); });
    }
    stage_.schedule_interventions();
    for (int ms = 0; stage_.goes_on(); ++ms) {
      world_.run_for(base::Duration::milliseconds(1));
      stage_.told.look();
      watch_takeover();
      if (ms % 50 == 0) {
        plot();
      }
    }
    stage_.end();
    for (lab::RecordMessage& message : record_.messages) {
      message.is_routine = message.kind == "append" || message.kind.ends_with("_table");
    }
    judge();
    record_.plots = {std::move(voters_), std::move(stored_)};
  }

 private:
  struct Design {
    const char* name;
    std::uint32_t database;
    bool is_recovered = false;
    // As of its last leader. A replica that has been moved away may still list itself.
    std::vector<model::Member> voters = {};
    std::string leader = {};
  };

  [[nodiscard]] static WorldOptions world_options(const lab::Parameters& parameters) {
    WorldOptions options;
    options.joiners = 1;
    options.dead_after = base::Duration::milliseconds(1500);
    options.has_store = true;
    options.copied_bytes_per_second = static_cast<std::uint64_t>(parameters["copy_rate"]) * 1024;
    return options;
  }

  [[nodiscard]] replica::Replica* replica_of(const Design& design, const std::string& name) {
    node::Node* const node = world_.machine(name).node();
    const auto shards = world_.shard_inspector().shards_of(design.database);
    return node == nullptr || node->store() == nullptr || shards.empty()
               ? nullptr
               : node->store()->find(shards.front());
  }

  [[nodiscard]] bool votes(const Design& design, const std::string& name) {
    return replica_of(design, name) != nullptr &&
           std::ranges::count(design.voters, world_.machine(name).node()->id(),
                              &model::Member::id) > 0;
  }

  void ask(const Design& design, codec::Operation operation, Machine::OnResults on_results) {
    operation.keyspace =
        world_.shard_inspector().keyspace(design.database).value_or(operation.keyspace);
    codec::CommandBuilder command;
    command.add(operation);
    const std::string leader = world_.leader();
    world_.machine(leader.empty() ? "n1" : leader).ask(std::move(command), std::move(on_results));
  }

  void carry_out(const std::string& input) {
    if (input == "load") {
      stage_.told.tell("n1", lab::EventKind::input, "load", "a client fills both keyspaces");
      write(0, keys_);
    } else if (input == "write") {
      stage_.told.tell("n1", lab::EventKind::input, "write", "a client writes a few more keys");
      write(keys_, keys_ + kLateKeys);
    } else {
      replace_node();
    }
  }

  void write(std::int64_t first, std::int64_t end) {
    for (const Design& design : designs_) {
      for (std::int64_t key = first; key < end; ++key) {
        ask(design,
            {.code = codec::OpCode::set, .key = std::to_string(key), .value = value_of(key)},
            [this, &design, key](const auto& results) {
              if (results.has_value()) {
                written_.emplace_back(&design, key);
              }
            });
      }
    }
  }

  // The late keys are small, or they would start a flush at once.
  [[nodiscard]] std::string value_of(std::int64_t key) const {
    return fmt::format("{:>{}}", key, key < keys_ ? kLessonValueBytes : 1);
  }

  // The victim has the only full replica of the two-layer keyspace.
  void replace_node() {
    const std::string victim = designs_[1].leader;
    if (victim.empty()) {
      return;
    }
    lost_at_ = world_.now();
    stage_.crash(victim);
    stage_.told.tell("n4", lab::EventKind::start, "", "joins");
    world_.add_machine("n4", victim == "n1" ? "n2" : "n1");
  }

  // Reports when a replica that was log-only has data, and when it has caught up as the leader.
  void watch_takeover() {
    for (const std::string& name : world_.names()) {
      replica::Replica* const replica = replica_of(designs_[1], name);
      if (replica == nullptr || !lost_at_.has_value() || has_taken_over_) {
        continue;
      }
      if (replica->is_log_only()) {
        last_log_only_[name] = replica->status().protocol.last_index;
      } else if (last_log_only_.contains(name) && replica->leads() &&
                 replica->applied() >= last_log_only_[name]) {
        has_taken_over_ = true;
        stage_.told.tell(
            name, lab::EventKind::output, "takeover",
            fmt::format(
                "two layers: has loaded the checkpoint and replayed the log up to entry {}; "
                "serves again after {} ms",
                replica->applied().value(), (world_.now() - *lost_at_).as_milliseconds()));
      }
    }
  }

  void plot() {
    const double seconds = static_cast<double>(world_.now().as_nanoseconds()) / 1e9;
    for (std::size_t i = 0; i < designs_.size(); ++i) {
      Design& design = designs_[i];
      int voters = 0;
      std::uint64_t bytes = 0;
      for (const std::string& name : world_.names()) {
        if (replica::Replica* const replica = replica_of(design, name)) {
          if (replica->leads()) {
            design.leader = name;
            design.voters = replica->protocol().configuration().voters;
          }
          voters += votes(design, name) ? 1 : 0;
          bytes =
              std::max(bytes, replica->is_log_only() ? 0 : bytes_on_node(replica->state_machine()));
        }
      }
      voters_.series[i].points.emplace_back(seconds, voters);
      stored_.series[i].points.emplace_back(seconds, static_cast<double>(bytes) / 1024);
      if (voters >= 3 && lost_at_.has_value() && bytes != 0 &&
          !std::exchange(design.is_recovered, true)) {
        stage_.told.tell(
            design.leader, lab::EventKind::output, "recovered",
            fmt::format("{}: three replicas again after {} ms; the largest has {} KiB", design.name,
                        (world_.now() - *lost_at_).as_milliseconds(), bytes / 1024));
      }
    }
    stored_.series.back().points.emplace_back(
        seconds, static_cast<double>(world_.object_store().bytes()) / 1024);
  }

  // The final reads are not recorded.
  void judge() {
    const bool is_whole = !lost_at_ || std::ranges::all_of(designs_, &Design::is_recovered);
    stage_.told.stop();
    world_.object_store().end_faults();
    world_.heal_all();
    std::string wrong;
    for (const auto& [design, key] : written_) {
      ask(*design, {.code = codec::OpCode::get, .key = std::to_string(key)},
          [this, &wrong, design, key](const base::Result<std::string>& results) {
            codec::ResultValue value;
            if (results.has_value() &&
                !(codec::ResultReader(*results).take(value) && value.bytes == value_of(key))) {
              wrong = fmt::format("{}: key {} has lost its value", design->name, key);
            }
          });
    }
    world_.run_for(base::Duration::seconds(7));
    stage_.report_verdict("durable", world_.violation().value_or(wrong));
    stage_.report_verdict("whole", is_whole ? "" : "a keyspace has fewer than three replicas");
  }

  const std::int64_t keys_;
  lab::Record& record_;
  internal::LessonStage stage_;
  World& world_ = stage_.world;
  std::array<Design, 2> designs_{
      {{.name = "one layer", .database = 17}, {.name = "two layers", .database = 18}}};
  std::vector<std::pair<const Design*, std::int64_t>> written_;
  std::optional<base::Instant> lost_at_;
  std::map<std::string, model::LogIndex> last_log_only_;  // each node's last entry without data
  bool has_taken_over_ = false;
  lab::Plot voters_{
      .name = "replicas",
      .title = "Voting replicas on running nodes",
      .x_label = "seconds",
      .y_label = "replicas",
      .series = {{.name = "one layer", .points = {}}, {.name = "two layers", .points = {}}}};
  lab::Plot stored_{.name = "stored",
                    .title = "Data in one replica, and in the object store",
                    .x_label = "seconds",
                    .y_label = "KiB",
                    .series = {{.name = "one layer", .points = {}},
                               {.name = "two layers", .points = {}},
                               {.name = "object store", .points = {}}}};
};

void play_recovery(const lab::Parameters& parameters, lab::WorldOptions options,
                   lab::Record& record) {
  RecoveryLesson(parameters, std::move(options), record).play();
}

void check_recovery(const lab::RunContext& /*context*/, const lab::Record& record,
                    lab::Judge& judge) {
  for (const lab::RecordEvent* event : lab::outputs_of(record, "durable")) {
    judge.violated("durable", {event->id}, event->text);
  }
  const auto open = lab::outputs_of(record, "whole");
  judge.eventually("whole", open.empty(), {},
                   open.empty() ? "both keyspaces have three replicas" : open.front()->text);
}

lab::Setup cast_with_store(const lab::RunContext& /*context*/) {
  lab::Setup setup = internal::cast_of_nodes(4);
  setup.processes.push_back({.name = internal::kStoreProcess, .role = "object store", .make = {}});
  return setup;
}

lab::Declaration declare_recovery() {
  constexpr std::string_view kTables = "design/0054-shared-storage.md";
  constexpr std::string_view kLogOnly = "design/0060-log-only-replicas.md";
  const std::vector<lab::Operation> inputs{
      {.at = internal::at_ms(4000), .process = "n1", .kind = "load", .fields = {}},
      {.at = internal::at_ms(5950), .process = "n1", .kind = "write", .fields = {}},
      {.at = internal::at_ms(6000), .process = "n1", .kind = "lose", .fields = {}}};
  return {
      .name = "two_layers",
      .title = "Recovery with one layer and with two",
      .family = "the complete database",
      .summary = "Real nodes replace a lost replica: by a copy, and from a stored checkpoint",
      .assumptions = {"Complete Ostraka nodes run in the simulator, with two keyspaces of three "
                      "voters and the same data.",
                      "The object store replicates its objects itself, and never loses one."},
      .steps = {{"With one layer, every replica stores all data of its shard", kTables},
                {"With two layers, only the leader applies the log; it writes tables and "
                 "checkpoints to the store",
                 kTables},
                {"The other two voters store only the log, from the newest checkpoint on",
                 kLogOnly},
                {"When the leader is lost, a log-only replica is elected and loads the checkpoint",
                 kLogOnly},
                {"It replays the rest of its log, and serves", kLogOnly},
                {"After 1.5 s the lost node is replaced; with one layer, the new replica copies "
                 "all data",
                 kTables}},
      .parameters = {{"data", 16, 1024, 128, "KiB", "size of each keyspace"},
                     {"copy_rate", 16, 65'536, 32, "KiB/s",
                      "rate at which a new replica is filled"}},
      .defaults = {{"delay_min", "0"}, {"delay_max", "1"}, {"time_limit", "17000"}},
      .properties = {{"durable", lab::PropertyKind::safety,
                      "Every acknowledged write is readable, and every table in a manifest exists"},
                     {"whole", lab::PropertyKind::liveness,
                      "At the end both keyspaces have three replicas"}},
      .scenarios = {{.name = "lost_node",
                     .title = "The only full replica is lost: a log-only replica takes over",
                     .inputs = inputs},
                    {.name = "more_data",
                     .title = "With three times the data, only the copy takes longer",
                     .set = {{"data", "384"}, {"time_limit", "25000"}},
                     .inputs = inputs},
                    {.name = "store_down",
                     .title = "The store is down too: the shard waits, and loses nothing",
                     .set = {{"time_limit", "21000"}},
                     .inputs = inputs,
                     .interventions = {"crash store at 5900ms", "restart store at 11000ms"}}},
      .validate = internal::validate_for_nodes,
      .make = cast_with_store,
      .check = check_recovery,
  };
}

}  // namespace

const lab::Entry& recovery_lesson() {
  static const lab::Declaration kDeclaration = declare_recovery();
  static const lab::Entry kEntry{
      .declaration = &kDeclaration, .page = recovery_lesson_page(), .play = play_recovery};
  return kEntry;
}

}  // namespace ostraka::sim
