// What the S3 store reads from its process: variables, files, the output of programs, the clock,
// and the AWS profile. Tests replace the first four.
//
// Errors: invalid_argument. Threads: any number at once.
#pragma once

#include "base/result.h"
#include "base/time.h"

#include <functional>
#include <initializer_list>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace ostraka::object_store {

struct S3Environment {
  std::function<std::string(const char* name)> variable;  // empty if it is not set
  // None if the file does not exist.
  std::function<base::Result<std::optional<std::string>>(const std::string& path)> read_file;
  // The standard output of a shell command that succeeds.
  std::function<base::Result<std::string>(const std::string& command)> run = {};
  std::function<base::WallTime()> now = {};
};
[[nodiscard]] S3Environment process_environment(base::Duration command_limit);

// The sections of ~/.aws/config or ~/.aws/credentials. Nested settings are skipped.
using Profile = std::map<std::string, std::string>;
[[nodiscard]] base::Result<std::map<std::string, Profile>> parse_profiles(std::string_view bytes);
// The profile that AWS_PROFILE selects, from both files.
[[nodiscard]] base::Result<Profile> read_profile(const S3Environment& environment);

// Helpers for reading settings.
[[nodiscard]] std::unexpected<base::Error> bad_setting(std::string why);
// The first value that is not empty.
[[nodiscard]] std::string first_of(std::initializer_list<std::string> values);
// Whether the text has only letters, digits and this punctuation.
[[nodiscard]] bool has_only(std::string_view text, std::string_view punctuation);

struct Endpoint {
  std::string scheme;  // "http" or "https"
  std::string host;    // with its port
  std::string path;    // empty, or begins with '/'; no '/' at the end
};
// `what` names the setting in the error.
[[nodiscard]] base::Result<Endpoint> parse_endpoint(std::string_view url, std::string_view what);
// The host of a service at AWS.
[[nodiscard]] std::string aws_host(std::string_view service, const std::string& region);

}  // namespace ostraka::object_store
