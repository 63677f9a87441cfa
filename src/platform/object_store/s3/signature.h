// AWS Signature Version 4 for S3, and the encodings and digests that it uses. libcurl can sign
// requests too, but before version 8.3 it does not canonicalise the query.
//
// Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "platform/object_store/s3/credentials/sources.h"
#include "platform/object_store/s3/http.h"

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace ostraka::object_store {

using Query = std::map<std::string, std::string>;

// Percent-encodes all but the unreserved characters and '/'.
[[nodiscard]] std::string encode_path(std::string_view path);
[[nodiscard]] std::string encode_query(const Query& query);
[[nodiscard]] std::string sha256_hex(base::ByteView bytes);
// The value of Content-MD5. Empty if OpenSSL is configured without MD5.
[[nodiscard]] std::string md5_base64(base::ByteView bytes);

// Sets the date, the session token and the authorization, which covers all other headers. The
// request must have the headers "host" and "x-amz-content-sha256". May be repeated.
void sign(HttpRequest& request, const S3Credentials& credentials, const std::string& region,
          std::int64_t unix_seconds);

}  // namespace ostraka::object_store
