#include "sim/lessons/transaction_lesson.h"

#include "sim/client.h"
#include "sim/faults/faults.h"
#include "sim/lessons/lesson_cluster.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::sim {
namespace {

using base::Duration;
using internal::at_ms;
using lab::EventKind;

constexpr std::uint32_t kBankDatabase = 17;
constexpr std::int64_t kLeadersPlacedMs = 2200;
// Early, because the controller soon rebalances the leaders.
constexpr std::int64_t kPaymentMs = 2500;
constexpr Duration kBetweenAudits = Duration::milliseconds(300);
// Shorter than the network delay, so the coordinator dies before a shard's reply arrives.
constexpr Duration kFastCheckInterval = Duration::microseconds(20);
constexpr Duration kFastCheckDuration = Duration::milliseconds(200);
constexpr std::string_view kUnpaid = "100, 100, 100";
constexpr std::string_view kPaid = "80, 110, 110";

class PaymentLesson {
 public:
  PaymentLesson(const lab::Parameters& parameters, lab::WorldOptions options, lab::Record& record)
      : dies_(parameters.text("dies")),
        stage_(parameters, std::move(options), {}, record),
        payer_(stage_.world, "payer", stage_.world.prng().next()),
        auditor_(stage_.world, "auditor", stage_.world.prng().next()) {}

  void play() {
    World& world = stage_.world;
    stage_.start_nodes();
    world.create_keyspaces({{.name = "accounts",
                             .database = kBankDatabase,
                             .partition = "range",
                             .parameters = {{"split_at", "b,c"}}}});
    stage_.schedule_interventions();
    payer_.prefer("n1");
    auditor_.prefer("n3");
    payer_.use_database(kBankDatabase);
    auditor_.use_database(kBankDatabase);
    open_accounts();
    stage_.at(at_ms(kLeadersPlacedMs), [this] { place_leaders(); });
    stage_.at(at_ms(kPaymentMs), [this] { pay(); });
    while (stage_.goes_on()) {
      const bool is_near = paid_at_.has_value() && world.now() < *paid_at_ + kFastCheckDuration;
      world.run_for(is_near ? kFastCheckInterval : Duration::milliseconds(1));
      stage_.told.look();
      if (is_near && has_to_die()) {
        dies_ = "never";
        stage_.crash("n1");
      }
    }
    stage_.end();
    stage_.report_verdict("atomic", world.violation().value_or(std::string()));
    stage_.report_verdict("finished", waiting_keys());
  }

 private:
  void open_accounts() {
    payer_.send({"MSETNX", "ann", "100", "bob", "100", "cat", "100"}, [this](const Reply& reply) {
      is_open_ = reply.outcome == Outcome::ok;
      stage_.at(stage_.world.now() + kBetweenAudits,
                [this] { is_open_ ? audit() : open_accounts(); });
    });
  }

  // The coordinator leads no shard, so its crash causes no election.
  void place_leaders() {
    const std::string database = std::to_string(kBankDatabase);
    for (const auto& [key, node] : {std::pair("ann", "n2"), {"bob", "n3"}, {"cat", "n2"}}) {
      static_cast<void>(carry_out(stage_.world, {"hand", database, key, node}));
    }
  }

  void pay() {
    if (!is_open_ || !payer_.is_connected()) {
      stage_.at(stage_.world.now() + kBetweenAudits, [this] { pay(); });
      return;
    }
    paid_at_ = stage_.world.now();
    tell("n1", EventKind::input,
         "the payer: MULTI, DECRBY ann 20, INCRBY bob 10, INCRBY cat 10, EXEC");
    if (dies_ == "partly_staged") {
      stage_.world.fabric().partition_one_way("n1", "n3");
      stage_.told.tell("", EventKind::partition, "", "nothing from n1 reaches n3");
    }
    const auto queued = [](const Reply&) {};
    payer_.send({"MULTI"}, queued);
    payer_.send({"DECRBY", "ann", "20"}, queued);
    payer_.send({"INCRBY", "bob", "10"}, queued);
    payer_.send({"INCRBY", "cat", "10"}, queued);
    payer_.send({"EXEC"}, [this](const Reply& reply) {
      is_known_as_paid_ = is_known_as_paid_ || reply.outcome == Outcome::ok;
      tell("n1", EventKind::output, "the payer gets " + text_of(reply));
    });
  }

  void audit() {
    tell("n3", EventKind::input, "the auditor: MGET ann bob cat");
    auditor_.send(
        {"MGET", "ann", "bob", "cat"}, [this, was_paid = is_known_as_paid_](const Reply& reply) {
          const std::string seen = text_of(reply);
          tell("n3", EventKind::output, "the auditor gets " + seen);
          if (reply.outcome == Outcome::ok && seen != kPaid && (was_paid || seen != kUnpaid)) {
            stage_.world.fail("the auditor has seen " + seen);
          }
          is_known_as_paid_ = is_known_as_paid_ || seen == kPaid;
          stage_.at(stage_.world.now() + kBetweenAudits, [this] { audit(); });
        });
  }

  [[nodiscard]] static std::string text_of(const Reply& reply) {
    return reply.outcome == Outcome::ok ? fmt::format("{}", fmt::join(reply.items, ", "))
                                        : "no result: " + reply.text;
  }

  // A node that is down has no events.
  void tell(const std::string& node, EventKind kind, std::string text) {
    if (stage_.world.machine(node).is_running()) {
      stage_.told.tell(node, kind, "client", std::move(text));
    }
  }

  [[nodiscard]] kv::UnresolvedTxns at_leader_of(const std::string& key) {
    ShardInspector& shard_inspector = stage_.world.shard_inspector();
    const model::ShardId shard = shard_inspector.shard_at(kBankDatabase, key);
    const std::string leader = shard_inspector.leader(shard);
    return leader.empty() ? kv::UnresolvedTxns() : shard_inspector.unresolved_txns(leader, shard);
  }

  [[nodiscard]] bool has_to_die() {
    const auto is_prepared = [this](const char* key) {
      return !at_leader_of(key).prepared.empty();
    };
    return dies_ != "never" && is_prepared("ann") && is_prepared("cat") &&
           (dies_ == "partly_staged" || is_prepared("bob"));
  }

  [[nodiscard]] std::string waiting_keys() {
    for (const std::string key : {"ann", "bob", "cat"}) {
      const model::ShardId shard = stage_.world.shard_inspector().shard_at(kBankDatabase, key);
      if (std::ranges::any_of(stage_.world.names(), [&](const std::string& node) {
            return !stage_.world.shard_inspector().unresolved_txns(node, shard).prepared.empty();
          })) {
        return key + " still has an unresolved write intent";
      }
    }
    return {};
  }

  std::string dies_;
  internal::LessonStage stage_;
  Client payer_;
  Client auditor_;
  std::optional<base::Instant> paid_at_;
  bool is_open_ = false;
  bool is_known_as_paid_ = false;
};

void play_payment(const lab::Parameters& parameters, lab::WorldOptions options,
                  lab::Record& record) {
  PaymentLesson(parameters, std::move(options), record).play();
}

void check_payment(const lab::RunContext& /*context*/, const lab::Record& record,
                   lab::Judge& judge) {
  for (const lab::RecordEvent* event : lab::outputs_of(record, "atomic")) {
    judge.violated("atomic", {event->id}, event->text);
  }
  const auto open = lab::outputs_of(record, "finished");
  judge.eventually("finished", open.empty(), {},
                   open.empty() ? "no write intent is unresolved" : open.front()->text);
}

lab::Declaration declare_payment() {
  constexpr std::string_view kSource = "design/0017-transactions.md";
  return {
      .name = "transactions",
      .title = "A cross-shard transaction",
      .family = "the complete database",
      .summary = "Real nodes recover a payment across three shards after its coordinator crashes",
      .assumptions =
          {"Three complete Ostraka nodes run in the simulator, each with a replica of all three "
           "shards.",
           "Nodes crash and restart with their disks; a majority is available most of the time."},
      .steps = {{"Every shard prepares: it stores write intents, which lock their keys", kSource},
                {"When all shards have prepared, the transaction is committed (parallel commit), "
                 "and the client gets its reply",
                 kSource},
                {"The coordinator notifies the shards, which resolve their write intents and keep "
                 "a transaction record",
                 kSource},
                {"A leader that hears nothing for a second checks the status on all shards; a "
                 "shard that has not prepared records an abort",
                 kSource},
                {"The transaction records are deleted when they are no longer needed", kSource}},
      .parameters = {{"dies",
                      0,
                      2,
                      0,
                      "",
                      "when the coordinator's node crashes",
                      {"never", "partly_staged", "staged"}}},
      .defaults = {{"delay_min", "0"}, {"delay_max", "5"}, {"time_limit", "6000"}},
      .properties = {{"atomic", lab::PropertyKind::safety,
                      "The auditor sees all of the payment or none of it, and a visible payment "
                      "never disappears"},
                     {"finished", lab::PropertyKind::liveness,
                      "No write intent is unresolved at the end"}},
      .scenarios = {{.name = "dies_after_decision",
                     .title =
                         "The coordinator crashes after all shards have prepared: recovery commits",
                     .set = {{"dies", "staged"}}},
                    {.name = "dies_before_decision",
                     .title =
                         "The coordinator crashes before all shards have prepared: recovery aborts",
                     .set = {{"dies", "partly_staged"}}},
                    {.name = "undisturbed", .title = "No failure: prepare, resolve, clean up"}},
      .validate = internal::validate_for_nodes,
      .make = [](const lab::RunContext&) { return internal::cast_of_nodes(3); },
      .check = check_payment,
  };
}

}  // namespace

const lab::Entry& transaction_lesson() {
  static const lab::Declaration kDeclaration = declare_payment();
  static const lab::Entry kEntry{
      .declaration = &kDeclaration, .page = transaction_lesson_page(), .play = play_payment};
  return kEntry;
}

}  // namespace ostraka::sim
