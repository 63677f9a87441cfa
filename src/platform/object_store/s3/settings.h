// The location, endpoint and credentials of an S3 store, from its URL and from the environment
// variables and files that the AWS tools use. No metadata service is ever queried.
//
// Errors: invalid_argument. Threads: none.
#pragma once

#include "base/result.h"

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace ostraka::object_store {

struct S3Credentials {
  std::string access_key = {};
  std::string secret_key = {};
  std::string session_token = {};  // empty: none
};

struct S3Settings {
  std::string bucket = {};
  std::string prefix = {};     // empty, or ends with '/'
  std::string scheme = {};     // "http" or "https"
  std::string host = {};       // with its port, as in the Host header
  std::string base_path = {};  // precedes the '/' before a key; has the bucket unless `host` does
  std::string region = {};
  S3Credentials credentials = {};
  std::string ca_bundle = {};  // empty: the system's certificates
  int attempts = 10;           // of each request; their pauses add up to about 35 s
  // A larger object is uploaded in parts of this size. S3 requires at least 5 MiB.
  std::size_t part_bytes = std::size_t{16} << 20;
};

struct S3Environment {
  std::function<std::string(const char* name)> variable;  // empty if it is not set
  // None if the file does not exist.
  std::function<base::Result<std::optional<std::string>>(const std::string& path)> read_file;
};
[[nodiscard]] S3Environment process_environment();

// `url` is s3://BUCKET or s3://BUCKET/PREFIX.
[[nodiscard]] base::Result<S3Settings> resolve_s3_settings(std::string_view url,
                                                           const S3Environment& environment);

// The sections of ~/.aws/config or ~/.aws/credentials. Nested settings are skipped.
using Profile = std::map<std::string, std::string>;
[[nodiscard]] base::Result<std::map<std::string, Profile>> parse_profiles(std::string_view bytes);

}  // namespace ostraka::object_store
