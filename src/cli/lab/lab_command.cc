// The subcommand `lab`: runs the laboratory's protocols in a terminal, to files, or in a browser.
#include "cli/flags/number_validators.h"
#include "cli/lab/commands.h"
#include "cli/lab/output_files.h"
#include "cli/laboratory.h"
#include "gateway/http/server.h"
#include "lab/core/export.h"
#include "lab/protocols/all.h"
#include "lab/web/api.h"
#include "lab/web/site.h"
#include "lab/web/static_site.h"
#include "platform/net/network.h"
#include "platform/net/reactor.h"
#include "sim/lessons/recovery_lesson.h"
#include "sim/lessons/shard_lesson.h"
#include "sim/lessons/transaction_lesson.h"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::cli {
namespace {

constexpr const char* kDefaultAddress = "127.0.0.1:8380";  // loopback only

// The protocols, and the lessons that run real nodes in the simulator.
const lab::Catalogue& catalogue() {
  static const lab::Catalogue kAll([] {
    std::vector<lab::Entry> entries = lab::all_protocols().entries();
    entries.push_back(sim::shard_lesson());
    entries.push_back(sim::recovery_lesson());
    entries.push_back(sim::transaction_lesson());
    return entries;
  }());
  return kAll;
}

void print_family(std::string_view family) {
  for (const lab::Entry& entry : catalogue().entries()) {
    const lab::Declaration& it = *entry.declaration;
    if (it.family != family) {
      continue;
    }
    fmt::print("  {:<22} {}\n", it.name, it.summary);
    for (const lab::Scenario& scenario : it.scenarios) {
      fmt::print("    {:<26} {:<15} {}\n", scenario.name, name_of(scenario.kind), scenario.title);
    }
  }
}

void print_list() {
  std::vector<std::string_view> families;  // in the order of their first protocols
  for (const lab::Entry& entry : catalogue().entries()) {
    if (std::ranges::find(families, entry.declaration->family) == families.end()) {
      families.push_back(entry.declaration->family);
    }
  }
  for (const std::string_view family : families) {
    fmt::print("{}{}\n", family == families.front() ? "" : "\n", family);
    print_family(family);
  }
}

void print_parameters(std::span<const lab::Parameter> parameters) {
  for (const lab::Parameter& each : parameters) {
    std::string range =
        fmt::format("{} to {}{}{}", each.min, each.max, each.unit.empty() ? "" : " ", each.unit);
    std::string value = fmt::format("{}", each.value);
    if (!each.choices.empty()) {
      range = fmt::format("{}", fmt::join(each.choices, ", "));
      value = each.choices.at(static_cast<std::size_t>(each.value));
    }
    fmt::print("  {:<16} {:<12} {} ({})\n", each.name, value, each.doc, range);
  }
}

void print_entry(const lab::Entry& entry) {
  const lab::Declaration& it = *entry.declaration;
  fmt::print("{}\n", entry.page);
  fmt::print("Parameters (--set NAME=VALUE)\n");
  print_parameters(it.parameters);
  fmt::print("\nParameters common to all protocols\n");
  print_parameters(lab::common_parameters());
  for (const auto& [name, value] : it.defaults) {
    fmt::print("  {:<16} {:<12} in this protocol\n", name, value);
  }
  fmt::print("\nProperties\n");
  for (const lab::Property& each : it.properties) {
    fmt::print("  {:<16} {:<12} {}\n", each.name, name_of(each.kind), each.doc);
  }
  fmt::print("\nScenarios\n");
  for (const lab::Scenario& each : it.scenarios) {
    fmt::print("  {:<26} {:<15} {}\n", each.name, name_of(each.kind), each.title);
    for (const auto& [name, verdict] : each.expect) {
      fmt::print("  {:<26} {:<15} expects {} to be {}\n", "", "", name, name_of(verdict));
    }
  }
}

// An unmodified run must produce exactly the scenario's verdicts. A modified run may have no
// verdict worse than a violation that the scenario expects.
bool is_good(const lab::Record& record) {
  if (record.is_as_written()) {
    return record.is_as_expected();
  }
  return std::ranges::none_of(record.properties, [](const lab::Judgement& each) {
    return each.verdict == lab::Verdict::violated && each.expected != lab::Verdict::violated;
  });
}

struct RunArguments {
  std::string protocol;
  std::string scenario;
  std::uint64_t seed = 1;
  std::vector<std::string> set;
  std::vector<std::string> interventions;
  std::string out;
  bool is_animated = false;
};

int write_run(const lab::Record& record, const RunArguments& arguments) {
  return arguments.is_animated ? write_text(lab::to_animation(record), arguments.out, "--out")
                               : write_record(record, arguments.out, "--out");
}

int run_one(const RunArguments& arguments) {
  if (arguments.is_animated && !arguments.out.ends_with(".svg")) {
    print_error("--animated: requires --out FILE.svg");
    return kExitUsage;
  }
  lab::RunRequest request{.protocol = arguments.protocol,
                          .scenario = arguments.scenario,
                          .seed = arguments.seed,
                          .set = {},
                          .interventions = arguments.interventions};
  for (const std::string& each : arguments.set) {
    const std::size_t equals = each.find('=');
    if (equals == std::string::npos) {
      print_error(fmt::format("--set {}: must be NAME=VALUE", each));
      return kExitUsage;
    }
    request.set.emplace_back(each.substr(0, equals), each.substr(equals + 1));
  }
  const auto record = catalogue().run(request);
  if (!record.has_value()) {
    print_error("lab: " + record.error().context);
    return kExitUsage;
  }
  if (arguments.out.empty()) {
    fmt::print("{}\nto view the diagram: run 'ostraka lab serve' and open http://{}/?{}\n",
               lab::to_listing(*record), kDefaultAddress, lab::query_of(*record));
  } else if (const int code = write_run(*record, arguments); code != kExitOk) {
    return code;
  }
  return is_good(*record) ? kExitOk : kExitFailed;
}

int export_site(const std::string& folder, const std::vector<std::string>& choices) {
  if (folder.empty()) {
    print_error("--site: must name a directory");
    return kExitUsage;
  }
  const auto runs = lab::chosen_runs(catalogue(), choices);
  if (!runs.has_value()) {
    print_error("lab: " + runs.error().context);
    return kExitUsage;
  }
  const auto files = lab::site_of(catalogue(), *runs);
  if (!files.has_value()) {
    print_error("lab: " + files.error().context);
    return kExitUsage;
  }
  if (const int code = write_site(*files, folder, "--site"); code != kExitOk) {
    return code;
  }
  fmt::print("the site is in {}: copy it to any web server, under any path\n", folder);
  return kExitOk;
}

int serve(const std::string& address) {
  net::Reactor reactor;
  const std::unique_ptr<port::Network> network = net::make_network(reactor);
  // The request head can be large, because a URL encodes all interventions of a run.
  gateway::http::Server server(reactor, *network, {.limits = {.head_bytes_max = 64U << 10}});
  lab::add_site(server, catalogue());
  if (const base::Status started = server.start(address); !started.has_value()) {
    print_error(fmt::format("--http {}: {}", address, started.error().to_string()));
    return kExitFailed;
  }
  reactor.on_signals({SIGINT, SIGTERM}, [&](int) {
    server.stop();
    reactor.stop();
  });
  fmt::print("the laboratory is at http://{}/ (stop it with Ctrl-C)\n", server.address());
  std::fflush(stdout);
  reactor.run();
  return kExitOk;
}

class LabCommand final : public Command {
 public:
  CLI::App* declare(CLI::App& root) override {
    CLI::App* app = root.add_subcommand(std::string(kLab.name), std::string(kLab.summary));
    app->require_subcommand(1);
    app->footer(
        "Examples:\n"
        "  ostraka lab list\n"
        "  ostraka lab run basic_paxos --scenario duel\n"
        "  ostraka lab run basic_paxos --do 'drop p1.a2.accept.1' --do 'crash a1 at 25ms'\n"
        "  ostraka lab serve\n"
        "  ostraka lab export --site public raft basic_paxos/duel");
    list_ = app->add_subcommand("list", "List the protocols and their scenarios");
    list_->footer("Example: ostraka lab list");
    show_ = app->add_subcommand(
        "show", "Show a protocol's description, parameters, properties and scenarios");
    show_->add_option("name", run_.protocol, "Protocol name from 'lab list'")->required();
    show_->footer("Example: ostraka lab show basic_paxos");
    declare_run(*app);
    serve_ = app->add_subcommand("serve", "Serve the laboratory's web interface");
    serve_->add_option("--http", address_, "HOST:PORT to listen on, without authentication")
        ->capture_default_str();
    serve_->footer("Example: ostraka lab serve --http 127.0.0.1:8380");
    declare_export(*app);
    return app;
  }

  int run() override {
    if (list_->parsed()) {
      print_list();
      return kExitOk;
    }
    if (serve_->parsed()) {
      return serve(address_);
    }
    if (export_->parsed()) {
      return export_site(folder_, choices_);
    }
    if (!show_->parsed()) {
      return run_one(run_);
    }
    const auto entry = catalogue().find(run_.protocol);
    if (!entry.has_value()) {
      print_error("lab: " + entry.error().context);
      return kExitUsage;
    }
    print_entry(*entry);
    return kExitOk;
  }

 private:
  void declare_run(CLI::App& app) {
    CLI::App* run = app.add_subcommand("run", "Run a scenario and check its properties");
    run->add_option("name", run_.protocol, "Protocol name from 'lab list'")->required();
    run->add_option("--scenario", run_.scenario,
                    "Scenario name (default: the protocol's first scenario)");
    run->add_option("--seed", run_.seed, "Random seed; the same seed gives the same run")
        ->check(non_negative_number())
        ->capture_default_str();
    run->add_option("--set", run_.set, "Set a parameter as NAME=VALUE; may be repeated")
        ->allow_extra_args(false);
    run->add_option("--do", run_.interventions,
                    "Inject a fault (see Interventions below); may be repeated")
        ->allow_extra_args(false);
    run->add_option("--out", run_.out,
                    "Write the run to a file instead of the terminal: .html (opens in a browser), "
                    ".json, .ndjson (ShiViz), .svg, .txt");
    run->add_flag("--animated", run_.is_animated,
                  "With --out FILE.svg: write a small animated diagram");
    run->footer(
        "Interventions (times are relative to the start):\n"
        "  drop MESSAGE | delay MESSAGE 50ms | duplicate MESSAGE [50ms]\n"
        "  crash PROCESS at 120ms | restart PROCESS at 300ms | pause PROCESS at 120ms for 50ms\n"
        "  partition p1,a1|a2,a3 at 120ms until 300ms\n"
        "MESSAGE is SENDER.RECEIVER.KIND.NUMBER, with NUMBER starting at 1: p1.a2.accept.1\n"
        "Example: ostraka lab run basic_paxos --scenario duel --do 'crash p1 at 200ms'\n"
        "Exit codes: 0 all verdicts are as expected, 1 a verdict differs (with --set or --do: a "
        "property\n"
        "is violated unexpectedly), 2 invalid names or values.");
  }

  void declare_export(CLI::App& app) {
    export_ = app.add_subcommand("export", "Export the viewer and selected runs as a static site");
    export_->add_option("--site", folder_, "Output directory; created if missing")->required();
    export_->add_option("runs", choices_,
                        "Runs to export: PROTOCOL (all its scenarios), PROTOCOL/SCENARIO, or a "
                        "link from the viewer's address bar (default: all)");
    export_->footer(
        "The site replays its runs and cannot change them. To link to a run, append the viewer's\n"
        "query string to the site's address.\n"
        "Example: ostraka lab export --site public raft basic_paxos/duel \\\n"
        "           '?protocol=zab&seed=7&do=crash+n1+at+300ms'\n"
        "Exit codes: 0 written, 1 the directory is not writable or already contains index.html,\n"
        "static or data, 2 invalid names or values.");
  }

  RunArguments run_;
  std::string folder_;
  std::vector<std::string> choices_;
  std::string address_ = kDefaultAddress;
  CLI::App* list_ = nullptr;
  CLI::App* show_ = nullptr;
  CLI::App* serve_ = nullptr;
  CLI::App* export_ = nullptr;
};

}  // namespace

std::unique_ptr<Command> make_lab_command() { return std::make_unique<LabCommand>(); }

}  // namespace ostraka::cli
