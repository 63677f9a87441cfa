#include "cluster/web_console/pages.h"

#include <algorithm>
#include <string>

namespace ostraka::web_console {
namespace {

// Trusted Types make the browser refuse every API that would parse a string as HTML.
constexpr const char* kContentPolicy =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
    "require-trusted-types-for 'script'; trusted-types 'none'";

const char* content_type_of(std::string_view name) {
  if (name.ends_with(".js")) {
    return "text/javascript; charset=utf-8";
  }
  if (name.ends_with(".css")) {
    return "text/css; charset=utf-8";
  }
  return name.ends_with(".svg") ? "image/svg+xml" : "text/html; charset=utf-8";
}

gateway::http::Response asset_response(std::string_view name) {
  const std::span<const Asset> assets = all_assets();
  const auto asset = std::ranges::find(assets, name, &Asset::name);
  if (asset == assets.end()) {
    return {.status = 404, .body = "no such page\n"};
  }
  return {.status = 200,
          .content_type = content_type_of(name),
          .body = std::string(asset->text),
          .headers = {{"Cache-Control", "no-store"},
                      {"Content-Security-Policy", kContentPolicy},
                      {"Referrer-Policy", "same-origin"},
                      {"X-Content-Type-Options", "nosniff"}}};
}

}  // namespace

void add_pages(gateway::http::Server& server) {
  using gateway::http::Request;
  using gateway::http::Responder;
  server.route("GET", "/", [](const Request&, Responder responder) {
    responder.respond(asset_response("index.html"));
  });
  server.route("GET", "/console/", [](const Request& request, Responder responder) {
    responder.respond(asset_response(request.path.substr(std::string_view("/console/").size())));
  });
}

}  // namespace ostraka::web_console
