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

// A nested setting has a name such as "s3.addressing_style", and a setting from the profile's
// section of services a name such as "services.s3.endpoint_url".
using Profile = std::map<std::string, std::string>;
// The selected profile, from ~/.aws/credentials and ~/.aws/config. Its keys come from one file.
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
// The URL that the user has set for the service "s3" or "sts". Empty: the service at AWS.
[[nodiscard]] base::Result<std::string> configured_url(const S3Environment& environment,
                                                       Profile& profile,
                                                       const std::string& service);
// The host of the service "s3", "s3-accelerate" or "sts" at AWS.
[[nodiscard]] base::Result<std::string> aws_host(const S3Environment& environment, Profile& profile,
                                                 const std::string& service,
                                                 const std::string& region);
// Whether a setting has the value "true", in any case.
[[nodiscard]] bool is_true(std::string_view value);

}  // namespace ostraka::object_store
