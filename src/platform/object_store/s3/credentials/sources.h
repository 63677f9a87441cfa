// The sources of S3 credentials, as AWS documents them: keys in variables or files, a web identity
// token, `credential_process`, a container's endpoint, and the instance metadata service.
//
// Threads: any number at once.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "platform/object_store/s3/environment.h"
#include "platform/object_store/s3/http.h"

#include <functional>
#include <optional>
#include <string>

namespace ostraka::object_store {

struct S3Credentials {
  std::string access_key = {};
  std::string secret_key = {};
  std::string session_token = {};  // empty: none
  std::optional<base::WallTime> expires = {};

  [[nodiscard]] bool has_same_keys(const S3Credentials& other) const {
    return access_key == other.access_key && secret_key == other.secret_key &&
           session_token == other.session_token;
  }
};

// Blocks. Errors: connection_closed, which is worth a retry; cancelled; permission_denied. They
// name the source and contain no secret.
using CredentialSource = std::function<base::Result<S3Credentials>(HttpClient&)>;

// Selects the first source that is configured. A source that fails later is never replaced by
// another, which would belong to another identity. Errors: invalid_argument.
[[nodiscard]] base::Result<CredentialSource> choose_credential_source(
    const S3Environment& environment, Profile profile, const std::string& region);

}  // namespace ostraka::object_store
