#include "platform/object_store/s3/environment.h"

#include "base/text/text_encoding.h"
#include "platform/object_store/s3/credentials/shell_command.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <utility>

namespace ostraka::object_store {
namespace {

constexpr std::size_t kProfileFileBytesMax = std::size_t{1} << 20;

std::string_view without_spaces(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
  return text.substr(0, text.find_last_not_of(" \t") + 1);
}

std::string in_lower_case(std::string_view text) {
  std::string out(text);
  std::ranges::transform(out, out.begin(), [](unsigned char c) { return std::tolower(c); });
  return out;
}

std::string_view without_comment(std::string_view line) {
  char quote = 0;
  for (std::size_t at = 0; at < line.size(); ++at) {
    const char c = line[at];
    if (quote != 0) {
      quote = c == quote ? '\0' : quote;
    } else if (c == '"' || c == '\'') {
      quote = c;
    } else if ((c == '#' || c == ';') && (at == 0 || line[at - 1] == ' ' || line[at - 1] == '\t')) {
      return line.substr(0, at);
    }
  }
  return line;
}

// A title of the config file is quoted as in a shell. Returns its words with single spaces.
std::string unquoted(std::string_view title) {
  std::string out;
  char quote = 0;
  for (std::size_t at = 0; at < title.size(); ++at) {
    const char c = title[at];
    if (c == '\\' && quote != '\'' && at + 1 < title.size()) {
      out += title[++at];
    } else if (quote == 0 ? c == '"' || c == '\'' : c == quote) {
      quote = quote == 0 ? c : '\0';
    } else if (quote != 0 || (c != ' ' && c != '\t')) {
      out += c;
    } else if (!out.ends_with(' ')) {
      out += ' ';
    }
  }
  return out;
}

// The sections of one file. Those of profiles have the title "profile NAME" in both files.
class ProfileFile {
 public:
  explicit ProfileFile(bool is_config) : is_config_(is_config) {}

  // Returns false if the line is malformed.
  bool add_line(std::string_view raw) {
    const std::size_t indent = raw.find_first_not_of(" \t");
    const std::string_view line = without_spaces(without_comment(raw));
    if (line.empty()) {
      return true;
    }
    if (line.starts_with('[') && line.contains(']')) {
      begin_section(without_spaces(line.substr(1, line.rfind(']') - 1)));
      return true;
    }
    if (title_.empty()) {
      return false;
    }
    Profile& section = sections_[title_];
    const std::size_t delimiter = line.find_first_of("=:");
    const bool is_indented = !last_.empty() && indent > last_indent_;
    const bool is_nested = is_indented && section[last_].empty();
    // Any other indented setting counts, because ignoring an endpoint would send the data to AWS.
    if (is_indented && !is_nested &&
        (delimiter == std::string_view::npos || last_ == "credential_process")) {
      section[last_] += " " + std::string(line);
      return true;
    }
    if (delimiter == std::string_view::npos) {
      return false;
    }
    const std::string name = in_lower_case(without_spaces(line.substr(0, delimiter)));
    section[is_nested ? last_ + "." + name : name] = without_spaces(line.substr(delimiter + 1));
    if (!is_nested) {
      last_ = name;
      last_indent_ = indent;
    }
    return true;
  }

  // Every section inherits the settings of [DEFAULT].
  [[nodiscard]] std::optional<Profile> section(const std::string& title) const {
    if (!sections_.contains(title)) {
      return std::nullopt;
    }
    Profile out = sections_.at(title);
    if (const auto shared = sections_.find("DEFAULT"); shared != sections_.end()) {
      out.insert(shared->second.begin(), shared->second.end());
    }
    return out;
  }

 private:
  void begin_section(std::string_view written) {
    const bool is_bare_name = written != "DEFAULT" && (!is_config_ || written == "default");
    title_ = is_bare_name ? "profile " + std::string(written) : unquoted(written);
    last_.clear();
    Profile& section = sections_[title_];
    // Of [default] and [profile default], only the later counts.
    if (title_ == "profile default" && std::exchange(default_as_written_, written) != written) {
      section.clear();
    }
  }

  bool is_config_;
  std::map<std::string, Profile> sections_;
  std::string title_;
  std::string default_as_written_;
  std::string last_;  // the name of the last setting that is not nested
  std::size_t last_indent_ = 0;
};

// Expands "~/", "$NAME" and "${NAME}". No shell has done that for a service's variables.
std::string expanded(const S3Environment& environment, std::string path) {
  if (path.starts_with("~/")) {
    path.replace(0, 1, "$HOME");
  }
  for (std::size_t at = path.find('$'); at != std::string::npos; at = path.find('$', at)) {
    const std::size_t braces = path[at + 1] == '{' ? 1 : 0;
    const std::size_t begin = at + 1 + braces;
    std::size_t end = begin;
    while (end < path.size() && has_only({&path[end], 1}, "_")) {
      ++end;
    }
    const std::string value = environment.variable(path.substr(begin, end - begin).c_str());
    if (!value.empty()) {
      path.replace(at, end + braces - at, value);
    }
    at += std::max<std::size_t>(value.size(), 1);
  }
  return path;
}

base::Result<ProfileFile> read_sections(const S3Environment& environment, bool is_config) {
  const std::string home = environment.variable("HOME");
  const std::string path = first_of(
      {expanded(environment, environment.variable(is_config ? "AWS_CONFIG_FILE"
                                                            : "AWS_SHARED_CREDENTIALS_FILE")),
       home.empty() ? "" : home + (is_config ? "/.aws/config" : "/.aws/credentials")});
  OSTRAKA_ASSIGN(const auto bytes, environment.read_file(path));
  const base::Result<std::string> decoded = base::to_utf8(bytes.value_or(""));
  if (!decoded.has_value()) {
    return bad_setting(fmt::format("{}: {}", path, decoded.error().context));
  }
  ProfileFile file(is_config);
  std::string_view text = *decoded;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::size_t end = std::min(text.find_first_of("\r\n"), text.size());
    if (!file.add_line(text.substr(0, end))) {
      return bad_setting(
          fmt::format("{}: line {}: expected [PROFILE] or NAME = VALUE", path, number));
    }
    text.remove_prefix(std::min(end + (text.substr(end).starts_with("\r\n") ? 2 : 1), text.size()));
  }
  return file;
}

void erase_keys(Profile& profile) {
  for (const char* name :
       {"aws_access_key_id", "aws_secret_access_key", "aws_session_token", "aws_security_token"}) {
    profile.erase(name);
  }
}

// A group of regions with its own domains.
struct Partition {
  std::string_view region_prefix;
  std::string_view domain;
  std::string_view dual_stack_domain;  // S3 does not use it
};
constexpr auto kPartitions = std::to_array<Partition>({
    {"cn-", "amazonaws.com.cn", "api.amazonwebservices.com.cn"},
    {"eusc-", "amazonaws.eu", "api.amazonwebservices.eu"},
    {"us-iso-", "c2s.ic.gov", "api.aws.ic.gov"},
    {"us-isob-", "sc2s.sgov.gov", "api.aws.scloud"},
    {"eu-isoe-", "cloud.adc-e.uk", "api.cloud-aws.adc-e.uk"},
    {"us-isof-", "csp.hci.ic.gov", "api.aws.hci.ic.gov"},
    {"us-gov-", "amazonaws.com", "api.aws"},
    {"", "amazonaws.com", "api.aws"},
});

base::Result<std::optional<std::string>> read_profile_file(const std::string& path) {
  if (std::error_code unused; !std::filesystem::exists(path, unused)) {
    return std::nullopt;
  }
  std::ifstream file(path, std::ios::binary);
  std::string text(kProfileFileBytesMax + 1, '\0');
  file.read(text.data(), static_cast<std::streamsize>(text.size()));
  if (!file.eof()) {
    return bad_setting(path + " cannot be read, or is larger than 1 MiB");
  }
  text.resize(static_cast<std::size_t>(file.gcount()));
  return text;
}

}  // namespace

S3Environment process_environment(base::Duration command_limit) {
  return {.variable =
              [](const char* name) {
                const char* const value = std::getenv(name);
                return std::string(value == nullptr ? "" : value);
              },
          .read_file = read_profile_file,
          .run = [command_limit](
                     const std::string& command) { return run_shell(command, command_limit); },
          .now =
              [] {
                const auto since = std::chrono::system_clock::now().time_since_epoch();
                return base::WallTime::from_milliseconds(since / std::chrono::milliseconds(1));
              }};
}

// The credentials file overrides the config file, as in the AWS tools.
base::Result<Profile> read_profile(const S3Environment& environment) {
  const char* const selector =
      environment.variable("AWS_PROFILE").empty() ? "AWS_DEFAULT_PROFILE" : "AWS_PROFILE";
  const std::string name = first_of({environment.variable(selector), "default"});
  OSTRAKA_ASSIGN(const ProfileFile credentials, read_sections(environment, /*is_config=*/false));
  OSTRAKA_ASSIGN(const ProfileFile config, read_sections(environment, /*is_config=*/true));
  const std::optional<Profile> in_credentials = credentials.section("profile " + name);
  const std::optional<Profile> in_config = config.section("profile " + name);
  if (!in_credentials.has_value() && !in_config.has_value() && name != "default") {
    return bad_setting(fmt::format("{}: there is no profile '{}'", selector, name));
  }
  Profile profile = in_credentials.value_or(Profile());
  Profile rest = in_config.value_or(Profile());
  const bool has_keys = profile.contains("aws_access_key_id");
  erase_keys(has_keys ? rest : profile);
  profile.merge(rest);
  // The keys of the config file are the last of a profile's sources.
  if (!has_keys && (profile.contains("login_session") || !profile["credential_process"].empty())) {
    erase_keys(profile);
  }
  if (const auto services = config.section("services " + profile["services"])) {
    profile.erase("services");
    for (const auto& [setting, value] : *services) {
      profile["services." + setting] = value;
    }
  }
  return profile;
}

std::unexpected<base::Error> bad_setting(std::string why) {
  return base::fail(base::ErrorCode::invalid_argument, std::move(why));
}

bool has_only(std::string_view text, std::string_view punctuation) {
  return std::ranges::all_of(text, [punctuation](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 || punctuation.contains(c);
  });
}

std::string first_of(std::initializer_list<std::string> values) {
  const auto* const found = std::ranges::find_if_not(values, &std::string::empty);
  return found == values.end() ? std::string() : *found;
}

base::Result<Endpoint> parse_endpoint(std::string_view url, std::string_view what) {
  Endpoint out;
  const std::size_t scheme_end = std::min(url.find("://"), url.size());
  out.scheme = url.substr(0, scheme_end);
  url.remove_prefix(std::min(scheme_end + 3, url.size()));
  url = url.substr(0, url.find_last_not_of('/') + 1);
  out.host = url.substr(0, url.find('/'));
  out.path = url.substr(out.host.size());
  if ((out.scheme != "http" && out.scheme != "https") || out.host.empty() ||
      !has_only(out.host, ".-_:[]") || !has_only(out.path, "/.-_")) {
    return bad_setting(fmt::format("{} must be http://HOST[:PORT] or https://HOST[:PORT]", what));
  }
  return out;
}

bool is_true(std::string_view value) { return in_lower_case(value) == "true"; }

base::Result<std::string> configured_url(const S3Environment& environment, Profile& profile,
                                         const std::string& service) {
  const auto& variable = environment.variable;
  if (is_true(first_of({variable("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS"),
                        profile["ignore_configured_endpoint_urls"]}))) {
    return std::string();
  }
  const std::string url =
      first_of({variable(service == "s3" ? "AWS_ENDPOINT_URL_S3" : "AWS_ENDPOINT_URL_STS"),
                variable("AWS_ENDPOINT_URL")});
  // read_profile() leaves this setting only if its section is missing.
  if (url.empty() && !profile["services"].empty()) {
    return bad_setting(
        fmt::format("the AWS config file has no section [services {}]", profile["services"]));
  }
  // The last form belongs to a plugin of the AWS tools. Ignoring it would send the data to AWS.
  return first_of({url, profile["services." + service + ".endpoint_url"], profile["endpoint_url"],
                   profile[service + ".endpoint_url"]});
}

base::Result<std::string> aws_host(const S3Environment& environment, Profile& profile,
                                   const std::string& service, const std::string& region) {
  const auto& variable = environment.variable;
  const Partition& partition = *std::ranges::find_if(kPartitions, [&region](const Partition& each) {
    return region.starts_with(each.region_prefix);
  });
  const bool is_fips =
      is_true(first_of({variable("AWS_USE_FIPS_ENDPOINT"), profile["use_fips_endpoint"]}));
  const bool is_dual_stack = is_true(
      first_of({variable("AWS_USE_DUALSTACK_ENDPOINT"), profile["use_dualstack_endpoint"]}));
  if (service == "sts") {
    // The ordinary IPv4 endpoints of GovCloud are its FIPS endpoints.
    const bool has_suffix = is_fips && (is_dual_stack || partition.region_prefix != "us-gov-");
    return fmt::format("sts{}.{}.{}", has_suffix ? "-fips" : "", region,
                       is_dual_stack ? partition.dual_stack_domain : partition.domain);
  }
  const char* const stack =
      is_dual_stack || is_true(profile["s3.use_dualstack_endpoint"]) ? ".dualstack" : "";
  if (service == "s3-accelerate") {
    if (is_fips || !partition.region_prefix.empty()) {
      return bad_setting("'use_accelerate_endpoint' is not available with FIPS or in this region");
    }
    return fmt::format("{}{}.{}", service, stack, partition.domain);
  }
  if (is_fips && partition.region_prefix == "cn-") {
    return bad_setting("AWS_USE_FIPS_ENDPOINT or 'use_fips_endpoint' is not available in China");
  }
  return fmt::format("s3{}{}.{}.{}", is_fips ? "-fips" : "", stack, region, partition.domain);
}

}  // namespace ostraka::object_store
