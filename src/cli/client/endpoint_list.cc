#include "cli/client/endpoint_list.h"

#include "cli/client/redis_server.h"
#include "cluster/membership/members.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

namespace ostraka::client {
namespace {

struct Scheme {
  std::string_view prefix;
  PortKind kind;
  bool uses_tls;
};
constexpr Scheme kSchemes[] = {{"redis://", PortKind::redis, false},
                               {"rediss://", PortKind::redis, true},
                               {"http://", PortKind::http, false},
                               {"https://", PortKind::http, true}};

std::string_view without_blanks(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
  return text.substr(0, text.find_last_not_of(" \t\r\n") + 1);
}

std::optional<ListedEndpoint> parse_endpoint(std::string_view text, const Scheme* scheme) {
  if (scheme == nullptr) {
    const bool is_address =
        !text.contains('/') && !text.contains('@') && cluster::is_valid_address(std::string(text));
    return is_address ? std::optional(ListedEndpoint{.address = std::string(text)}) : std::nullopt;
  }
  // All four schemes have the same syntax after the prefix.
  auto server = parse_redis_url(fmt::format("redis://{}", text.substr(scheme->prefix.size())));
  if (!server.has_value()) {
    return std::nullopt;
  }
  return ListedEndpoint{.address = std::move(server->address),
                        .uses_tls = scheme->uses_tls,
                        .user = std::move(server->user),
                        .password = std::move(server->password)};
}

}  // namespace

base::Result<std::vector<ListedEndpoint>> parse_endpoints(std::string_view list, PortKind kind,
                                                          std::string_view flag) {
  const bool is_redis = kind == PortKind::redis;
  const char* const example = is_redis ? "127.0.0.1:6379 or redis://127.0.0.1:6379"
                                       : "127.0.0.1:8379 or http://127.0.0.1:8379";
  // A password may contain a comma, so nothing before the last '@' is shown.
  const std::size_t at = list.rfind('@');
  const std::string shown =
      at == std::string_view::npos ? std::string(list) : fmt::format("...{}", list.substr(at));
  std::vector<ListedEndpoint> endpoints;
  const std::string entries = std::string(list) + (list.empty() ? " " : "");
  for (const auto part : std::views::split(entries, ',')) {
    const std::string_view text = without_blanks({part.begin(), part.end()});
    const auto* scheme = std::ranges::find_if(
        kSchemes, [text](const Scheme& each) { return text.starts_with(each.prefix); });
    scheme = scheme == std::end(kSchemes) ? nullptr : scheme;
    std::optional<ListedEndpoint> endpoint = parse_endpoint(text, scheme);
    if (!endpoint.has_value()) {
      return base::fail(
          base::ErrorCode::invalid_argument,
          fmt::format(
              "{} '{}' is not a HOST:PORT, a URL without a path, or a list of them (example: {})",
              flag, shown, example));
    }
    if (scheme == nullptr || scheme->kind == kind) {
      endpoints.push_back(*std::move(endpoint));
    }
  }
  if (endpoints.empty()) {
    return base::fail(base::ErrorCode::invalid_argument,
                      fmt::format("{} '{}' names only {} ports, but this command needs the {} "
                                  "address of a node (example: {})",
                                  flag, shown, is_redis ? "HTTP" : "Redis",
                                  is_redis ? "Redis" : "HTTP", example));
  }
  return endpoints;
}

}  // namespace ostraka::client
