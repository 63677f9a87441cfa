// Test doubles: an HTTP client that replies from a script, and an environment in memory.
#pragma once

#include "platform/object_store/s3/environment.h"
#include "platform/object_store/s3/http.h"

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::object_store {

struct HttpScript {
  std::deque<base::Result<HttpReply>> replies;  // after the last, the server is down
  std::vector<HttpRequest> requests;            // without their bodies
  std::vector<std::string> lines;               // of the requests: method, path and query
  std::string last_body;
};

class ScriptedHttp final : public HttpClient {
 public:
  explicit ScriptedHttp(HttpScript& script) : script_(script) {}

  base::Result<HttpReply> send(const HttpRequest& request) override {
    script_.requests.emplace_back(request).body = {};
    script_.lines.push_back(request.method + " " + request.path + "?" + request.query +
                            (request.headers.contains("if-none-match") ? " if new" : ""));
    script_.last_body = request.body;
    if (script_.replies.empty()) {
      return base::fail(base::ErrorCode::connection_closed, "down");
    }
    base::Result<HttpReply> reply = std::move(script_.replies.front());
    script_.replies.pop_front();
    return reply;
  }

 private:
  HttpScript& script_;
};

struct ScriptedEnvironment {
  // The result refers to this object.
  S3Environment get() {
    return {.variable = [this](const char* name) { return variables[name]; },
            .read_file = [this](const std::string& path) -> std::optional<std::string> {
              return files.contains(path) ? std::optional(files[path]) : std::nullopt;
            },
            .run = [this](const std::string& command) { return outputs[command]; },
            .now = [this] { return base::WallTime::from_milliseconds(now_ms); }};
  }

  std::map<std::string, std::string> variables{{"HOME", "/h"}};
  std::map<std::string, std::string> files;
  std::map<std::string, std::string> outputs;  // by command
  std::int64_t now_ms = 0;
};

}  // namespace ostraka::object_store
