// The location, endpoint and credentials of an S3 store, from its URL and from the environment
// variables and files that the AWS tools use.
//
// Errors: invalid_argument. Threads: none.
#pragma once

#include "base/result.h"
#include "platform/object_store/s3/credentials/sources.h"
#include "platform/object_store/s3/environment.h"
#include "platform/object_store/s3/http.h"

#include <cstddef>
#include <string>
#include <string_view>

namespace ostraka::object_store {

struct S3Settings {
  std::string bucket = {};
  std::string prefix = {};     // empty, or ends with '/'
  std::string scheme = {};     // "http" or "https"
  std::string host = {};       // with its port, as in the Host header
  std::string base_path = {};  // precedes the '/' before a key; has the bucket unless `host` does
  std::string region = {};
  CredentialSource credentials = {};
  HttpHeaders encryption = {};     // the headers that request server-side encryption
  std::string storage_class = {};  // empty: the bucket's default
  std::string ca_bundle = {};      // empty: the system's certificates
  int attempts = 10;               // of each request; their pauses add up to about 35 s
  // A larger object is uploaded in parts of this size. S3 requires at least 5 MiB.
  std::size_t part_bytes = std::size_t{16} << 20;
};

// `url` is s3://BUCKET or s3://BUCKET/PREFIX. Sends no request and runs no program.
[[nodiscard]] base::Result<S3Settings> resolve_s3_settings(std::string_view url,
                                                           const S3Environment& environment,
                                                           StoreUse use = StoreUse::backups);

}  // namespace ostraka::object_store
