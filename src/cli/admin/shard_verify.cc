#include "cli/admin/shard_verify.h"

#include "cli/commands.h"
#include "model/shard.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <sstream>
#include <thread>
#include <utility>

namespace ostraka::cli {
namespace {

using Json = nlohmann::ordered_json;

constexpr auto kVerifyFirstPoll = std::chrono::milliseconds(10);
constexpr auto kVerifyLongestPoll = std::chrono::milliseconds(500);
// About four seconds, enough for an election.
constexpr int kVerifyAttemptsMax = 14;
// Shards that split or merged during one pass are checked in the next.
constexpr int kVerifyPassesMax = 3;

std::uint64_t unsigned_in(const Json& object, const char* key) {
  const auto at = object.find(key);
  return at != object.end() && at->is_number_unsigned() ? at->get<std::uint64_t>() : 0;
}

bool is_worth_retrying(const Answer& answer) {
  const std::string error = cell(answer.json, "error");
  return error == "not_leader" || error == "no_leader" || error == "busy";
}

// These errors would recur for every other shard.
bool ends_the_run(const Answer& answer) {
  const std::string error = cell(answer.json, "error");
  return answer.code != kExitOk &&
         (!answer.json.is_object() || error == "unsupported" || error == "unauthenticated");
}

void print_report(const Json& report) {
  const Json replicas = report.value("replicas", Json::array());
  std::string detail = report.value("detail", "");
  if (detail.empty() && !replicas.empty()) {
    detail = fmt::format("{} replicas, {} keys, at log index {}", replicas.size(),
                         cell(replicas.front(), "keys"), cell(report, "index"));
  }
  fmt::print("shard {}: {}: {}\n", cell(report, "shard"), cell(report, "result"), detail);
  for (const Json& replica : replicas) {
    if (cell(replica, "verdict") == "diverged") {
      fmt::print("  {} stops serving the shard, saves its data in quarantine/, and is rebuilt\n",
                 cell(replica, "node"));
    }
  }
  std::fflush(stdout);
}

}  // namespace

void ShardVerify::declare(CLI::App& shard) {
  app_ = shard.add_subcommand("verify", "Check that the replicas of shards hold the same data");
  CLI::Option* const numbers =
      app_->add_option("shards,--shard", shards_,
                       "Shard IDs; 1 is the meta shard, which holds databases 0-15 (default: all)");
  app_->add_option("--keyspace", keyspace_, "Check all shards of this keyspace")->excludes(numbers);
  endpoint_.declare(*app_);
  app_->footer(
      "Every replica computes a checksum at the same log index while the shard keeps serving.\n"
      "A replica that differs from an agreeing majority stops serving, saves its data in\n"
      "quarantine/ in its data directory, and is rebuilt from the leader. Without such a majority\n"
      "the mismatch is only reported. Leaderless keyspaces have no shards and are not checked.\n"
      "Needs cluster version 4.\n"
      "Exit codes: 0 all replicas agree, 1 a mismatch or rejected, 2 invalid flags, 3 no server "
      "or\n"
      "leader, 4 incomplete: a replica or a shard could not be checked.\n"
      "Examples:\n"
      "  ostraka shard verify\n"
      "  ostraka shard verify 1 7\n"
      "  ostraka shard verify --keyspace sessions --json");
}

int ShardVerify::list(Epochs& shards) const {
  Json answer;
  if (const int code = ask(endpoint_, {.path = "/admin/shards"}, answer); code != kExitOk) {
    return code;
  }
  shards.clear();
  if (keyspace_.empty()) {
    shards.emplace(model::kMetaShard.value(), 0);
  }
  for (const Json& row : answer.value("shards", Json::array())) {
    if (keyspace_.empty() || cell(row, "keyspace") == keyspace_) {
      shards.emplace(unsigned_in(row, "id"), unsigned_in(row, "epoch"));
    }
  }
  if (!shards_.empty()) {
    std::erase_if(shards, [this](const auto& each) {
      return std::ranges::find(shards_, each.first) == shards_.end();
    });
  }
  return kExitOk;
}

int ShardVerify::check_selection(const Epochs& shards) const {
  for (const std::uint64_t shard : shards_) {
    if (!shards.contains(shard)) {
      print_error(fmt::format("there is no shard {}; see 'ostraka shard list'", shard));
      return kExitFailed;
    }
  }
  if (shards.empty()) {
    print_error(fmt::format("no keyspace '{}' has shards; see 'ostraka keyspace list'", keyspace_));
    return kExitFailed;
  }
  return kExitOk;
}

Answer ShardVerify::check(std::uint64_t shard) const {
  Json request{{"shard", shard}};
  auto pause = kVerifyFirstPoll;
  for (int failures = 0;; pause = std::min(pause * 2, kVerifyLongestPoll)) {
    Answer answer = request_quietly(
        endpoint_, {.method = "POST", .path = "/admin/shard/verify", .body = to_body(request)});
    if (answer.code == kExitFailed && !answer.json.is_object()) {
      // The endpoint listed its shards, so it is a node. An older release returns a plain-text 404.
      answer.error_message = "the node at " + endpoint_.address +
                             " runs a release without consistency checks: upgrade every node first";
    }
    if (answer.code == kExitOk && cell(answer.json, "result") == "running") {
      request["check"] = unsigned_in(answer.json, "check");
      request["coordinator"] = unsigned_in(answer.json, "coordinator");
    } else if (!is_worth_retrying(answer) || ++failures == kVerifyAttemptsMax) {
      return answer;
    }
    std::this_thread::sleep_for(pause);
  }
}

void ShardVerify::record(Json report) {
  if (!endpoint_.json) {
    print_report(report);
  }
  reports_.push_back(std::move(report));
}

int ShardVerify::run() {
  Epochs wanted;
  int code = list(wanted);
  code = code == kExitOk ? check_selection(wanted) : code;
  if (code != kExitOk) {
    return code;
  }
  Epochs checked;
  for (int pass = 0; pass < kVerifyPassesMax; ++pass) {
    for (const auto& [shard, epoch] : wanted) {
      if (const auto before = checked.find(shard);
          before != checked.end() && before->second == epoch) {
        continue;
      }
      Answer answer = check(shard);
      // A replica that installed a snapshot may have skipped the check entry, so check again.
      if (answer.code == kExitOk && cell(answer.json, "result") == "incomplete") {
        answer = check(shard);
      }
      if (ends_the_run(answer)) {
        print_error(answer.error_message);
        return reports_.empty() ? answer.code : conclude(/*covered=*/false);
      }
      record(
          answer.code == kExitOk
              ? std::move(answer.json)
              : Json{{"shard", shard}, {"result", "incomplete"}, {"detail", answer.error_message}});
      checked[shard] = epoch;
    }
    if (list(wanted) != kExitOk) {
      break;
    }
    if (std::ranges::includes(checked, wanted)) {
      return conclude(/*covered=*/true);
    }
  }
  print_error("shards were split or merged during the check, or could not be listed; run it again");
  return conclude(/*covered=*/false);
}

int ShardVerify::conclude(bool covered) const {
  const auto count = [this](const char* result) {
    return static_cast<std::size_t>(std::ranges::count_if(
        reports_, [result](const Json& report) { return cell(report, "result") == result; }));
  };
  const std::size_t consistent = count("consistent");
  const std::size_t mismatches = count("mismatch");
  const std::size_t incomplete = reports_.size() - consistent - mismatches;
  const bool is_complete = covered && incomplete == 0;
  if (endpoint_.json) {
    const char* const result = mismatches > 0 ? "mismatch"
                               : is_complete  ? "consistent"
                                              : "incomplete";
    fmt::print("{}\n", to_body(Json{{"result", result}, {"shards", reports_}}));
  } else {
    fmt::print("{} consistent, {} with a mismatch, {} incomplete\n", consistent, mismatches,
               incomplete);
  }
  if (mismatches > 0) {
    return kExitFailed;
  }
  return is_complete ? kExitOk : kExitUnknown;
}

std::string consistency_summary(const Json& status) {
  std::string summary;
  for (const Json& node : status.value("nodes", Json::array())) {
    if (node.contains("consistency_detail")) {
      std::istringstream lines(cell(node, "consistency_detail"));
      for (std::string line; std::getline(lines, line);) {
        summary += fmt::format("{}: {}\n", cell(node, "name"), line);
      }
    }
    if (const std::uint64_t saved = unsigned_in(node, "quarantined"); saved > 0) {
      summary += fmt::format(
          "{}: quarantine/ in its data directory holds {} diverged {}; delete after review\n",
          cell(node, "name"), saved, saved == 1 ? "replica" : "replicas");
    }
  }
  return summary;
}

}  // namespace ostraka::cli
