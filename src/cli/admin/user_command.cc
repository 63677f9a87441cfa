// The subcommand `user`: manages the cluster's users through the HTTP API of any node.
#include "base/text_encoding.h"
#include "cli/admin/admin_client.h"
#include "cli/commands.h"
#include "console/printable.h"
#include "server/secrets.h"

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <cstdio>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::cli {
namespace {

// With JSON's escapes, the request must stay below the HTTP server's limit of 1 MB.
constexpr std::size_t kImportedBytesMax = std::size_t{768} << 10;

base::Result<std::string> read_acl_file(const std::string& path) {
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(std::fopen(path.c_str(), "rb"),
                                                             &std::fclose);
  std::string bytes(kImportedBytesMax + 1, '\0');
  bytes.resize(file == nullptr ? 0 : std::fread(bytes.data(), 1, bytes.size(), file.get()));
  if (file == nullptr || std::ferror(file.get()) != 0) {
    return base::fail(base::ErrorCode::invalid_argument, "cannot be read");
  }
  if (bytes.size() > kImportedBytesMax) {
    return base::fail(base::ErrorCode::invalid_argument,
                      fmt::format("is longer than {} KB", kImportedBytesMax >> 10));
  }
  return base::to_utf8(bytes);
}

// to_body() would replace other bytes, and so change a password or a pattern.
base::Result<std::string> exact_body(const nlohmann::ordered_json& body) {
  std::string text = to_body(body);
  if (nlohmann::ordered_json::parse(text, nullptr, /*allow_exceptions=*/false) != body) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "names, rules and passwords must be UTF-8");
  }
  return text;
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
    for (CLI::App* each : {list_, set_, delete_, export_, import_}) {
      endpoint_.declare(*each);
    }
    list_->footer("Example: ostraka user list");
    set_->footer(
        "The rules are those of ACL SETUSER, with keyspace=NAME, db=N and role=viewer|admin.\n"
        "Example: ostraka user set shop --new-password-file pw -- on '~*' +@all -@admin db=0");
    delete_->footer("Example: ostraka user delete shop");
    export_->footer("Example: ostraka user export > users.acl");
    import_->footer(
        "Other users are kept. If one line is invalid, nothing changes.\n"
        "Example: ostraka user import users.acl");
    app->footer(
        "Nodes with --aclfile ignore these users. Backups and standby clusters do not include\n"
        "them: use export and import.\n"
        "Exit codes: 0 success, 1 rejected, 3 no server or leader, 4 outcome unknown.\n"
        "Examples:\n"
        "  ostraka user set ada --new-password-file pw on role=admin\n"
        "  ostraka user list --user ada --password-file pw");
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
    print_answer(answer);
    return kExitOk;
  }

 private:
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
      OSTRAKA_ASSIGN(call.body, exact_body({{"acl_file", *text}}));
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
      fmt::print("imported {}\n", console::printable(file_));
    } else {
      fmt::print("{} user {}\n", set_->parsed() ? "set" : "deleted", console::printable(name_));
    }
  }

  AdminEndpoint endpoint_;
  std::string name_;
  std::vector<std::string> rules_;
  std::string password_file_;
  std::string file_;
  CLI::App* list_ = nullptr;
  CLI::App* set_ = nullptr;
  CLI::App* delete_ = nullptr;
  CLI::App* export_ = nullptr;
  CLI::App* import_ = nullptr;
};

}  // namespace

std::unique_ptr<Command> make_user_command() { return std::make_unique<UserCommand>(); }

}  // namespace ostraka::cli
