// How commands ask a cluster over HTTP, and show what it answers.
//
// Blocking; for one thread. Errors are complained about here and come back as exit codes.
#pragma once

#include "cli/flags/tls_flags.h"
#include "client/endpoint_errors.h"
#include "client/http_client.h"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <string>
#include <vector>

namespace ostraka::cli {

struct AdminEndpoint {
  std::string address = "127.0.0.1:8379";  // as given: perhaps a list, or URLs
  std::string user;                        // accepted so that one set of flags serves all commands
  std::string password;
  TlsFlags tls;
  bool json = false;

  void declare(CLI::App& app);
};

struct Answer {
  int code = 0;  // to exit with
  nlohmann::ordered_json json = {};
  std::string error_message = {};  // when it is an error
};

[[nodiscard]] Answer request_quietly(const AdminEndpoint& endpoint, client::HttpCall call);
// Prints the error and gives its exit code, or fills `out`.
[[nodiscard]] int ask(const AdminEndpoint& endpoint, client::HttpCall call,
                      nlohmann::ordered_json& out);

// About a reply with status 401; `flag` is the one that gives the password.
[[nodiscard]] std::string password_error(const std::string& address, bool was_given,
                                         const char* flag);

// Flags may hold any bytes; a body is UTF-8.
[[nodiscard]] std::string to_body(const nlohmann::ordered_json& body);
// For a table: lists become "a,b"; objects "a=1,b=2".
[[nodiscard]] nlohmann::ordered_json flat(nlohmann::ordered_json rows);
// A field as text; "-" when there is none.
[[nodiscard]] std::string cell(const nlohmann::ordered_json& row, const char* key);
void print_table(const nlohmann::ordered_json& rows, const std::vector<const char*>& columns);

}  // namespace ostraka::cli
