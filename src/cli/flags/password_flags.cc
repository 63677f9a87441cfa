#include "cli/flags/password_flags.h"

#include "node/server/secrets.h"

#include <cstdio>

namespace ostraka::cli {
namespace {

void add_secret(CLI::App& app, const char* flag, const std::string& variable,
                const std::string& what, std::string& password) {
  app.add_option(std::string("--") + flag, password,
                 what + " (or " + variable + "); visible to other users in the process list")
      ->envname(variable);
  // Declared after the password flag, so that the file takes precedence.
  app.add_option_function<std::string>(
      std::string("--") + flag + "-file",
      [&password, flag](const std::string& path) {
        const std::string name = std::string(flag) + "-file";
        const base::Result<std::string> read = server::read_password(name.c_str(), path);
        if (!read.has_value()) {
          throw CLI::ValidationError(read.error().context);
        }
        password = *read;
        if (const std::string warning = server::white_space_warning(name.c_str(), path, password);
            !warning.empty()) {
          std::fputs(("ostraka: warning: " + warning + "\n").c_str(), stderr);
        }
      },
      "File that contains the password on a single line");
}

}  // namespace

void add_password_flags(CLI::App& app, std::string& password) {
  add_secret(app, "password", "OSTRAKA_PASSWORD", "Cluster password", password);
}

void add_http_password_flags(CLI::App& app, std::string& password) {
  add_secret(app, "http-password", "OSTRAKA_HTTP_PASSWORD",
             "Password of the HTTP port, if it differs from --password", password);
}

void add_user_flag(CLI::App& app, std::string& user) {
  app.add_option("--user", user,
                 "User to log in as (or OSTRAKA_USER); at the HTTP port it needs a role")
      ->envname("OSTRAKA_USER");
}

}  // namespace ostraka::cli
