// The subcommand `user`: manages the cluster's users through the HTTP API of any node.
#include "base/text/text_encoding.h"
#include "cli/admin/admin_client.h"
#include "cli/commands.h"
#include "cli/terminal/printable.h"
#include "cli/tools/exclusive_file.h"
#include "node/server/secrets.h"

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::cli {
namespace {

// With JSON's escapes, the request must stay below the HTTP server's limit of 1 MB.
constexpr std::size_t kImportedBytesMax = std::size_t{768} << 10;

std::string user_footer(std::string_view text, std::string_view example) {
  return fmt::format(
      "{}Exit codes: 0 success, 1 rejected or failed, 2 invalid flags or unreadable file, 3 no "
      "server\n"
      "or leader, 4 outcome unknown.\n"
      "Example: ostraka user {}",
      text, example);
}

void print_user_warning(const std::string& text) {
  print_error("warning: " + console::printable(text));
}

// to_body() replaces other bytes, which would change a password or a pattern.
bool survives_encoding(const nlohmann::ordered_json& value) {
  return nlohmann::ordered_json::parse(to_body(value), nullptr, /*allow_exceptions=*/false) ==
         value;
}

// Comments may be in any encoding, as in the file of --aclfile.
base::Result<std::string> without_comments(std::string_view text) {
  std::string lines;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::string line(text.substr(0, text.find_first_of("\r\n")));
    text.remove_prefix(line.size());
    text.remove_prefix(text.starts_with("\r\n") ? 2 : std::min<std::size_t>(text.size(), 1));
    const std::size_t first = line.find_first_not_of(" \t");
    if (first != std::string::npos && line[first] != '#') {
      if (!survives_encoding(line)) {
        return base::fail(base::ErrorCode::invalid_argument,
                          fmt::format("line {} is not UTF-8; save the file as UTF-8", number));
      }
      lines += line;
    }
    lines += '\n';  // so that the node's errors have the file's line numbers
  }
  return lines;
}

base::Result<std::string> read_acl_file(const std::string& path) {
  std::string bytes(kImportedBytesMax + 1, '\0');
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(std::fopen(path.c_str(), "rb"),
                                                             &std::fclose);
  bytes.resize(file == nullptr ? 0 : std::fread(bytes.data(), 1, bytes.size(), file.get()));
  if (file == nullptr || std::ferror(file.get()) != 0) {
    return base::fail(base::ErrorCode::invalid_argument,
                      fmt::format("cannot be read: {}", std::strerror(errno)));
  }
  if (bytes.size() > kImportedBytesMax) {
    return base::fail(base::ErrorCode::invalid_argument,
                      fmt::format("is longer than {} KB", kImportedBytesMax >> 10));
  }
  OSTRAKA_ASSIGN(const std::string text, base::to_utf8(bytes));
  return without_comments(text);
}

base::Result<std::string> exact_body(const nlohmann::ordered_json& body) {
  if (!survives_encoding(body)) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "names, rules and passwords must be UTF-8");
  }
  return to_body(body);
}

class UserCommand final : public Command {
 public:
  CLI::App* declare(CLI::App& root) override {
    CLI::App* app = root.add_subcommand("user", "Manage the cluster's users and their permissions");
    app->require_subcommand(1);
    list_ = app->add_subcommand("list", "Show the users, without their password hashes");
    set_ = app->add_subcommand("set", "Create a user, or add rules to a user");
    delete_ = app->add_subcommand("delete", "Delete a user and close its connections");
    export_ = app->add_subcommand("export", "Print the users as an ACL file, with password hashes");
    import_ = app->add_subcommand("import", "Create or replace the users of an ACL file");
    for (CLI::App* each : {set_, delete_}) {
      each->add_option("name", name_, "Name of the user")->required();
    }
    set_->add_option("rules", rules_, "ACL rules; put -- before them if one begins with '-'");
    set_->add_option("--new-password-file", password_file_,
                     "File with the user's new password, which replaces its other passwords");
    import_->add_option("file", file_, "ACL file in the Redis format")->required();
    import_->add_flag("--allow-nopass", allows_nopass_,
                      "Also import enabled users who need no password");
    for (CLI::App* each : {list_, set_, delete_, export_, import_}) {
      endpoint_.declare(*each);
    }
    export_
        ->add_option("--output", output_,
                     "Write a new file that only its owner can read (default: standard output)")
        ->excludes("--json");
    list_->footer(user_footer("", "list"));
    set_->footer(user_footer(
        "The rules are those of ACL SETUSER, with keyspace=NAME, db=N and role=viewer|admin.\n"
        "A new user cannot log in without the rule 'on'.\n",
        "set shop --new-password-file pw -- on '~*' +@all -@admin db=0"));
    delete_->footer(user_footer("", "delete shop"));
    export_->footer(user_footer("", "export --output users.acl"));
    import_->footer(user_footer("Other users are kept. If one line is invalid, nothing changes.\n",
                                "import users.acl"));
    app->footer(user_footer(
        "Nodes with --aclfile ignore these users. Backups and standby clusters include them.\n",
        "set ada --new-password-file pw on role=admin"));
    return app;
  }

  int run() override {
    const base::Result<client::HttpCall> call = make_call();
    if (!call.has_value()) {
      print_error(call.error().context);
      return kExitUsage;
    }
    nlohmann::ordered_json answer;
    if (const int code = ask(endpoint_, *call, answer); code != kExitOk) {
      return code;
    }
    if (delete_->parsed() && cell(answer, "deleted") == "0") {
      print_error(fmt::format("no user is named '{}'", console::printable(name_)));
      return kExitFailed;
    }
    if (export_->count("--output") != 0) {
      return save(cell(answer, "acl_file"));
    }
    for (const auto& each : answer.value("ignored_rules", nlohmann::ordered_json::array())) {
      print_user_warning(
          fmt::format("user {}: the rule '{}' has no effect, because its name is unknown",
                      cell(each, "name"), cell(each, "rule")));
    }
    print_answer(answer);
    return kExitOk;
  }

 private:
  [[nodiscard]] int save(const std::string& acl_file) const {
    if (const base::Status saved = write_new_file(output_, acl_file, 0600); !saved.has_value()) {
      print_error(saved.error().context);
      return kExitFailed;
    }
    const auto users = std::ranges::count(acl_file, '\n');
    fmt::print("wrote {} user{} to {}\n", users, users == 1 ? "" : "s",
               console::printable(output_));
    return kExitOk;
  }

  [[nodiscard]] base::Result<client::HttpCall> make_call() const {
    if (list_->parsed()) {
      return client::HttpCall{.path = "/admin/users"};
    }
    client::HttpCall call{.method = "POST", .path = "/admin/user/export"};
    if (set_->parsed()) {
      std::vector<std::string> rules = rules_;
      if (!password_file_.empty()) {
        OSTRAKA_ASSIGN(const std::string password,
                       server::read_password("new-password-file", password_file_));
        if (const std::string warning =
                server::white_space_warning("new-password-file", password_file_, password);
            !warning.empty()) {
          print_user_warning(warning);
        }
        rules.insert(rules.end(), {"resetpass", ">" + password});
      }
      call.path = "/admin/user/set";
      OSTRAKA_ASSIGN(call.body, exact_body({{"name", name_}, {"rules", rules}}));
    } else if (delete_->parsed()) {
      call.path = "/admin/user/delete";
      OSTRAKA_ASSIGN(call.body, exact_body({{"name", name_}}));
    } else if (import_->parsed()) {
      const base::Result<std::string> text = read_acl_file(file_);
      if (!text.has_value()) {
        return base::fail(text.error().code, fmt::format("{}: {}", file_, text.error().context));
      }
      call.path = "/admin/user/import";
      OSTRAKA_ASSIGN(call.body,
                     exact_body({{"acl_file", *text}, {"allow_nopass", allows_nopass_}}));
    }
    return call;
  }

  void print_answer(const nlohmann::ordered_json& answer) const {
    if (endpoint_.json) {
      fmt::print("{}\n", answer.dump());
    } else if (list_->parsed()) {
      print_table(answer.value("users", nlohmann::ordered_json::array()),
                  {"name", "enabled", "role", "passwords", "rules"});
    } else if (export_->parsed()) {
      fmt::print("{}", cell(answer, "acl_file"));
    } else if (import_->parsed()) {
      const std::string users = cell(answer, "imported");
      fmt::print("imported {} user{} from {}\n", users, users == "1" ? "" : "s",
                 console::printable(file_));
    } else {
      fmt::print("{} user {}\n", set_->parsed() ? "set" : "deleted", console::printable(name_));
    }
  }

  AdminEndpoint endpoint_;
  std::string name_;
  std::vector<std::string> rules_;
  std::string password_file_;
  std::string file_;
  std::string output_;
  bool allows_nopass_ = false;
  CLI::App* list_ = nullptr;
  CLI::App* set_ = nullptr;
  CLI::App* delete_ = nullptr;
  CLI::App* export_ = nullptr;
  CLI::App* import_ = nullptr;
};

}  // namespace

std::unique_ptr<Command> make_user_command() { return std::make_unique<UserCommand>(); }

}  // namespace ostraka::cli
