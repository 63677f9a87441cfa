#include "cli/admin/cache_flags.h"

#include "cli/admin/admin_client.h"
#include "codec/command/cache_text.h"

#include <fmt/format.h>

namespace ostraka::cli {

void CacheFlags::declare(CLI::App& app) {
  const auto to_bytes = [](std::string& text) {
    const auto bytes = codec::parse_memory_value(text == "off" ? "0" : text);
    if (!bytes.has_value()) {
      return fmt::format("{} is invalid: expected off or a size, such as 500mb or 2gb", text);
    }
    text = std::to_string(*bytes);
    return std::string();
  };
  const auto check_policy = [](const std::string& text) {
    return codec::parse_eviction_policy(text).has_value()
               ? std::string()
               : fmt::format("{} is invalid: expected one of {}", text,
                             codec::kEvictionPolicyNames);
  };
  app.add_option("--maxmemory", bytes_,
                 "Limit on the size of all keys and values: 500mb, 2gb, or off (default: off)")
      ->type_name("SIZE")
      ->transform(CLI::Validator(to_bytes, ""));
  app.add_option("--maxmemory-policy", policy_,
                 fmt::format("Which keys are deleted above --maxmemory, as in Redis: {} (default: "
                             "noeviction, which refuses writes instead)",
                             codec::kEvictionPolicyNames))
      ->type_name("POLICY")
      ->check(CLI::Validator(check_policy, ""));
}

void CacheFlags::add_to(nlohmann::ordered_json& body) const {
  if (bytes_.has_value()) {
    body["maxmemory"] = *bytes_;
  }
  if (policy_.has_value()) {
    body["maxmemory_policy"] = *policy_;
  }
}

void print_size_limit(const nlohmann::ordered_json& keyspace) {
  if (!keyspace.contains("maxmemory")) {
    return;
  }
  const std::string limit = cell(keyspace, "maxmemory");
  std::string text = fmt::format("{}, policy {}", limit == "0" ? "off" : limit + " bytes",
                                 cell(keyspace, "maxmemory_policy"));
  if (keyspace.contains("used_bytes")) {
    const bool is_exact = keyspace.value("used_bytes_exact", nlohmann::ordered_json()) == true;
    text += fmt::format("; {}{} bytes used, {} keys evicted", is_exact ? "" : "at least ",
                        cell(keyspace, "used_bytes"), cell(keyspace, "evicted_keys"));
    if (cell(keyspace, "full_shards") != "0") {
      text += fmt::format("; shards that refuse writes: {}", cell(keyspace, "full_shards"));
    }
  }
  fmt::print("size limit: {}\n", text);
}

}  // namespace ostraka::cli
