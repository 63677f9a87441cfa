// How the tools get the credentials for a cluster: --password, --password-file, OSTRAKA_PASSWORD.
#pragma once

#include <CLI/CLI.hpp>

#include <string>

namespace ostraka::cli {

// `password` outlives the parsing. A file is read while the flags are, and goes before the rest.
void add_password_flags(CLI::App& app, std::string& password);
// --http-password, --http-password-file and OSTRAKA_HTTP_PASSWORD, for a tool that uses both ports.
void add_http_password_flags(CLI::App& app, std::string& password);
// --user and OSTRAKA_USER.
void add_user_flag(CLI::App& app, std::string& user);

}  // namespace ostraka::cli
