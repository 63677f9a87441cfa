#include "platform/object_store/s3/environment.h"

#include "base/text/text_encoding.h"
#include "platform/object_store/s3/credentials/shell_command.h"

#include <fmt/format.h>

#include <algorithm>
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

std::string_view without_comment(std::string_view line) {
  for (std::size_t at = 0; at < line.size(); ++at) {
    if ((line[at] == '#' || line[at] == ';') &&
        (at == 0 || line[at - 1] == ' ' || line[at - 1] == '\t')) {
      return line.substr(0, at);
    }
  }
  return line;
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

std::string aws_host(std::string_view service, const std::string& region) {
  return fmt::format("{}.{}.amazonaws.com{}", service, region,
                     region.starts_with("cn-") ? ".cn" : "");
}

}  // namespace ostraka::object_store
