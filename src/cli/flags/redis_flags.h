// How the tools that speak the Redis protocol reach a cluster: --endpoint, credentials, TLS.
//
// Threads: one. Where something is wrong a line is printed, and the exit code returned.
#pragma once

#include "cli/flags/tls_flags.h"
#include "client/redis_client.h"
#include "client/redis_server.h"

#include <CLI/CLI.hpp>

#include <string>
#include <vector>

namespace ostraka::cli {

class RedisFlags {
 public:
  // This object outlives the parsing.
  void declare(CLI::App& app);
  // What they say, before anything is done.
  [[nodiscard]] int load();
  [[nodiscard]] const TlsFlags& tls() const { return tls_; }
  // After connect(): the endpoint that answered.
  [[nodiscard]] const client::RedisServer& server() const { return server_; }
  // Requires load(). Tries the endpoints in order until one answers.
  [[nodiscard]] int connect(client::RedisClient& client);
  // About a call that got no answer.
  void print_error(const base::Error& error) const;

 private:
  std::string endpoints_ = "127.0.0.1:6379";
  std::string user_;
  std::string password_;
  std::vector<client::RedisServer> candidates_;
  client::RedisServer server_;
  TlsFlags tls_;
};

}  // namespace ostraka::cli
