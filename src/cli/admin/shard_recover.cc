#include "cli/admin/shard_recover.h"

#include "cli/admin/recovery_steps.h"
#include "cli/commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

namespace ostraka::cli {
namespace {

using Json = nlohmann::ordered_json;

std::string missing_text(const Json& shard) {
  std::string text;
  for (const Json& node : shard.value("missing", Json::array())) {
    const std::string state =
        node.value("silent_seconds", Json()).is_null()
            ? "no longer a member"
            : fmt::format("unreachable for {} s", cell(node, "silent_seconds"));
    text += fmt::format("{}{} ({})", text.empty() ? "" : ", ", cell(node, "node"), state);
  }
  return text;
}

bool needs_store(const Json& shard) { return shard.value("needs_store", false); }

// Returns false if the shard cannot be recovered.
bool print_lost(const Json& shard) {
  fmt::print("shard {} ({} {}): unavailable without {}\n", cell(shard, "id"),
             cell(shard, "keyspace"), cell(shard, "range"), missing_text(shard));
  if (shard.contains("lost_after_ms")) {
    fmt::print("  recover from the store: {}\n", loss_text(shard));
    return true;
  }
  const Json replicas = shard.value("copies", Json::array());
  if (const std::string changed = shard.value("running_change", "");
      !changed.empty() && (needs_store(shard) || replicas.empty())) {
    fmt::print(
        "  no replica with data is left: start one of these nodes, or run 'ostraka keyspace alter "
        "{} --cancel' and repeat this command\n",
        changed);
    return false;
  }
  if (needs_store(shard)) {
    fmt::print(
        "  no replica with data is left: start one of these nodes, or recover the shard's last "
        "checkpoint with 'ostraka shard recover --from-store'\n");
    return false;
  }
  if (shard.contains("advice")) {
    fmt::print("  no replica is left: start one of these nodes, or {}\n", cell(shard, "advice"));
    return false;
  }
  if (replicas.empty()) {
    fmt::print(
        "  no replica is left: start one of these nodes (after 'ostraka recover': with 'ostraka "
        "recover --contribute' and --join), put a restored backup in its place with 'ostraka "
        "keyspace replace', or drop the keyspace\n");
    return false;
  }
  for (std::size_t i = 0; i < replicas.size(); ++i) {
    fmt::print("  {} replica on {}: last log index {}, known committed index {}; last write {}\n",
               i == 0 ? "recover from the" : "discard the", cell(replicas[i], "node"),
               cell(replicas[i], "last"), cell(replicas[i], "applied"), time_text(replicas[i]));
  }
  const Json logs = shard.value("log_only", Json::array());
  for (const Json& log : logs) {
    fmt::print("  add what continues it in the log on {}: last log index {}; last write {}\n",
               cell(log, "node"), cell(log, "last"), time_text(log));
  }
  fmt::print("  Writes that the missing nodes acknowledged without {} {} be lost.\n",
             cell(replicas.front(), "node"), logs.empty() ? "will" : "may");
  return true;
}

}  // namespace

void ShardRecover::declare(CLI::App& shard) {
  app_ = shard.add_subcommand(
      "recover", "Recover shards that have permanently lost their quorum (may lose data)");
  app_->add_option("shards,--shard", shards_, "Shard IDs (default: all shards without a quorum)");
  app_->add_flag("--yes", confirmed_, "Skip the confirmation prompt");
  app_->add_flag("--dry-run", dry_run_, "Only report what may be lost");
  app_->add_flag("--force", force_, "Proceed even if a missing node was seen recently");
  app_->add_flag(
      "--from-store", uses_store_,
      "Recover shards with shared storage that have no replica left from their checkpoints");
  app_->add_flag("--skip-unreadable", skips_unreadable_,
                 "Let recoveries that wait for a lost table discard the writes that need it");
  endpoint_.declare(*app_);
  app_->footer(
      "Use this command after the permanent loss of several nodes, or of a primary without "
      "in-sync\n"
      "backups. Each shard restarts from its most up-to-date surviving replica and is "
      "re-replicated.\n"
      "Old replicas that return are deleted.\n"
      "If the disks of the missing nodes are intact, start those nodes instead: no data is lost.\n"
      "Exit codes: 0 success, 1 rejected or cancelled, 3 no server or leader, 4 outcome unknown.\n"
      "Examples:\n"
      "  ostraka shard recover --dry-run\n"
      "  ostraka shard recover --from-store\n"
      "  ostraka shard recover 7 12");
}

int ShardRecover::request(const Json& body, Json& answer) const {
  return ask(endpoint_, {.method = "POST", .path = "/admin/shard/recover", .body = to_body(body)},
             answer);
}

bool ShardRecover::confirm(const std::string& effect) const {
  return confirmed_ || is_confirmed_by_operator(effect + ". This cannot be undone");
}

int ShardRecover::ask_store(Json& lost, bool recovers) const {
  Json body{
      {"shards", Json::array()}, {"force", force_}, {"from_store", true}, {"recover", recovers}};
  for (const Json& shard : lost) {
    if (needs_store(shard)) {
      body["shards"].push_back(shard["id"]);
    }
  }
  if (!uses_store_ || body["shards"].empty()) {
    return kExitOk;
  }
  const Answer answer = request_until_done(
      endpoint_, {.method = "POST", .path = "/admin/shard/recover", .body = to_body(body)});
  if (answer.code != kExitOk) {
    print_error(answer.error_message);
    return answer.code;
  }
  for (const Json& row : answer.json.value("from_store", Json::array())) {
    for (Json& shard : lost) {
      if (shard["id"] == row["id"]) {
        shard.update(row);
      }
    }
  }
  return kExitOk;
}

int ShardRecover::run() {
  Json answer;
  if (const int code = request({{"shards", shards_}, {"force", force_}}, answer); code != kExitOk) {
    return code;
  }
  Json lost = answer.value("lost", Json::array());
  if (const int code = ask_store(lost, /*recovers=*/false); code != kExitOk) {
    return code;
  }
  answer["lost"] = lost;
  Json waiting = Json::array();
  for (const Json& shard : answer.value("waiting", Json::array())) {
    if (shards_.empty() || std::ranges::count(shards_, shard.value("id", std::uint64_t{0})) != 0) {
      waiting.push_back(shard);
      print_error(fmt::format("the recovery of shard {} on {} waits: {}", cell(shard, "id"),
                              cell(shard, "node"), cell(shard, "problem")));
    }
  }
  if (skips_unreadable_ && !dry_run_) {
    return skip_unreadable(waiting);
  }
  int code = kExitOk;
  if (endpoint_.json && (dry_run_ || lost.empty())) {
    fmt::print("{}\n", answer.dump());
  } else if (!lost.empty()) {
    code = recover(lost);
  } else if (waiting.empty()) {
    fmt::print("every shard has a quorum of its replicas, or its primary or a backup\n");
  }
  return code == kExitOk && !dry_run_ && !waiting.empty() ? kExitFailed : code;
}

int ShardRecover::skip_unreadable(const Json& waiting) {
  Json body{{"skip_unreadable", Json::array()}};
  for (const Json& shard : waiting) {
    if (shard.value("lacks_table", false)) {
      body["skip_unreadable"].push_back(shard["id"]);
    }
  }
  if (body["skip_unreadable"].empty()) {
    print_error("no recovery waits for a missing or damaged table");
    return kExitFailed;
  }
  if (!confirm("The writes that need these tables will be lost, even if the tables return")) {
    return kExitFailed;
  }
  Json answer;
  const int code = request(body, answer);
  if (code == kExitOk) {
    fmt::print("{}\n",
               endpoint_.json ? body.dump() : "the recovery continues; see 'ostraka shard list'");
  }
  return code;
}

int ShardRecover::recover(Json lost) {
  std::size_t possible = 0;
  if (!endpoint_.json || !confirmed_) {
    for (const Json& shard : lost) {
      possible += print_lost(shard) ? 1 : 0;
    }
  } else {
    possible = lost.size();
  }
  if (dry_run_ || possible == 0) {
    return dry_run_ ? kExitOk : kExitFailed;
  }
  if (!confirm(fmt::format("{} {} will be recovered in this way", possible,
                           possible == 1 ? "shard" : "shards"))) {
    return kExitFailed;
  }
  // Recover only the shards that were shown, not shards that lost their quorum since then.
  if (const int code = ask_store(lost, /*recovers=*/true); code != kExitOk) {
    return code;
  }
  Json body{{"shards", Json::array()}, {"force", force_}, {"recover", true}};
  Json begun = Json::array();
  for (const Json& shard : lost) {
    if (!needs_store(shard)) {
      body["shards"].push_back(shard["id"]);
    }
    for (const Json& successor : shard.value("successors", Json::array())) {
      begun.push_back({{"id", shard["id"]},
                       {"successor", successor},
                       {"lost_after_ms", shard["lost_after_ms"]}});
    }
  }
  Json answer = Json::object();
  if (const int code = body["shards"].empty() ? kExitOk : request(body, answer); code != kExitOk) {
    return code;
  }
  std::ranges::copy(answer.value("recovering", Json::array()), std::back_inserter(begun));
  const int code = report(begun);
  if (code == kExitOk && !uses_store_ && std::ranges::any_of(lost, needs_store)) {
    print_error("some shards can only be recovered with --from-store");
    return kExitFailed;
  }
  return code;
}

int ShardRecover::report(const Json& begun) const {
  Json successors = Json::array();
  for (const Json& each : begun) {
    successors.push_back(each["successor"]);
  }
  if (!await_leaders(endpoint_, successors)) {
    return kExitUnknown;
  }
  if (endpoint_.json) {
    fmt::print("{}\n", Json{{"recovered", begun}}.dump());
    return kExitOk;
  }
  for (const Json& each : begun) {
    fmt::print(
        "shard {} was recovered from {} as shard {}\n", cell(each, "id"),
        each.contains("node") ? cell(each, "node") : "its checkpoint (" + loss_text(each) + ")",
        cell(each, "successor"));
  }
  return kExitOk;
}

}  // namespace ostraka::cli
