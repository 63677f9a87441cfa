#include "cli/internal/shard_moves.h"

#include "cli/commands.h"

#include <fmt/format.h>

#include <chrono>
#include <cstdio>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

namespace ostraka::cli {
namespace {

using Json = nlohmann::ordered_json;

constexpr auto kLook = std::chrono::milliseconds(250);
// The cluster may be choosing a leader; whoever leads then takes the order again.
constexpr int kVainLooksMax = 80;
constexpr auto kTransferPatience = std::chrono::seconds(5);

std::string progress_of(const Json& answer) {
  std::string state = cell(answer, "state");
  const std::string to = cell(answer, "to");
  if (state == "waiting") {
    constexpr std::uint64_t kUsualSeconds = 2;
    return answer.value("seconds", std::uint64_t{0}) < kUsualSeconds
               ? std::string()
               : "waits for its turn: each node gets two copies at a time";
  }
  if (state == "copying") {
    const auto bytes = answer.value("bytes", std::uint64_t{0});
    return fmt::format("{} is being sent its copy ({:.1f} MB)", to,
                       static_cast<double>(bytes) / 1e6);
  }
  if (state == "voting") {
    return fmt::format("{} has caught up and takes the place of {}", to, cell(answer, "from"));
  }
  return state;
}

// What an order meets that comes while leadership changes hands.
bool passes_with_a_transfer(std::string_view error) {
  return error == "busy" || error == "membership_pending" || error == "not_leader" ||
         error == "no_leader" || error == "transfer_failed";  // the heir has not heard it all yet
}

}  // namespace

void ShardMoves::declare(CLI::App& shard) {
  move_ = shard.add_subcommand("move", "Move a copy from one node to another while it serves");
  transfer_ = shard.add_subcommand("transfer", "Let another node lead that has a copy");
  unpin_ = shard.add_subcommand("unpin", "Let the cluster place a pinned shard again");
  for (CLI::App* each : {move_, transfer_, unpin_}) {
    each->add_option("shard,--shard", shard_, "Its number")->required();
  }
  move_->add_option("--from", from_, "Node that has a copy and gives it up")->required();
  for (CLI::App* each : {move_, transfer_}) {
    each->add_option("--to", to_, each == move_ ? "Node that has none and gets it" : "Node")
        ->required();
    each->add_flag("--pin", pin_,
                   "Its copies and its leader stay until 'ostraka shard unpin', not for an hour");
  }
  move_->add_flag("--force", force_,
                  "Also to a node that shares its host, or another label that keeps copies apart, "
                  "with another copy");
  move_->add_flag("--no-wait", no_wait_,
                  "Only give the order; 'ostraka shard list' shows the rest");
  for (CLI::App* each : {move_, transfer_, unpin_}) {
    endpoint_.declare(*each);
  }
  move_->footer(
      "The old copy goes when the new one has caught up and votes. When this command is stopped "
      "the\nmove goes on. The cluster leaves the copies where they are for an hour, unless a node "
      "is "
      "lost\nor drained.\n"
      "Exit codes: 0 done, 1 refused or failed, 3 no server or leader, 4 unknown.\n"
      "Example: ostraka shard move 7 --from n1 --to n4");
  transfer_->footer(
      "Exit codes: 0 done, 1 refused, 3 no server or leader, 4 unknown.\n"
      "Example: ostraka shard transfer 7 --to n2");
  unpin_->footer(
      "Exit codes: 0 done, 1 refused, 3 no server or leader, 4 unknown.\n"
      "Example: ostraka shard unpin 7");
}

int ShardMoves::run() {
  if (move_->parsed()) {
    return move();
  }
  return transfer_->parsed() ? transfer() : unpin();
}

int ShardMoves::unpin() {
  Json answer;
  const int code =
      ask(endpoint_,
          {.method = "POST", .path = "/admin/shard/unpin", .body = to_body({{"shard", shard_}})},
          answer);
  if (code == kExitOk) {
    fmt::print("{}\n",
               endpoint_.json ? answer.dump() : fmt::format("shard {} is unpinned", shard_));
  }
  return code;
}

// An older program takes the order and overlooks the pin.
bool ShardMoves::misses_pin(const Json& answer) const {
  const bool misses = pin_ && cell(answer, "pin") != "yes";
  if (misses) {
    complain("the order is taken, but without a pin: upgrade the leader of databases 0 to 15");
  }
  return misses;
}

// One that is under way, as the cluster's own to spread the leaders, is over in a moment.
int ShardMoves::transfer() {
  Answer answer;
  bool is_done_anyway = false;
  const auto until = std::chrono::steady_clock::now() + kTransferPatience;
  for (bool is_first = true;; is_first = false) {
    if (!is_first) {
      std::this_thread::sleep_for(kLook);
    }
    answer =
        ask_quietly(endpoint_, {.method = "POST",
                                .path = "/admin/shard/transfer",
                                .body = to_body({{"shard", shard_}, {"to", to_}, {"pin", pin_}})});
    const std::string error = cell(answer.json, "error");
    is_done_anyway = !is_first && error == "already_exists";  // the other one went there as well
    if (answer.code == kExitOk || !passes_with_a_transfer(error) ||
        std::chrono::steady_clock::now() >= until) {
      break;
    }
  }
  if (answer.code != kExitOk && !is_done_anyway) {
    complain(answer.complaint);
    return answer.code;
  }
  if (misses_pin(answer.json)) {
    return kExitFailed;
  }
  const Json done{{"shard", shard_}, {"leader", to_}};
  fmt::print("{}\n", endpoint_.json ? done.dump() : fmt::format("shard {}: {} leads", shard_, to_));
  return kExitOk;
}

int ShardMoves::move() {
  Json body{{"shard", shard_}, {"from", from_}, {"to", to_}, {"force", force_}, {"pin", pin_}};
  Json answer;
  const int code = ask(
      endpoint_, {.method = "POST", .path = "/admin/shard/move", .body = to_body(body)}, answer);
  if (code != kExitOk) {
    return code;
  }
  if (misses_pin(answer)) {
    return kExitFailed;
  }
  if (no_wait_) {
    fmt::print("{}\n", endpoint_.json ? answer.dump()
                                      : fmt::format("shard {}: its copy on {} goes to {}", shard_,
                                                    from_, to_));
    return kExitOk;
  }
  return follow(std::move(body));
}

int ShardMoves::follow(Json body) {
  body["begun"] = true;
  std::string shown;
  for (int vain = 0;;) {
    Answer answer = ask_quietly(
        endpoint_, {.method = "POST", .path = "/admin/shard/move", .body = to_body(body)});
    const std::string state = cell(answer.json, "state");
    const bool may_pass = answer.code == kExitUnreachable || answer.code == kExitUnknown;
    if (answer.code != kExitOk && (!may_pass || ++vain > kVainLooksMax)) {
      complain(answer.complaint);
      return may_pass ? kExitUnknown : answer.code;
    }
    if (state == "failed") {
      complain(fmt::format("shard {} was not moved: {}", shard_, cell(answer.json, "text")));
      return kExitFailed;
    }
    if (state == "done") {
      fmt::print("{}\n", endpoint_.json ? answer.json.dump()
                                        : fmt::format("shard {} is on {} now, and no longer on {}",
                                                      shard_, to_, from_));
      return kExitOk;
    }
    if (answer.code == kExitOk) {
      vain = 0;
      if (std::string text = progress_of(answer.json);
          !text.empty() && text != shown && !endpoint_.json) {
        fmt::print("{}\n", text);
        std::fflush(stdout);
        shown = std::move(text);
      }
    }
    std::this_thread::sleep_for(kLook);
  }
}

}  // namespace ostraka::cli
