// The XML bodies of the S3 and STS APIs.
//
// Threads: pure functions. Each parser returns nothing for any other document.
#pragma once

#include "base/bytes.h"
#include "port/object_store.h"

#include <map>
#include <optional>
#include <span>
#include <string>

namespace ostraka::object_store {

// Both texts are short and printable.
struct S3Error {
  std::string code = {};
  std::string message = {};
};

[[nodiscard]] std::optional<S3Error> parse_s3_error(base::ByteView body);
// A page of ListObjectsV2, with the keys as the bucket has them.
[[nodiscard]] std::optional<port::ObjectPage> parse_listing(base::ByteView body);
[[nodiscard]] std::optional<std::string> parse_upload_id(base::ByteView body);
[[nodiscard]] bool is_completed_upload(base::ByteView body);
// The elements of <Credentials> in a reply to AssumeRoleWithWebIdentity, by name.
[[nodiscard]] std::map<std::string, std::string> parse_role_credentials(base::ByteView body);
// The body of CompleteMultipartUpload, for the parts from 1 on.
[[nodiscard]] std::string format_parts(std::span<const std::string> etags);

// Replaces what a terminal or a log could misread, and cuts the text to one line's length.
[[nodiscard]] std::string printable_text(std::string_view text);

}  // namespace ostraka::object_store
