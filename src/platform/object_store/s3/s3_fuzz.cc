// Fuzzes what the S3 store reads: the XML of replies, its URL and the AWS profile files.
#include "base/assert.h"
#include "base/testing/one_of_test.h"
#include "platform/object_store/s3/settings.h"
#include "platform/object_store/s3/xml.h"

#include <cstddef>
#include <cstdint>
#include <string>

namespace {

using namespace ostraka;
using namespace ostraka::object_store;

void s3_reply(base::ByteView input) {
  const S3Error error = parse_s3_error(input).value_or(S3Error());
  OSTRAKA_ASSERT(error.message == printable_text(error.message), "safe in a terminal");
  const int kinds = int{parse_listing(input).has_value()} +
                    int{parse_upload_id(input).has_value()} + int{is_completed_upload(input)};
  OSTRAKA_ASSERT(kinds == 0 || input.contains("Result"), "the root names the kind of reply");
}

// The first line is the URL, and the rest is both profile files.
void s3_settings(base::ByteView input) {
  const base::ByteView url = input.substr(0, input.find('\n'));
  const auto settings = resolve_s3_settings(
      url,
      {.variable = [](const char*) { return std::string(); },
       .read_file = [&](const std::string&) { return std::string(input.substr(url.size())); }});
  if (settings.has_value()) {
    const std::string sent = settings->host + settings->base_path + settings->region +
                             settings->credentials.access_key + settings->credentials.session_token;
    OSTRAKA_ASSERT(sent.find_first_of("\r\n ") == std::string::npos, "no header is injected");
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  return base::testing::run_one_of(data, size, {s3_reply, s3_settings});
}
