#include "platform/object_store/s3/settings.h"

#include "base/text/text_encoding.h"
#include "port/object_store.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <charconv>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <initializer_list>
#include <utility>

namespace ostraka::object_store {
namespace {

constexpr std::size_t kProfileFileBytesMax = std::size_t{1} << 20;
constexpr int kAttemptsMax = 100;

std::unexpected<base::Error> bad_setting(std::string why) {
  return base::fail(base::ErrorCode::invalid_argument, std::move(why));
}

std::string_view without_spaces(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
  return text.substr(0, text.find_last_not_of(" \t") + 1);
}

std::string_view without_comment(std::string_view line) {
  for (std::size_t at = 0; at < line.size(); ++at) {
    if ((line[at] == '#' || line[at] == ';') &&
        (at == 0 || line[at - 1] == ' ' || line[at - 1] == '\t')) {
      return line.substr(0, at);
    }
  }
  return line;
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

base::Status parse_location(std::string_view url, S3Settings& out) {
  constexpr std::string_view kScheme = "s3://";
  const std::string_view rest = url.substr(std::min(kScheme.size(), url.size()));
  out.bucket = rest.substr(0, rest.find('/'));
  // The URL is not repeated, because a mistaken one may hold a password.
  if (!url.starts_with(kScheme) || out.bucket.size() < 3 || !has_only(out.bucket, ".-_")) {
    return bad_setting(
        "expected s3://BUCKET/PREFIX; set the endpoint with AWS_ENDPOINT_URL and the credentials "
        "with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
  }
  std::string_view prefix = rest.substr(std::min(out.bucket.size() + 1, rest.size()));
  prefix = prefix.substr(0, prefix.find_last_not_of('/') + 1);
  if (!prefix.empty()) {
    OSTRAKA_TRY(port::check_object_key(prefix));
    out.prefix = std::string(prefix) + "/";
  }
  return {};
}

// Another endpoint gets the bucket in the path, because most have no DNS name for each bucket. So
// does a bucket with a dot at AWS, whose certificates cover one label only.
base::Status choose_endpoint(std::string_view given, S3Settings& out) {
  out.base_path = "/" + out.bucket;
  if (given.empty()) {
    out.scheme = "https";
    out.host = fmt::format("s3.{}.amazonaws.com{}", out.region,
                           out.region.starts_with("cn-") ? ".cn" : "");
    if (has_only(out.bucket, "-")) {
      out.host = out.bucket + "." + out.host;
      out.base_path.clear();
    }
    return {};
  }
  const std::size_t scheme_end = std::min(given.find("://"), given.size());
  out.scheme = given.substr(0, scheme_end);
  given.remove_prefix(std::min(scheme_end + 3, given.size()));
  given = given.substr(0, given.find_last_not_of('/') + 1);
  out.host = given.substr(0, given.find('/'));
  const std::string_view path = given.substr(out.host.size());
  if ((out.scheme != "http" && out.scheme != "https") || out.host.empty() ||
      !has_only(out.host, ".-_:[]") || !has_only(path, "/.-_")) {
    return bad_setting("the S3 endpoint must be http://HOST[:PORT] or https://HOST[:PORT]");
  }
  out.base_path.insert(0, path);
  return {};
}

// The credentials file overrides the config file, as in the AWS tools.
base::Result<Profile> read_profile(const S3Environment& environment) {
  const std::string chosen = environment.variable("AWS_PROFILE");
  const std::string name = chosen.empty() ? "default" : chosen;
  const std::string home = environment.variable("HOME");
  Profile profile;
  bool is_found = false;
  for (const bool is_config : {false, true}) {
    const std::string path = first_of(
        {environment.variable(is_config ? "AWS_CONFIG_FILE" : "AWS_SHARED_CREDENTIALS_FILE"),
         home.empty() ? "" : home + (is_config ? "/.aws/config" : "/.aws/credentials")});
    OSTRAKA_ASSIGN(const auto text, environment.read_file(path));
    auto sections = parse_profiles(text.value_or(""));
    if (!sections.has_value()) {
      return bad_setting(fmt::format("{}: {}", path, sections.error().context));
    }
    for (auto& [title, section] : *sections) {
      if (is_config ? title == "profile " + name || (title == name && name == "default")
                    : title == name) {
        profile.merge(section);
        is_found = true;
      }
    }
  }
  if (!is_found && name != "default") {
    return bad_setting(fmt::format("AWS_PROFILE: there is no profile '{}'", name));
  }
  return profile;
}

base::Status choose_credentials(const S3Environment& environment, Profile& profile,
                                S3Credentials& out) {
  out = {.access_key = environment.variable("AWS_ACCESS_KEY_ID"),
         .secret_key = environment.variable("AWS_SECRET_ACCESS_KEY"),
         .session_token = environment.variable("AWS_SESSION_TOKEN")};
  // The keys of a profile with a role belong to another identity than the user intends.
  if (out.access_key.empty() && out.secret_key.empty() && !profile.contains("role_arn")) {
    out = {.access_key = profile["aws_access_key_id"],
           .secret_key = profile["aws_secret_access_key"],
           .session_token = profile["aws_session_token"]};
  }
  if (out.access_key.empty() || out.secret_key.empty()) {
    return bad_setting(
        "no S3 credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or put both keys in "
        "~/.aws/credentials. Roles and single sign-on are not supported");
  }
  // These two become HTTP headers.
  const auto is_visible = [](char c) { return c > ' ' && c <= '~'; };
  if (!std::ranges::all_of(out.access_key + out.session_token, is_visible)) {
    return bad_setting("the S3 access key or session token has white space or special characters");
  }
  return {};
}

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

S3Environment process_environment() {
  return {.variable =
              [](const char* name) {
                const char* const value = std::getenv(name);
                return std::string(value == nullptr ? "" : value);
              },
          .read_file = read_profile_file};
}

base::Result<std::map<std::string, Profile>> parse_profiles(std::string_view bytes) {
  OSTRAKA_ASSIGN(const std::string decoded, base::to_utf8(bytes));
  std::map<std::string, Profile> sections;
  Profile* section = nullptr;
  std::optional<std::size_t> parent_indent;  // of the last setting, if it has no value
  std::string_view text = decoded;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::size_t end = std::min(text.find_first_of("\r\n"), text.size());
    const std::size_t indent = text.find_first_not_of(" \t");
    const std::string_view line = without_spaces(without_comment(text.substr(0, end)));
    text.remove_prefix(std::min(end + (text.substr(end).starts_with("\r\n") ? 2 : 1), text.size()));
    const std::size_t equals = line.find('=');
    if (line.starts_with('[') && line.ends_with(']')) {
      section = &sections[std::string(without_spaces(line.substr(1, line.size() - 2)))];
      parent_indent.reset();
    } else if (line.empty() || (parent_indent.has_value() && indent > *parent_indent)) {
      continue;
    } else if (section == nullptr || equals == std::string_view::npos) {
      return bad_setting(fmt::format("line {}: expected [PROFILE] or NAME = VALUE", number));
    } else {
      std::string name(without_spaces(line.substr(0, equals)));
      std::ranges::transform(name, name.begin(), [](unsigned char c) { return std::tolower(c); });
      const std::string& value = (*section)[name] = without_spaces(line.substr(equals + 1));
      parent_indent = value.empty() ? std::optional(indent) : std::nullopt;
    }
  }
  return sections;
}

base::Result<S3Settings> resolve_s3_settings(std::string_view url,
                                             const S3Environment& environment) {
  const auto& variable = environment.variable;
  S3Settings out;
  OSTRAKA_TRY(parse_location(url, out));
  OSTRAKA_ASSIGN(Profile profile, read_profile(environment));
  out.region = first_of(
      {variable("AWS_REGION"), variable("AWS_DEFAULT_REGION"), profile["region"], "us-east-1"});
  if (!has_only(out.region, "-_")) {
    return bad_setting("the S3 region may have only letters, digits, '-' and '_'");
  }
  std::string endpoint = first_of({variable("AWS_ENDPOINT_URL_S3"), variable("AWS_ENDPOINT_URL")});
  // Ignoring that section would send the data to AWS instead of the user's own service.
  if (endpoint.empty() && profile.contains("services")) {
    return bad_setting("the AWS profile's 'services' are not supported: set AWS_ENDPOINT_URL_S3");
  }
  OSTRAKA_TRY(choose_endpoint(first_of({std::move(endpoint), profile["endpoint_url"]}), out));
  OSTRAKA_TRY(choose_credentials(environment, profile, out.credentials));
  out.ca_bundle = first_of({variable("AWS_CA_BUNDLE"), profile["ca_bundle"]});
  if (const std::string text = first_of({variable("AWS_MAX_ATTEMPTS"), profile["max_attempts"]});
      !text.empty()) {
    const char* const end = text.data() + text.size();
    const auto parsed = std::from_chars(text.data(), end, out.attempts);
    if (parsed.ec != std::errc() || parsed.ptr != end || out.attempts < 1 ||
        out.attempts > kAttemptsMax) {
      return bad_setting("AWS_MAX_ATTEMPTS must be a number from 1 to 100");
    }
  }
  return out;
}

}  // namespace ostraka::object_store
