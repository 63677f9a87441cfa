// The subcommand `node`: lists, adds, promotes, labels, drains and removes nodes.
#include "cli/admin/admin_client.h"
#include "cli/admin/placement_summary.h"
#include "cli/commands.h"

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace ostraka::cli {
namespace {

using Json = nlohmann::ordered_json;

constexpr auto kDrainPollInterval = std::chrono::milliseconds(250);
// How long polls may fail. The cluster may be electing a leader.
constexpr auto kDrainTimeout = std::chrono::seconds(20);
constexpr std::chrono::seconds kElectionPatience{20};

Json in_megabytes(Json nodes) {
  for (Json& node : nodes) {
    for (const std::string figure : {"memory", "disk_used", "disk_free", "sent"}) {
      if (const Json bytes = node.value(figure + "_bytes", Json()); bytes.is_number()) {
        node[figure + "_mb"] = fmt::format("{:.1f}", bytes.get<double>() / (1 << 20));
      }
    }
  }
  return nodes;
}

// "zone=a,host=m7" is two labels, as in 'ostraka server --label'. A comma that is not followed by
// LABEL= belongs to the value.
std::vector<std::string> split_labels(const std::vector<std::string>& words) {
  std::vector<std::string> labels;
  for (const std::string& word : words) {
    for (std::size_t begin = 0; begin <= word.size();) {
      const std::size_t end = std::min(word.find(',', begin), word.size());
      const std::string piece = word.substr(begin, end - begin);
      if (begin == 0 || piece.contains('=')) {
        labels.push_back(piece);
      } else {
        labels.back() += "," + piece;
      }
      begin = end + 1;
    }
  }
  return labels;
}

// Null if `answer[list]` has no row with this name.
Json row_of(const Json& answer, const char* list, const std::string& name) {
  for (const Json& row : answer.value(list, Json::array())) {
    if (row.value("name", Json()) == name) {
      return row;
    }
  }
  return {};
}

// Whether all replicas of an unreachable node that other nodes could take are leaderless. The two
// counts can overlap, so this may be true while the last shards are still moving.
bool has_only_leaderless_to_move(const Json& node) {
  const std::size_t leaderless = node.value("may_hold_only_copy", Json::array()).size();
  const Json replicas = node.value("copies", Json());
  const Json irreplaceable = node.value("irreplaceable", Json());
  return replicas.is_number_unsigned() && irreplaceable.is_number_unsigned() &&
         replicas.get<std::size_t>() <= irreplaceable.get<std::size_t>() + leaderless;
}

class NodeCommand final : public Command {
 public:
  CLI::App* declare(CLI::App& root) override {
    CLI::App* app = root.add_subcommand("node", "List, add, label, drain and remove nodes");
    app->require_subcommand(1);
    list_ = app->add_subcommand("list", "List nodes with their roles, replicas and leaders");
    add_ = app->add_subcommand("add", "Announce a learner; optional, because --join also adds it");
    promote_ = app->add_subcommand("promote", "Make a learner a voter of the meta shard");
    drain_ = app->add_subcommand("drain", "Move all replicas off a node online");
    undrain_ = app->add_subcommand("undrain", "Allow a drained node to hold replicas again");
    remove_ = app->add_subcommand("remove", "Drain a node, then remove it from the cluster");
    label_ = app->add_subcommand("label", "Set a node's locality labels, such as zone=a host=m7");
    for (CLI::App* each : {list_, add_, promote_, drain_, undrain_, remove_, label_}) {
      endpoint_.declare(*each);
    }
    for (CLI::App* each : {add_, promote_, drain_, undrain_, remove_, label_}) {
      each->add_option("name,--name", name_, "Name of the node")->required();
    }
    add_->add_option("--peer", address_, "Peer address of the node, as HOST:PORT")->required();
    list_->add_flag("--load", shows_load_,
                    "Show CPU, memory and disk usage, and bytes sent, reads and writes per second");
    drain_->add_flag("--no-wait", no_wait_,
                     "Start draining and return; 'ostraka node list' shows the progress");
    remove_->add_flag(
        "--force", force_,
        "Remove an unreachable node even if shards need it, or only it may have some writes");
    label_->add_option("labels", labels_, "LABEL=VALUE …; replaces all existing labels");
    list_->footer("Example: ostraka node list");
    add_->footer("Example: ostraka node add n4 --peer 10.0.0.4:7379");
    promote_->footer("Example: ostraka node promote n4");
    drain_->footer("Draining continues if you stop this command.\nExample: ostraka node drain n2");
    undrain_->footer("Example: ostraka node undrain n2");
    remove_->footer(
        "The removal is permanent. An unreachable node is removed even if no other node can take\n"
        "its replicas, provided that every shard has a leader without it.\n"
        "If you stop this command, draining continues but the node remains a member.\n"
        "Example: ostraka node remove n2");
    label_->footer("Example: ostraka node label n2 zone=a host=m7");
    app->footer(
        "Exit codes: 0 success, 1 rejected, 3 no server or leader, 4 outcome unknown.\n"
        "Examples:\n"
        "  ostraka node list\n"
        "  ostraka node drain n2\n"
        "  ostraka node remove n2\n"
        "  ostraka node label n2 zone=a host=m7");
    return app;
  }

  int run() override {
    if (list_->parsed()) {
      return list();
    }
    Json answer;
    const int code = remove_->parsed()    ? remove(answer)
                     : promote_->parsed() ? change_membership("promote", answer)
                     : add_->parsed()     ? change_membership("add", answer)
                                          : change(answer);
    if (code != kExitOk) {
      return code;
    }
    if (endpoint_.json) {
      fmt::print("{}\n", answer.dump());
    } else if (remove_->parsed()) {
      fmt::print("{} was removed\n", name_);
    } else if (answer.contains("members")) {
      print_table(answer["members"], {"name", "id", "role", "address"});
    } else {
      print_table(flat(Json::array({answer})), {"name", "draining", "labels"});
    }
    return kExitOk;
  }

 private:
  int list() {
    Json answer;
    if (const int code = ask(endpoint_, {.path = "/admin/nodes"}, answer); code != kExitOk) {
      return code;
    }
    Json& nodes = answer["nodes"];
    if (const int code = add_membership(nodes); code != kExitOk) {
      return code;
    }
    if (endpoint_.json) {
      fmt::print("{}\n", answer.dump());
    } else if (shows_load_) {
      print_table(in_megabytes(nodes), {"name", "processor_percent", "memory_mb", "disk_used_mb",
                                        "disk_free_mb", "sent_mb", "reads", "writes"});
    } else {
      print_table(flat(nodes), {"name", "copies", "leads", "operations", "draining", "labels",
                                "role", "reachable", "address"});
      fmt::print("{}", placement_summary(answer, /*findings=*/Json::array()));
    }
    return kExitOk;
  }

  // Adds `role` and `address`, which only the membership has.
  int add_membership(Json& nodes) const {
    Json membership;
    const int code = ask(endpoint_, {.path = "/admin/members"}, membership);
    for (Json& node : nodes) {
      const Json member =
          code == kExitOk ? row_of(membership, "members", cell(node, "name")) : Json();
      if (!member.is_null()) {
        node["role"] = member["role"];
        node["address"] = member["address"];
      }
    }
    return code;
  }

  int change_membership(const std::string& action, Json& answer) const {
    Json body{{"name", name_}};
    if (!address_.empty()) {
      body["address"] = address_;
    }
    return ask(endpoint_,
               {.method = "POST", .path = "/admin/member/" + action, .body = to_body(body)},
               answer);
  }

  int remove(Json& answer) {
    Json status;
    int code = ask(endpoint_, {.path = "/status"}, status);
    // Cluster version 1 has no keyspaces, so there is nothing to drain.
    if (code == kExitOk && status.value("cluster_version", Json(1)) >= 2) {
      code = check_removal();
      code = code == kExitOk ? change(answer) : code;
    }
    return code == kExitOk ? change_membership("remove", answer) : code;
  }

  // Runs before the drain starts, so that a refusal changes nothing.
  int check_removal() {
    Json nodes;
    const int code = ask(endpoint_, {.path = "/admin/nodes"}, nodes);
    return code != kExitOk || accepts_risk(nodes) ? code : kExitFailed;
  }

  bool accepts_risk(const Json& nodes) {
    const std::string risk = risk_of_removal(nodes, name_);
    if (!risk.empty() && !force_) {
      print_error(
          fmt::format("{0}: restart the node so that it hands off those writes, or discard them "
                      "with 'ostraka node remove {1} --force'",
                      risk, name_));
    } else if (!risk.empty() && !std::exchange(has_warned_, true)) {
      print_error("warning: " + risk);
    }
    return risk.empty() || force_;
  }

  int change(Json& answer) {
    Json body{{"name", name_}};
    if (label_->parsed()) {
      body["labels"] = Json::object();
    } else {
      body["draining"] = !undrain_->parsed();
    }
    for (const std::string& label : split_labels(labels_)) {
      const std::size_t equals = label.find('=');
      if (equals == 0 || equals == std::string::npos) {
        print_error("'" + label + "' is not LABEL=VALUE");
        return kExitUsage;
      }
      body["labels"][label.substr(0, equals)] = label.substr(equals + 1);
    }
    const int code = ask(
        endpoint_, {.method = "POST", .path = "/admin/node/change", .body = to_body(body)}, answer);
    const bool waits = remove_->parsed() || (drain_->parsed() && !no_wait_);
    return code == kExitOk && waits ? await_drained() : code;
  }

  int await_drained() {
    for (auto answered = std::chrono::steady_clock::now();;
         std::this_thread::sleep_for(kDrainPollInterval)) {
      const Answer answer = request_quietly(endpoint_, {.path = "/admin/nodes"});
      const auto now = std::chrono::steady_clock::now();
      if (answer.code == kExitOk) {
        answered = now;
        if (const std::optional<int> code = report_progress(answer.json)) {
          return *code;
        }
      } else if (now - answered > kDrainTimeout) {
        print_error(answer.error_message);
        return kExitUnknown;
      }
    }
  }

  // Returns the exit code when there is nothing more to wait for.
  std::optional<int> report_progress(const Json& answer) {
    const Json node = row_of(answer, "nodes", name_);
    if (node.is_null() || node.value("draining", Json()) != true) {
      print_error(name_ + " was removed or undrained in the meantime");
      return kExitFailed;
    }
    const std::string replicas = cell(node, "copies");
    std::string text = fmt::format("replicas left on {}: {}", name_, replicas);
    const std::string unled = cell(answer, "without_leader");
    if (unled != "0") {
      text += fmt::format("; shards that cannot move because they have no leader: {}", unled);
    }
    if (!endpoint_.json && std::exchange(shown_, text) != text) {
      fmt::print("{}\n", text);
      std::fflush(stdout);
    }
    if (replicas == "0") {
      // A node that became unreachable during the drain was declared dead, not drained.
      return !remove_->parsed() || accepts_risk(answer) ? kExitOk : kExitFailed;
    }
    const bool is_stuck = cell(node, "irreplaceable") == replicas;
    const bool is_down = node.value("reachable", Json()) == false;
    // A shard that has no leader after the elections cannot move until the node returns.
    const auto now = std::chrono::steady_clock::now();
    led_at_ = unled == "0" ? now : led_at_.value_or(now);
    const bool lacks_leaders = unled != "0" && (force_ || now - *led_at_ > kElectionPatience);
    // A ring waits for a silent owner until it is removed or declared dead.
    const bool skips_handoff = force_ && has_only_leaderless_to_move(node);
    if (remove_->parsed() && is_down && (is_stuck || lacks_leaders || skips_handoff)) {
      return abandon_replicas(answer);
    }
    if (is_stuck) {
      print_error(why_replicas_stay(node));
      return kExitFailed;
    }
    return std::nullopt;
  }

  // A shard that has a leader while the node is down has all acknowledged writes without it.
  int abandon_replicas(const Json& nodes) {
    if (const std::string unled = cell(nodes, "without_leader"); unled != "0" && !force_) {
      print_error(fmt::format(
          "{0} shard(s) have no leader and may need {1}, which stays draining. Restart it, or wait "
          "for the elections and repeat this command. If it is lost, add --force, and then run "
          "'ostraka shard recover'",
          unled, name_));
      return kExitFailed;
    }
    if (!accepts_risk(nodes)) {
      return kExitFailed;
    }
    print_error(
        fmt::format("warning: the shards of {} lack a replica until another node takes it", name_));
    return kExitOk;
  }

  AdminEndpoint endpoint_;
  std::string name_;
  std::string address_;
  std::vector<std::string> labels_;
  bool shows_load_ = false;
  bool no_wait_ = false;
  bool force_ = false;
  bool has_warned_ = false;
  std::optional<std::chrono::steady_clock::time_point> led_at_;  // when all shards last had leaders
  std::string shown_;                                            // the last progress line
  CLI::App* list_ = nullptr;
  CLI::App* add_ = nullptr;
  CLI::App* promote_ = nullptr;
  CLI::App* drain_ = nullptr;
  CLI::App* undrain_ = nullptr;
  CLI::App* remove_ = nullptr;
  CLI::App* label_ = nullptr;
};

}  // namespace

std::unique_ptr<Command> make_node_command() { return std::make_unique<NodeCommand>(); }

}  // namespace ostraka::cli
