#include "cli/admin/shard_moves.h"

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
// The cluster may be electing a leader. The request is then repeated to the new leader.
constexpr int kFailedPollsMax = 80;
constexpr auto kTransferTimeout = std::chrono::seconds(5);

std::string progress_of(const Json& answer) {
  std::string state = cell(answer, "state");
  const std::string to = cell(answer, "to");
  if (state == "waiting") {
    constexpr std::uint64_t kUsualSeconds = 2;
    return answer.value("seconds", std::uint64_t{0}) < kUsualSeconds
               ? std::string()
               : "queued: each node receives at most two replicas at a time";
  }
  if (state == "copying") {
    const auto bytes = answer.value("bytes", std::uint64_t{0});
    return fmt::format("{} is receiving its replica ({:.1f} MB)", to,
                       static_cast<double>(bytes) / 1e6);
  }
  if (state == "voting") {
    return fmt::format("{} has caught up and is replacing {}", to, cell(answer, "from"));
  }
  return state;
}

// Whether an error is a transient result of a leadership transfer.
bool passes_with_a_transfer(std::string_view error) {
  return error == "busy" || error == "membership_pending" || error == "not_leader" ||
         error == "no_leader" || error == "transfer_failed";  // the target is still catching up
}

}  // namespace

void ShardMoves::declare(CLI::App& shard) {
  move_ = shard.add_subcommand("move", "Move a replica to another node online");
  transfer_ = shard.add_subcommand("transfer", "Transfer a shard's leadership to another replica");
  unpin_ = shard.add_subcommand("unpin", "Return a pinned shard to automatic placement");
  for (CLI::App* each : {move_, transfer_, unpin_}) {
    each->add_option("shard,--shard", shard_, "Shard ID")->required();
  }
  move_->add_option("--from", from_, "Node that currently holds the replica")->required();
  for (CLI::App* each : {move_, transfer_}) {
    each->add_option("--to", to_, each == move_ ? "Node that receives the replica" : "New leader")
        ->required();
    each->add_flag("--pin", pin_,
                   "Keep the replicas and the leader in place until 'ostraka shard unpin' instead "
                   "of for one hour");
  }
  move_->add_flag(
      "--force", force_,
      "Allow a target that shares its host, or another spread label, with another replica");
  move_->add_flag("--no-wait", no_wait_,
                  "Start the move and return; 'ostraka shard list' shows the progress");
  for (CLI::App* each : {move_, transfer_, unpin_}) {
    endpoint_.declare(*each);
  }
  move_->footer(
      "The old replica is removed once the new replica has caught up and is a voter. The move\n"
      "continues if you stop this command. The shard is not rebalanced for one hour, unless a "
      "node\n"
      "is lost or drained.\n"
      "Exit codes: 0 success, 1 rejected or failed, 3 no server or leader, 4 outcome unknown.\n"
      "Example: ostraka shard move 7 --from n1 --to n4");
  transfer_->footer(
      "Exit codes: 0 success, 1 rejected, 3 no server or leader, 4 outcome unknown.\n"
      "Example: ostraka shard transfer 7 --to n2");
  unpin_->footer(
      "Exit codes: 0 success, 1 rejected, 3 no server or leader, 4 outcome unknown.\n"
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

// An older server accepts the request but ignores the pin.
bool ShardMoves::misses_pin(const Json& answer) const {
  const bool misses = pin_ && cell(answer, "pin") != "yes";
  if (misses) {
    print_error(
        "the request was accepted, but the shard is not pinned: upgrade the leader of the meta "
        "shard (databases 0 to 15)");
  }
  return misses;
}

// Retries, because a concurrent transfer, such as the cluster's own leader balancing, ends quickly.
int ShardMoves::transfer() {
  Answer answer;
  bool is_done_anyway = false;
  const auto until = std::chrono::steady_clock::now() + kTransferTimeout;
  for (bool is_first = true;; is_first = false) {
    if (!is_first) {
      std::this_thread::sleep_for(kLook);
    }
    answer = request_quietly(endpoint_,
                             {.method = "POST",
                              .path = "/admin/shard/transfer",
                              .body = to_body({{"shard", shard_}, {"to", to_}, {"pin", pin_}})});
    const std::string error = cell(answer.json, "error");
    is_done_anyway = !is_first && error == "already_exists";  // a concurrent transfer got there
    if (answer.code == kExitOk || !passes_with_a_transfer(error) ||
        std::chrono::steady_clock::now() >= until) {
      break;
    }
  }
  if (answer.code != kExitOk && !is_done_anyway) {
    print_error(answer.error_message);
    return answer.code;
  }
  if (misses_pin(answer.json)) {
    return kExitFailed;
  }
  const Json done{{"shard", shard_}, {"leader", to_}};
  fmt::print("{}\n",
             endpoint_.json ? done.dump() : fmt::format("shard {}: the leader is {}", shard_, to_));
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
                                      : fmt::format("shard {}: moving the replica from {} to {}",
                                                    shard_, from_, to_));
    return kExitOk;
  }
  return follow(std::move(body));
}

int ShardMoves::follow(Json body) {
  body["begun"] = true;
  std::string shown;
  for (int failed_attempts = 0;;) {
    Answer answer = request_quietly(
        endpoint_, {.method = "POST", .path = "/admin/shard/move", .body = to_body(body)});
    const std::string state = cell(answer.json, "state");
    const bool may_pass = answer.code == kExitUnreachable || answer.code == kExitUnknown;
    if (answer.code != kExitOk && (!may_pass || ++failed_attempts > kFailedPollsMax)) {
      print_error(answer.error_message);
      return may_pass ? kExitUnknown : answer.code;
    }
    if (state == "failed") {
      print_error(fmt::format("shard {} was not moved: {}", shard_, cell(answer.json, "text")));
      return kExitFailed;
    }
    if (state == "done") {
      fmt::print("{}\n", endpoint_.json
                             ? answer.json.dump()
                             : fmt::format("shard {}: the replica is now on {} instead of {}",
                                           shard_, to_, from_));
      return kExitOk;
    }
    if (answer.code == kExitOk) {
      failed_attempts = 0;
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
