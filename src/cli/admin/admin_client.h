// The client of the HTTP admin API, and the formatting of its replies.
//
// Calls block. Errors are printed here and returned as exit codes. Threads: one.
#pragma once

#include "cli/client/endpoint_errors.h"
#include "cli/client/http_client.h"
#include "cli/flags/tls_flags.h"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <string>
#include <vector>

namespace ostraka::cli {

struct AdminEndpoint {
  std::string address = "127.0.0.1:8379";  // as given: may be a list, or URLs
  std::string user;                        // empty: the password is the node's
  std::string password;
  TlsFlags tls;
  bool json = false;

  void declare(CLI::App& app);
};

struct Answer {
  int code = 0;  // the exit code
  nlohmann::ordered_json json = {};
  std::string error_message = {};  // set on failure
};

[[nodiscard]] Answer request_quietly(const AdminEndpoint& endpoint, client::HttpCall call);
// Fills `out`, or prints the error and returns its exit code.
[[nodiscard]] int ask(const AdminEndpoint& endpoint, client::HttpCall call,
                      nlohmann::ordered_json& out);

// As client::http_call(), and logs in as `user` unless that is empty.
[[nodiscard]] base::Result<client::HttpAnswer> http_call_as(const std::string& user,
                                                            const std::string& address,
                                                            const client::HttpCall& call,
                                                            base::Duration limit);

// The message for HTTP status 401. `flag` is the flag that sets the password.
[[nodiscard]] std::string password_error(const std::string& address, bool was_given,
                                         const char* flag);

// Serializes a request body as UTF-8, although flags may contain any bytes.
[[nodiscard]] std::string to_body(const nlohmann::ordered_json& body);
// Flattens values for a table: lists become "a,b", and objects become "a=1,b=2".
[[nodiscard]] nlohmann::ordered_json flat(nlohmann::ordered_json rows);
// A field as text, or "-" if it is missing.
[[nodiscard]] std::string cell(const nlohmann::ordered_json& row, const char* key);
void print_table(const nlohmann::ordered_json& rows, const std::vector<const char*>& columns);

}  // namespace ostraka::cli
