// The credential flags of the client commands: --password, --password-file and OSTRAKA_PASSWORD.
#pragma once

#include <CLI/CLI.hpp>

#include <string>

namespace ostraka::cli {

// `password` must outlive the parsing. The file is read during parsing and overrides the other
// sources.
void add_password_flags(CLI::App& app, std::string& password);
// --http-password, --http-password-file and OSTRAKA_HTTP_PASSWORD, for a tool that uses both ports.
void add_http_password_flags(CLI::App& app, std::string& password);
// --user and OSTRAKA_USER.
void add_user_flag(CLI::App& app, std::string& user);

}  // namespace ostraka::cli
