// The subcommand `revocation`: shows the certificates of removed members, and allows them again.
#include "cli/admin/admin_client.h"
#include "cli/commands.h"

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cctype>
#include <string>

namespace ostraka::cli {
namespace {

constexpr const char* kRevocationExitCodes =
    "Exit codes: 0 success, 1 rejected or not found, 2 invalid flags, 3 no server or leader,\n"
    "4 outcome unknown.\n";

// OpenSSL and browsers print a fingerprint in capitals and with colons. A name stays unchanged.
std::string as_stored(const std::string& name) {
  constexpr std::size_t kDigits = 64;
  std::string digits = name;
  std::erase(digits, ':');
  std::ranges::transform(digits, digits.begin(),
                         [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
  const bool is_fingerprint =
      digits.size() == kDigits && digits.find_first_not_of("0123456789abcdef") == std::string::npos;
  return is_fingerprint ? digits : name;
}

class RevocationCommand final : public Command {
 public:
  CLI::App* declare(CLI::App& root) override {
    CLI::App* app =
        root.add_subcommand("revocation", "Manage the revoked certificates of removed members");
    app->require_subcommand(1);
    CLI::App* list = app->add_subcommand("list", "Show the revoked certificates");
    delete_ = app->add_subcommand("delete", "Allow a revoked certificate to join again");
    delete_->add_option("name", name_, "Name of the removed member, or a SHA-256 fingerprint")
        ->required();
    endpoint_.declare(*list);
    endpoint_.declare(*delete_);
    list->footer(fmt::format("{}Example: ostraka revocation list", kRevocationExitCodes));
    delete_->footer(fmt::format("{}Example: ostraka revocation delete n3", kRevocationExitCodes));
    app->footer(fmt::format(
        "With --peer-tls, removing a member revokes its certificates, unless another member uses\n"
        "them.\n"
        "{}Example: ostraka revocation list",
        kRevocationExitCodes));
    return app;
  }

  int run() override {
    client::HttpCall call{.path = "/admin/revocations"};
    if (delete_->parsed()) {
      call = {.method = "POST",
              .path = "/admin/revocation/delete",
              .body = to_body({{"name", as_stored(name_)}})};
    }
    nlohmann::ordered_json answer;
    const int code = ask(endpoint_, call, answer);
    if (code == kExitOk && endpoint_.json) {
      fmt::print("{}\n", answer.dump());
    } else if (code == kExitOk) {
      fmt::print("{}", delete_->parsed() ? "these certificates may join again:\n" : "");
      print_table(answer.value(delete_->parsed() ? "deleted" : "revocations",
                               nlohmann::ordered_json::array()),
                  {"name", "id", "sha256"});
    }
    return code;
  }

 private:
  AdminEndpoint endpoint_;
  std::string name_;
  CLI::App* delete_ = nullptr;
};

}  // namespace

std::unique_ptr<Command> make_revocation_command() { return std::make_unique<RevocationCommand>(); }

}  // namespace ostraka::cli
