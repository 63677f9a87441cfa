#include "platform/object_store/s3/settings.h"

#include "port/object_store.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

namespace ostraka::object_store {
namespace {

constexpr int kAttemptsMax = 100;

base::Status parse_location(std::string_view url, S3Settings& out) {
  constexpr std::string_view kScheme = "s3://";
  const std::string_view rest = url.substr(std::min(kScheme.size(), url.size()));
  out.bucket = rest.substr(0, rest.find('/'));
  // The URL is not repeated, because a mistaken one may hold a password.
  if (!url.starts_with(kScheme) || out.bucket.size() < 3 || !has_only(out.bucket, ".-_")) {
    return bad_setting(
        "expected s3://BUCKET/PREFIX; set the endpoint with AWS_ENDPOINT_URL and the credentials "
        "with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
  }
  std::string_view prefix = rest.substr(std::min(out.bucket.size() + 1, rest.size()));
  prefix = prefix.substr(0, prefix.find_last_not_of('/') + 1);
  if (!prefix.empty()) {
    OSTRAKA_TRY(port::check_object_key(prefix));
    out.prefix = std::string(prefix) + "/";
  }
  return {};
}

// Another endpoint gets the bucket in the path, because most have no DNS name for each bucket. So
// does a bucket with a dot at AWS, whose certificates cover one label only.
base::Status choose_endpoint(std::string_view given, S3Settings& out) {
  out.base_path = "/" + out.bucket;
  if (given.empty()) {
    out.scheme = "https";
    out.host = aws_host("s3", out.region);
    if (has_only(out.bucket, "-")) {
      out.host = out.bucket + "." + out.host;
      out.base_path.clear();
    }
    return {};
  }
  OSTRAKA_ASSIGN(Endpoint endpoint, parse_endpoint(given, "the S3 endpoint"));
  out.scheme = std::move(endpoint.scheme);
  out.host = std::move(endpoint.host);
  out.base_path.insert(0, endpoint.path);
  return {};
}

base::Status choose_encryption(const S3Environment& environment, S3Settings& out) {
  const std::string key = environment.variable("OSTRAKA_STORE_KMS_KEY_ID");
  const std::string method =
      first_of({environment.variable("OSTRAKA_STORE_SSE"), key.empty() ? "" : "aws:kms"});
  const bool uses_kms = method == "aws:kms" || method == "aws:kms:dsse";
  if (!uses_kms && !method.empty() && method != "AES256") {
    return bad_setting("OSTRAKA_STORE_SSE must be AES256, aws:kms or aws:kms:dsse");
  }
  if (!key.empty() && (!uses_kms || !has_only(key, ":/-_"))) {
    return bad_setting(
        "OSTRAKA_STORE_KMS_KEY_ID must be the ID, alias or ARN of a key, and needs "
        "OSTRAKA_STORE_SSE to be aws:kms or aws:kms:dsse");
  }
  out.encryption = {{"x-amz-server-side-encryption", method},
                    {"x-amz-server-side-encryption-aws-kms-key-id", key}};
  std::erase_if(out.encryption, [](const auto& header) { return header.second.empty(); });
  return {};
}

// Other services have other classes, so only those that cannot work are refused.
base::Status choose_storage_class(const S3Environment& environment, StoreUse use, S3Settings& out) {
  const char* const name =
      use == StoreUse::tables ? "OSTRAKA_STORE_TABLE_CLASS" : "OSTRAKA_STORE_BACKUP_CLASS";
  out.storage_class = environment.variable(name);
  if (!has_only(out.storage_class, "_") || out.storage_class == "GLACIER" ||
      out.storage_class == "DEEP_ARCHIVE") {
    return bad_setting(fmt::format(
        "{} must be a storage class that can be read at once, such as STANDARD_IA", name));
  }
  return {};
}

}  // namespace

base::Result<S3Settings> resolve_s3_settings(std::string_view url, const S3Environment& environment,
                                             StoreUse use) {
  const auto& variable = environment.variable;
  S3Settings out;
  OSTRAKA_TRY(parse_location(url, out));
  OSTRAKA_ASSIGN(Profile profile, read_profile(environment));
  out.region = first_of(
      {variable("AWS_REGION"), variable("AWS_DEFAULT_REGION"), profile["region"], "us-east-1"});
  if (!has_only(out.region, "-_")) {
    return bad_setting("the S3 region may have only letters, digits, '-' and '_'");
  }
  std::string endpoint = first_of({variable("AWS_ENDPOINT_URL_S3"), variable("AWS_ENDPOINT_URL")});
  // Ignoring that section would send the data to AWS instead of the user's own service.
  if (endpoint.empty() && profile.contains("services")) {
    return bad_setting("the AWS profile's 'services' are not supported: set AWS_ENDPOINT_URL_S3");
  }
  OSTRAKA_TRY(choose_endpoint(first_of({std::move(endpoint), profile["endpoint_url"]}), out));
  OSTRAKA_ASSIGN(out.credentials, choose_credential_source(environment, profile, out.region));
  OSTRAKA_TRY(choose_encryption(environment, out));
  OSTRAKA_TRY(choose_storage_class(environment, use, out));
  out.ca_bundle = first_of({variable("AWS_CA_BUNDLE"), profile["ca_bundle"]});
  if (const std::string text = first_of({variable("AWS_MAX_ATTEMPTS"), profile["max_attempts"]});
      !text.empty()) {
    const char* const end = text.data() + text.size();
    const auto parsed = std::from_chars(text.data(), end, out.attempts);
    if (parsed.ec != std::errc() || parsed.ptr != end || out.attempts < 1 ||
        out.attempts > kAttemptsMax) {
      return bad_setting("AWS_MAX_ATTEMPTS must be a number from 1 to 100");
    }
  }
  return out;
}

}  // namespace ostraka::object_store
