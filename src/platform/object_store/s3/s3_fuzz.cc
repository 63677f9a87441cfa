// Fuzzes what the S3 store reads: replies, its URL, the AWS profile files and credentials.
#include "base/assert.h"
#include "base/testing/one_of_test.h"
#include "platform/object_store/s3/scripted_test.h"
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

// Each request of the credential source gets `reply`, which is also the output of its command.
void check_settings(base::ByteView url, ScriptedEnvironment environment, base::ByteView reply) {
  environment.outputs["program"] = reply;
  const auto settings = resolve_s3_settings(url, environment.get());
  if (!settings.has_value()) {
    return;
  }
  HttpScript script;
  script.replies.assign(3, HttpReply{.status = 200, .body = std::string(reply)});
  ScriptedHttp http(script);
  const S3Credentials keys = settings->credentials(http).value_or(S3Credentials());
  std::string sent = settings->host + settings->base_path + settings->region + keys.access_key +
                     keys.session_token;
  for (HttpRequest& request : script.requests) {
    sent += request.origin + request.path + request.headers["x-aws-ec2-metadata-token"];
  }
  OSTRAKA_ASSERT(sent.find_first_of("\r\n ") == std::string::npos, "no header is injected");
}

// The first line is the URL, and the rest is both profile files.
void s3_settings(base::ByteView input) {
  const base::ByteView url = input.substr(0, input.find('\n'));
  ScriptedEnvironment environment;
  environment.files["/h/.aws/config"] = environment.files["/h/.aws/credentials"] =
      input.substr(url.size());
  check_settings(url, environment, "");
}

void s3_credentials(base::ByteView input) {
  for (const char* const profile :
       {"credential_process=program", "role_arn=r\nweb_identity_token_file=/h/.aws/config", ""}) {
    ScriptedEnvironment environment;
    environment.variables["OSTRAKA_STORE_INSTANCE_ROLE"] = "true";
    environment.files["/h/.aws/config"] = std::string("[default]\n") + profile;
    check_settings("s3://bucket", environment, input);
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  return base::testing::run_one_of(data, size, {s3_reply, s3_settings, s3_credentials});
}
