// The subcommand `node`: lists, labels, drains and removes nodes through the HTTP API of any node.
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

class NodeCommand final : public Command {
 public:
  CLI::App* declare(CLI::App& root) override {
    CLI::App* app = root.add_subcommand("node", "Manage replica placement on nodes");
    app->require_subcommand(1);
    list_ = app->add_subcommand("list", "List nodes with their replica and leader counts");
    drain_ = app->add_subcommand("drain", "Move all replicas off a node online");
    undrain_ = app->add_subcommand("undrain", "Allow a drained node to hold replicas again");
    remove_ = app->add_subcommand("remove", "Drain a node, then remove it from the cluster");
    label_ = app->add_subcommand("label", "Set a node's locality labels, such as zone=a host=m7");
    for (CLI::App* each : {list_, drain_, undrain_, remove_, label_}) {
      endpoint_.declare(*each);
    }
    for (CLI::App* each : {drain_, undrain_, remove_, label_}) {
      each->add_option("name,--name", name_, "Name of the node")->required();
    }
    list_->add_flag("--load", shows_load_,
                    "Show CPU, memory and disk usage, and bytes sent, reads and writes per second");
    drain_->add_flag("--no-wait", no_wait_,
                     "Start draining and return; 'ostraka node list' shows the progress");
    remove_->add_flag(
        "--force", force_,
        "Remove the node even if it is unreachable and may hold the only replica of some writes");
    label_->add_option("labels", labels_, "LABEL=VALUE …; replaces all existing labels");
    list_->footer("Example: ostraka node list");
    drain_->footer("Draining continues if you stop this command.\nExample: ostraka node drain n2");
    undrain_->footer("Example: ostraka node undrain n2");
    remove_->footer(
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
    int code = remove_->parsed() ? check_removal() : kExitOk;
    if (code == kExitOk) {
      code = change(answer);
    }
    if (code == kExitOk && (remove_->parsed() || (drain_->parsed() && !no_wait_))) {
      code = await_drained();
    }
    if (code == kExitOk && remove_->parsed()) {
      code = ask(
          endpoint_,
          {.method = "POST", .path = "/admin/member/remove", .body = to_body({{"name", name_}})},
          answer);
    }
    if (code != kExitOk) {
      return code;
    }
    if (endpoint_.json) {
      fmt::print("{}\n", answer.dump());
    } else if (remove_->parsed()) {
      fmt::print("{} was removed\n", name_);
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
    const Json nodes = answer.value("nodes", Json::array());
    if (endpoint_.json) {
      fmt::print("{}\n", answer.dump());
    } else if (shows_load_) {
      print_table(in_megabytes(nodes), {"name", "processor_percent", "memory_mb", "disk_used_mb",
                                        "disk_free_mb", "sent_mb", "reads", "writes"});
    } else {
      print_table(flat(nodes), {"name", "copies", "leads", "operations", "draining", "labels"});
      fmt::print("{}", placement_summary(answer));
    }
    return kExitOk;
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
    return ask(endpoint_, {.method = "POST", .path = "/admin/node/change", .body = to_body(body)},
               answer);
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
    const Json nodes = answer.value("nodes", Json::array());
    const auto node = std::find_if(nodes.begin(), nodes.end(), [this](const Json& each) {
      return cell(each, "name") == name_;
    });
    if (node == nodes.end() || node->value("draining", Json()) != true) {
      print_error(name_ + " was removed or undrained in the meantime");
      return kExitFailed;
    }
    const std::string replicas = cell(*node, "copies");
    std::string text = fmt::format("replicas left on {}: {}", name_, replicas);
    if (const std::string unled = cell(answer, "without_leader"); unled != "0") {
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
    if (cell(*node, "irreplaceable") == replicas) {
      print_error(why_replicas_stay(*node));
      return kExitFailed;
    }
    return std::nullopt;
  }

  AdminEndpoint endpoint_;
  std::string name_;
  std::vector<std::string> labels_;
  bool shows_load_ = false;
  bool no_wait_ = false;
  bool force_ = false;
  bool has_warned_ = false;
  std::string shown_;  // the last progress line
  CLI::App* list_ = nullptr;
  CLI::App* drain_ = nullptr;
  CLI::App* undrain_ = nullptr;
  CLI::App* remove_ = nullptr;
  CLI::App* label_ = nullptr;
};

}  // namespace

std::unique_ptr<Command> make_node_command() { return std::make_unique<NodeCommand>(); }

}  // namespace ostraka::cli
