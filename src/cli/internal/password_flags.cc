#include "cli/internal/password_flags.h"

#include "server/secrets.h"

#include <cstdio>

namespace ostraka::cli {

void add_password_flags(CLI::App& app, std::string& password) {
  app.add_option("--password", password,
                 "Password of the cluster (or OSTRAKA_PASSWORD); other users can see it in the "
                 "list of processes")
      ->envname("OSTRAKA_PASSWORD");
  // Declared behind it, so that its callback has the last word.
  app.add_option_function<std::string>(
      "--password-file",
      [&password](const std::string& path) {
        const base::Result<std::string> read = server::read_password("password-file", path);
        if (!read.has_value()) {
          throw CLI::ValidationError(read.error().context);
        }
        password = *read;
        if (const std::string warning =
                server::white_space_warning("password-file", path, password);
            !warning.empty()) {
          std::fputs(("ostraka: warning: " + warning + "\n").c_str(), stderr);
        }
      },
      "File whose one line is the password");
}

}  // namespace ostraka::cli
