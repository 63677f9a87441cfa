// The subcommand `server`: declares the server's flags and runs a node.
#include "cli/commands.h"
#include "cli/help/sections.h"
#include "cli/store/store_url.h"
#include "node/server/flag_table.h"
#include "node/server/flags.h"
#include "node/server/json_log.h"
#include "node/server/run.h"

#include <CLI/CLI.hpp>

#include <csignal>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <optional>
#include <string>
#include <type_traits>
#include <variant>

namespace ostraka::cli {

namespace {

constexpr const char* kServerHelp =
    "Flags override the keys of --config. SIGTERM and Ctrl-C stop the node cleanly; SIGHUP "
    "reloads\n"
    "the secret, ACL, certificate and encryption key files.\n"
    "Exit codes: 0 stopped, 1 could not start, 2 invalid flags, 5 a write or sync of the data\n"
    "directory failed, 6 the cluster rejected this data directory, 7 out of memory.\n"
    "Examples:\n"
    "  ostraka server\n"
    "  ostraka server --etcd 127.0.0.1:2379\n"
    "  ostraka server --name n1 --data-dir d1 --redis 127.0.0.1:6401 --http 127.0.0.1:8401 \\\n"
    "    --cluster n1=127.0.0.1:7401,n2=127.0.0.1:7402,n3=127.0.0.1:7403\n"
    "  ostraka server --name n4 --data-dir d4 --peer 127.0.0.1:7404 --redis 127.0.0.1:6404 \\\n"
    "    --http 127.0.0.1:8404 --join 127.0.0.1:7401";

template <typename Value>
void declare_server_flag(CLI::App& app, const server::FlagRow& row, std::optional<Value>& value) {
  std::string names = "--" + std::string(row.name);
  if (!row.alias.empty()) {
    names.append(",--").append(row.alias);
  }
  if constexpr (std::is_same_v<Value, bool>) {
    app.add_flag_callback(names, [&value] { value = true; }, help_of(row));
  } else {
    CLI::Option* const option = app.add_option(names, value, help_of(row));
    if (row.form == server::FlagForm::list) {
      option->join(',');
    } else if (row.form == server::FlagForm::number_or_auto) {
      option->type_name("INT|auto")->transform([](const std::string& text) {
        return text == "auto" ? std::to_string(server::kAuto) : text;
      });
    }
  }
}

void apply_log_format(const std::string& format) {
  if (format == "json") {
    server::use_json_log();
  }
}

class ServerCommand final : public Command {
 public:
  CLI::App* declare(CLI::App& root) override {
    CLI::App* app = root.add_subcommand("server", "Run a node");
    app->add_option("--config", config_, "TOML file whose keys are the names of these flags");
    for (const server::FlagSection& section : server::flag_sections()) {
      declare_in_section(*app, section.title, [&] {
        for (const server::FlagRow& row : section.rows) {
          std::visit([&](auto member) { declare_server_flag(*app, row, flags_.*member); },
                     row.member);
        }
      });
    }
    // Applied while parsing, so that an error about another flag has this format too.
    app->get_option("--log-format")->each(apply_log_format)->trigger_on_parse();
    app->footer(kServerHelp);
    return app;
  }

  int run() override {
    server::Flags flags = flags_;
    if (!config_.empty()) {
      std::ifstream file(config_, std::ios::binary);
      if (!file) {
        print_error("--config " + config_ + ": cannot be read");
        return kExitUsage;
      }
      const std::string text{std::istreambuf_iterator<char>(file),
                             std::istreambuf_iterator<char>()};
      const base::Result<server::Flags> from_file = server::parse_config(text, config_);
      if (!from_file.has_value()) {
        print_error(from_file.error().context);
        return kExitUsage;
      }
      flags = server::merge(flags_, *from_file);
      apply_log_format(flags.log_format.value_or(""));
    }
    if (const char* password = std::getenv("OSTRAKA_REQUIREPASS");
        password != nullptr && *password != '\0') {
      flags = server::merge(flags, {.requirepass = password});
    }
    const base::Result<server::Settings> settings = server::resolve_flags(flags);
    if (!settings.has_value()) {
      print_error(settings.error().context);
      return kExitUsage;
    }
    std::signal(SIGPIPE, SIG_IGN);  // keep serving even if the log output is closed
    return static_cast<int>(
        server::run({.settings = *settings,
                     .version = std::string(version()),
                     .executable = own_path(),
                     .config_file = config_,
                     .flags_json = server::describe_flags(flags),
                     .open_store = store_opener_for_node(settings->store_key_files)}));
  }

 private:
  std::string config_;
  server::Flags flags_;
};

}  // namespace

std::unique_ptr<Command> make_server_command() { return std::make_unique<ServerCommand>(); }

}  // namespace ostraka::cli
