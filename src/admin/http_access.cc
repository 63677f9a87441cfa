#include "admin/http_access.h"

#include "cluster/json_text.h"

#include <nlohmann/json.hpp>

#include <utility>

namespace ostraka::admin {
namespace {

using gateway::http::Request;
using gateway::http::Responder;

// Compares in constant time, so that timing does not reveal the first differing byte.
bool is_authorised(const Request& request, const std::string& password) {
  if (password.empty()) {
    return true;
  }
  const std::string expected = "Bearer " + password;
  const std::string_view given = request.header("Authorization");
  unsigned difference = given.size() == expected.size() ? 0U : 1U;
  for (std::size_t i = 0; i < expected.size(); ++i) {
    const char other = i < given.size() ? given[i] : '\0';
    difference |= static_cast<unsigned char>(expected[i] ^ other);
  }
  return difference == 0;
}

// If it returns false, it has already sent an error response.
bool may_administer(const HttpAccess::Parts& node, const Request& request, Responder& responder) {
  if (!is_authorised(request, node.password)) {
    respond_error(responder, 401, "unauthenticated",
                  "send 'Authorization: Bearer' with the password of --requirepass");
    return false;
  }
  // Prevents cross-site request forgery: any web page can make a browser send this request to a
  // reachable node. Browsers add an Origin header, and without a password nothing else stops it.
  if (node.password.empty() && request.method == "POST" && !request.header("Origin").empty()) {
    respond_error(responder, 403, "permission_denied",
                  "requests from web pages are accepted only with a password (--requirepass-file)");
    return false;
  }
  return true;
}

}  // namespace

void respond_error(Responder& responder, int status, const std::string& code,
                   const std::string& text) {
  gateway::http::Response response{
      .status = status,
      .content_type = "application/json",
      .body = cluster::to_text(nlohmann::ordered_json{{"error", code}, {"text", text}}) + "\n"};
  if (status == 401) {
    response.headers.emplace_back("WWW-Authenticate", "Bearer realm=\"ostraka\"");
  }
  responder.respond(response);
}

gateway::http::Handler HttpAccess::guard(Role /*needed*/, Handler handler) const {
  return [parts = parts_, next = std::move(handler)](const Request& request,
                                                     Responder responder) mutable {
    if (may_administer(parts, request, responder)) {
      next(request, std::move(responder), {.user = "default", .role = Role::admin});
    }
  };
}

}  // namespace ostraka::admin
