// Resolves and validates the settings for Sentinel clients.
#include "node/server/flags.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

namespace ostraka::server {
namespace {

constexpr std::size_t kSentinelNamesMax = 64;

// Events separate names and hosts by spaces.
bool is_sentinel_word(const std::string& word) {
  constexpr std::size_t kBytesMax = 255;
  return !word.empty() && word.size() <= kBytesMax &&
         std::ranges::all_of(word, [](char c) { return c > ' ' && c <= '~'; });
}

base::Status refuse_sentinel_flag(std::string context) {
  return base::fail(base::ErrorCode::invalid_argument, std::move(context));
}

base::Status resolve_announced_address(const std::string& given, Settings& out) {
  const bool has_port = cluster::is_valid_address(given);
  const bool is_host = !given.contains(':') || (given.starts_with('[') && given.ends_with(']'));
  if (!is_sentinel_word(given) || given.ends_with(":0") || (!has_port && !is_host)) {
    return refuse_sentinel_flag(fmt::format(
        "--sentinel-announce '{}' is neither HOST nor HOST:PORT (example: db1.example.com:6379)",
        given));
  }
  if (has_port && !out.redis.empty() && !out.tls.redis.empty()) {
    return refuse_sentinel_flag(
        "--sentinel-announce has one port, but --redis and --redis-tls are both open: give only "
        "the host, or set --redis off");
  }
  out.sentinel_announce = given;
  return {};
}

}  // namespace

base::Status resolve_sentinel(const Flags& flags, Settings& out) {
  const std::string roles = flags.sentinel_roles.value_or("off");
  if (roles != "on" && roles != "off") {
    return refuse_sentinel_flag(fmt::format("--sentinel-roles '{}': expected on or off", roles));
  }
  out.sentinel_roles = roles == "on";
  if (!flags.sentinel_name.has_value()) {
    if (out.sentinel_roles) {
      return refuse_sentinel_flag("--sentinel-roles requires --sentinel-name");
    }
    return flags.sentinel_announce.has_value()
               ? refuse_sentinel_flag("--sentinel-announce requires --sentinel-name")
               : base::Status();
  }
  const std::string& list = *flags.sentinel_name;
  for (std::size_t begin = 0; begin <= list.size();) {
    const std::size_t end = std::min(list.find(',', begin), list.size());
    std::string name = list.substr(begin, end - begin);
    if (!is_sentinel_word(name) || std::ranges::count(out.sentinel_names, name) != 0 ||
        out.sentinel_names.size() == kSentinelNamesMax) {
      return refuse_sentinel_flag(
          fmt::format("--sentinel-name '{}': expected up to {} different names without spaces, "
                      "separated by commas (example: mymaster)",
                      list, kSentinelNamesMax));
    }
    out.sentinel_names.push_back(std::move(name));
    begin = end + 1;
  }
  return flags.sentinel_announce.has_value()
             ? resolve_announced_address(*flags.sentinel_announce, out)
             : base::Status();
}

}  // namespace ostraka::server
