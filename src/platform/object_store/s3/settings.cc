#include "platform/object_store/s3/settings.h"

#include "port/object_store.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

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

// By default, another endpoint gets the bucket in the path, because most have no DNS name for each
// bucket. So does a bucket that is no label of a host name: certificates cover one label only.
base::Status choose_endpoint(const S3Environment& environment, Profile& profile, S3Settings& out) {
  const std::string style = first_of({profile["s3.addressing_style"], "auto"});
  if (style != "auto" && style != "path" && style != "virtual") {
    return bad_setting("the AWS profile's 'addressing_style' must be auto, path or virtual");
  }
  OSTRAKA_ASSIGN(const std::string url, configured_url(environment, profile, "s3"));
  const bool is_label = has_only(out.bucket, "-") && std::ranges::none_of(out.bucket, [](char c) {
                          return c >= 'A' && c <= 'Z';
                        });
  Endpoint endpoint{.scheme = "https", .host = {}, .path = {}};
  bool is_in_host = false;
  if (url.empty()) {
    const bool is_accelerated = is_label && is_true(profile["s3.use_accelerate_endpoint"]);
    OSTRAKA_ASSIGN(endpoint.host, aws_host(environment, profile,
                                           is_accelerated ? "s3-accelerate" : "s3", out.region));
    is_in_host = is_accelerated || (is_label && style != "path");
  } else {
    OSTRAKA_ASSIGN(endpoint, parse_endpoint(url, "the S3 endpoint"));
    const bool is_address = endpoint.host.starts_with('[') ||
                            endpoint.host.find_first_not_of("0123456789.:") == std::string::npos;
    is_in_host = is_label && !is_address && style == "virtual";
  }
  out.scheme = endpoint.scheme;
  out.host = is_in_host ? out.bucket + "." + endpoint.host : endpoint.host;
  out.base_path = is_in_host ? endpoint.path : endpoint.path + "/" + out.bucket;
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
  OSTRAKA_TRY(choose_endpoint(environment, profile, out));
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
