// The subcommand `manual`: generates the manual pages and the table of settings from the declared
// flags, so that they cannot become outdated.
#include "cli/commands.h"
#include "cli/help/sections.h"

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ostraka::cli {

namespace {

std::vector<const CLI::App*> children_of(const CLI::App& app) {
  return app.get_subcommands([](const CLI::App*) { return true; });
}

// "--name TEXT", "KEY".
std::string shape_of(const CLI::Option& option) {
  if (option.get_positional()) {
    return option.get_name(true);
  }
  std::string names;
  for (const std::string& name : option.get_snames()) {
    names += "-" + name + ", ";
  }
  for (const std::string& name : option.get_lnames()) {
    names += "--" + name + ", ";
  }
  names.resize(names.size() - 2);
  return option.get_type_size() == 0 ? names : names + " " + option.get_type_name();
}

// Escapes text so that roff interprets none of it as a command.
std::string roff(std::string_view text) {
  std::string out;
  for (const char each : text) {
    const bool begins_line = out.empty() || out.back() == '\n';
    if (begins_line && (each == '.' || each == '\'')) {
      out += "\\&";
    }
    out += each == '\\' ? "\\e" : each == '-' ? "\\-" : std::string(1, each);
  }
  return out;
}

void add_options(const CLI::App& app, std::string& out) {
  bool is_first = true;
  for (const auto& [title, options] : by_section(app.get_options())) {
    if (!std::exchange(is_first, false)) {
      out += fmt::format(".PP\n.I {}\n", roff(title));
    }
    for (const CLI::Option* option : options) {
      out +=
          fmt::format(".TP\n.B {}\n{}\n", roff(shape_of(*option)), roff(option->get_description()));
    }
  }
}

// Nested subcommands are sections of their parent's page.
void add_levels(const CLI::App& app, const std::string& path, std::string& out) {
  for (const CLI::App* child : children_of(app)) {
    const std::string name = path + " " + child->get_name();
    out += fmt::format(".SS {}\n{}\n", roff(name), roff(child->get_description()));
    add_options(*child, out);
    add_levels(*child, name, out);
  }
}

std::string page_of(const CLI::App& app, const CLI::App& root) {
  const bool is_root = &app == &root;
  const std::string name = is_root ? "ostraka" : "ostraka " + app.get_name();
  const std::string title = is_root ? "ostraka" : "ostraka-" + app.get_name();
  std::string out = fmt::format(
      ".TH {} 1 \"\" \"ostraka {}\" \"Ostraka\"\n.SH NAME\n{} \\- {}\n.SH SYNOPSIS\n.B {}\n{}\n"
      ".SH OPTIONS\n",
      title, version(), roff(title), roff(app.get_description()), roff(name),
      is_root ? "COMMAND [OPTIONS]" : "[OPTIONS]");
  add_options(app, out);
  if (is_root) {
    out += ".SH COMMANDS\n";
    for (const auto& [section, children] : by_section(listed_subcommands(app))) {
      out += fmt::format(".SS {}\n", roff(section));
      for (const CLI::App* child : children) {
        out += fmt::format(".TP\n.BR ostraka\\-{} (1)\n{}\n", child->get_name(),
                           roff(child->get_description()));
      }
    }
  } else if (!children_of(app).empty()) {
    out += ".SH COMMANDS\n";
    add_levels(app, name, out);
  }
  if (!app.get_footer().empty()) {
    out += ".SH NOTES\n.nf\n" + roff(app.get_footer()) + "\n.fi\n";
  }
  return out;
}

// Escapes text for a Markdown table cell.
std::string cell(std::string_view text) {
  std::string out;
  for (const char each : text) {
    out += each == '|' ? "\\|" : std::string(1, each);
  }
  return out;
}

std::string table_of(const CLI::App& app) {
  const auto is_setting = [&app](const CLI::Option* option) {
    return !option->get_positional() && option != app.get_help_ptr();
  };
  std::string out;
  for (const auto& [title, options] : by_section(app.get_options(is_setting))) {
    out += out.empty() ? "" : fmt::format("\n### {}\n\n", title);
    out += "| setting | description |\n|---|---|\n";
    for (const CLI::Option* option : options) {
      out += fmt::format("| `{}` | {} |\n", fmt::join(option->get_lnames(), "`, `"),
                         cell(option->get_description()));
    }
  }
  return out;
}

int write_file(const std::string& path, const std::string& text) {
  std::FILE* file = std::fopen(path.c_str(), "wb");
  const bool is_written =
      file != nullptr && std::fwrite(text.data(), 1, text.size(), file) == text.size();
  const bool is_closed = file != nullptr && std::fclose(file) == 0;
  if (!is_written || !is_closed) {
    print_error(path + ": " + std::strerror(errno));
    return kExitFailed;
  }
  return kExitOk;
}

class ManualCommand final : public Command {
 public:
  CLI::App* declare(CLI::App& root) override {
    root_ = &root;
    CLI::App* app = root.add_subcommand("manual", "Print the manual page of a command");
    app->add_option("command", command_, "Command name (default: the page for the whole program)");
    app->add_flag("--table", table_, "Print the command's settings as Markdown tables instead");
    app->add_option("--all", folder_, "Write all pages to this directory instead");
    app->footer("Example: ostraka manual server | man -l -");
    return app;
  }

  int run() override {
    if (!folder_.empty()) {
      return write_all();
    }
    const CLI::App* app = command_.empty() ? root_ : nullptr;
    for (const CLI::App* child : children_of(*root_)) {
      app = child->get_name() == command_ ? child : app;
    }
    if (app == nullptr) {
      print_error("manual: unknown command '" + command_ + "'; see 'ostraka --help'");
      return kExitUsage;
    }
    fmt::print("{}", table_ ? table_of(*app) : page_of(*app, *root_));
    return kExitOk;
  }

 private:
  int write_all() {
    int code = write_file(folder_ + "/ostraka.1", page_of(*root_, *root_));
    for (const CLI::App* child : children_of(*root_)) {
      if (code == kExitOk) {
        code =
            write_file(folder_ + "/ostraka-" + child->get_name() + ".1", page_of(*child, *root_));
      }
    }
    return code;
  }

  CLI::App* root_ = nullptr;
  std::string command_;
  std::string folder_;
  bool table_ = false;
};

}  // namespace

std::unique_ptr<Command> make_manual_command() { return std::make_unique<ManualCommand>(); }

}  // namespace ostraka::cli
