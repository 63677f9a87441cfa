#include "cluster/web_console/origin_policy.h"

#include "gateway/resp/command_table.h"

#include <algorithm>
#include <string_view>

namespace ostraka::web_console {
namespace {

using gateway::resp::equals_ignoring_case;

// True for an empty value too, which a script can set.
bool has_header(const codec::HttpRequest& request, std::string_view name) {
  return std::ranges::any_of(request.headers, [name](const auto& header) {
    return equals_ignoring_case(header.first, name);
  });
}

bool is_cross_origin(const codec::HttpRequest& request) {
  // Preferred, because it stays correct behind a proxy that rewrites Host.
  if (const std::string_view site = request.header("Sec-Fetch-Site"); !site.empty()) {
    return site != "same-origin" && site != "none";
  }
  if (!has_header(request, "Origin")) {
    return false;
  }
  const std::string_view origin = request.header("Origin");
  const std::size_t scheme = origin.find("://");
  return scheme == std::string_view::npos ||
         !equals_ignoring_case(origin.substr(scheme + 3), request.header("Host"));
}

// A same-origin GET over plain HTTP has neither Origin nor Sec-Fetch-Site, but a script cannot
// remove Accept-Language. Node.js sends that header too, but with Sec-Fetch-Mode, which a browser
// never sends without Sec-Fetch-Site.
bool is_from_browser(const codec::HttpRequest& request) {
  return has_header(request, "Origin") || has_header(request, "Sec-Fetch-Site") ||
         (has_header(request, "Accept-Language") && !has_header(request, "Sec-Fetch-Mode"));
}

// Whether no DNS server decides what the host refers to.
bool is_fixed_host(std::string_view host) {
  if (host.starts_with('[')) {
    return true;
  }
  host = host.substr(0, host.find(':'));
  return equals_ignoring_case(host, "localhost") ||
         (!host.empty() && host.find_first_not_of("0123456789.") == std::string_view::npos);
}

}  // namespace

std::string origin_objection(const codec::HttpRequest& request, bool is_open) {
  const std::string_view path = request.path;
  // Probes and scrapers may look like browsers. These paths change nothing and reveal no keys.
  if (path == "/health" || path == "/ready" || path == "/metrics") {
    return {};
  }
  const bool is_link = request.method == "GET" && (path == "/" || path == "/status") &&
                       request.header("Sec-Fetch-Mode") == "navigate";
  if (!is_link && is_cross_origin(request)) {
    return "requests from other origins are rejected";
  }
  if (is_open && is_from_browser(request) && !is_fixed_host(request.header("Host"))) {
    return "a node without a password answers browsers only at an IP address or at localhost: use "
           "such an address, or set a password (--requirepass-file)";
  }
  return {};
}

}  // namespace ostraka::web_console
