#include "platform/object_store/s3/xml.h"

#include <pugixml.hpp>

#include <algorithm>
#include <charconv>
#include <sstream>
#include <string_view>

namespace ostraka::object_store {
namespace {

// Empty unless the body is well formed and has this root. pugixml expands no entity declarations.
pugi::xml_node root_of(pugi::xml_document& document, base::ByteView body, const char* name) {
  return document.load_buffer(body.data(), body.size(), pugi::parse_default, pugi::encoding_utf8)
             ? document.child(name)
             : pugi::xml_node();
}

}  // namespace

std::string printable_text(std::string_view text) {
  constexpr std::size_t kTextBytesMax = 300;
  std::string out(text.substr(0, kTextBytesMax));
  std::ranges::replace_if(out, [](char c) { return c < ' ' || c > '~'; }, '?');
  return out;
}

std::optional<S3Error> parse_s3_error(base::ByteView body) {
  pugi::xml_document document;
  pugi::xml_node root = root_of(document, body, "Error");
  if (root.empty()) {
    root = root_of(document, body, "ErrorResponse").child("Error");  // from STS
  }
  if (root.empty()) {
    return std::nullopt;
  }
  return S3Error{.code = printable_text(root.child_value("Code")),
                 .message = printable_text(root.child_value("Message"))};
}

std::optional<port::ObjectPage> parse_listing(base::ByteView body) {
  pugi::xml_document document;
  const pugi::xml_node root = root_of(document, body, "ListBucketResult");
  port::ObjectPage page;
  for (const pugi::xml_node entry : root.children("Contents")) {
    port::ObjectInfo& object = page.objects.emplace_back();
    object.key = entry.child_value("Key");
    const std::string_view size = entry.child_value("Size");
    const auto parsed = std::from_chars(size.begin(), size.end(), object.bytes);
    if (parsed.ec != std::errc() || parsed.ptr != size.end()) {
      return std::nullopt;
    }
  }
  // A listing that is taken for complete by mistake would hide restore points.
  const std::string_view is_truncated = root.child_value("IsTruncated");
  if (is_truncated == "true") {
    page.next = root.child_value("NextContinuationToken");
  }
  return is_truncated == "false" || !page.next.empty() ? std::optional(page) : std::nullopt;
}

std::optional<std::string> parse_upload_id(base::ByteView body) {
  pugi::xml_document document;
  // The second name is rclone's.
  for (const char* root : {"InitiateMultipartUploadResult", "InitiateMultipartUpload"}) {
    if (std::string id = root_of(document, body, root).child_value("UploadId"); !id.empty()) {
      return id;
    }
  }
  return std::nullopt;
}

bool is_completed_upload(base::ByteView body) {
  pugi::xml_document document;
  // The second name is moto's.
  return !root_of(document, body, "CompleteMultipartUploadResult").empty() ||
         !root_of(document, body, "CompleteMultipartUploadResponse").empty();
}

std::map<std::string, std::string> parse_role_credentials(base::ByteView body) {
  pugi::xml_document document;
  const pugi::xml_node root = root_of(document, body, "AssumeRoleWithWebIdentityResponse");
  std::map<std::string, std::string> fields;
  for (const pugi::xml_node field :
       root.child("AssumeRoleWithWebIdentityResult").child("Credentials").children()) {
    fields[field.name()] = field.child_value();
  }
  return fields;
}

std::string format_parts(std::span<const std::string> etags) {
  pugi::xml_document document;
  pugi::xml_node root = document.append_child("CompleteMultipartUpload");
  root.append_attribute("xmlns") = "http://s3.amazonaws.com/doc/2006-03-01/";
  for (unsigned number = 0; const std::string& etag : etags) {
    pugi::xml_node part = root.append_child("Part");
    part.append_child("PartNumber").text() = ++number;
    part.append_child("ETag").text() = etag.c_str();
  }
  std::ostringstream out;
  document.save(out, "", pugi::format_raw);
  return std::move(out).str();
}

}  // namespace ostraka::object_store
