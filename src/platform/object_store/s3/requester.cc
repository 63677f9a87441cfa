#include "platform/object_store/s3/requester.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <random>
#include <string_view>

namespace ostraka::object_store {
namespace {

// A page of 1,000 keys of 1 KB, each escaped, is smaller.
constexpr std::size_t kXmlBytesMax = std::size_t{16} << 20;
constexpr std::int64_t kFirstPauseMs = 100;
constexpr std::int64_t kLongestPauseMs = 20'000;

bool completes_upload(const HttpRequest& request) {
  return request.method == "POST" && request.query.starts_with("uploadId=");
}

// S3 reports some failures of a POST after the status 200 has been sent, or just ends the reply.
std::optional<S3Error> error_in(const HttpRequest& request, const HttpReply& reply) {
  if (reply.status / 100 != 2) {
    return parse_s3_error(reply.body).value_or(S3Error());
  }
  if (completes_upload(request) && !is_completed_upload(reply.body)) {
    return parse_s3_error(reply.body)
        .value_or(S3Error{.code = "InternalError", .message = "the reply has no result"});
  }
  return request.method == "POST" ? parse_s3_error(reply.body) : std::nullopt;
}

bool is_transient(const HttpRequest& request, const S3Reply& reply) {
  constexpr std::array kStatuses{408, 429, 500, 502, 503, 504, 509};
  // The last three mean that the body was damaged on its way.
  constexpr auto kCodes = std::to_array<std::string_view>(
      {"InternalError", "SlowDown", "ServiceUnavailable", "RequestTimeout",
       "RequestTimeoutException", "PriorRequestNotComplete", "OperationAborted",
       "RequestLimitExceeded", "BandwidthLimitExceeded", "LimitExceededException",
       "TooManyRequestsException", "IncompleteBody", "BadDigest", "XAmzContentSHA256Mismatch"});
  if (!reply.error.has_value()) {
    return false;
  }
  const std::string& code = reply.error->code;
  if (code == kConditionalConflict) {
    return !completes_upload(request);  // a multipart upload must begin again
  }
  return std::ranges::find(kStatuses, reply.http.status) != kStatuses.end() ||
         std::ranges::find(kCodes, code) != kCodes.end() || code.contains("Throttl");
}

// S3 answers an expired token with the status 400. Other services use 403 with various codes.
bool rejects_credentials(const S3Reply& reply) {
  constexpr auto kCodes =
      std::to_array<std::string_view>({"ExpiredToken", "InvalidToken", "TokenRefreshRequired"});
  return reply.error.has_value() && (reply.http.status == 401 || reply.http.status == 403 ||
                                     std::ranges::find(kCodes, reply.error->code) != kCodes.end());
}

std::string describe(const S3Reply& reply) {
  const S3Error error = reply.error.value_or(S3Error());
  return error.code.empty() ? fmt::format("unexpected reply with HTTP status {}", reply.http.status)
                            : fmt::format("{} ({})", error.message, error.code);
}

// The jitter keeps clients that failed together from retrying together.
base::Duration jittered(std::int64_t ms) {
  std::random_device random;
  return base::Duration::milliseconds(std::uniform_int_distribution(ms / 2, ms)(random));
}

}  // namespace

std::string S3Requester::url_of(const std::string& key) const {
  const std::string url = fmt::format("s3://{}/{}{}", settings_.bucket, settings_.prefix, key);
  return key.empty() ? url.substr(0, url.size() - 1) : url;
}

// The service verifies both digests of the body. Buckets with Object Lock require the MD5.
HttpRequest S3Requester::prepare(const S3Request& request) const {
  HttpRequest out{.method = request.method,
                  .origin = settings_.scheme + "://" + settings_.host,
                  .path = settings_.base_path,
                  .query = encode_query(request.query),
                  .headers = request.headers,
                  .body = request.body,
                  .reply_bytes_max = std::max(request.object_bytes, kXmlBytesMax)};
  if (!request.key.empty() || out.path.empty()) {
    out.path += "/" + encode_path(request.key.empty() ? "" : settings_.prefix + request.key);
  }
  out.headers["host"] = settings_.host;
  out.headers["x-amz-content-sha256"] = sha256_hex(request.body);
  if (out.method == "PUT" || out.method == "POST") {
    out.headers.try_emplace("content-type", "application/octet-stream");
  }
  if (std::string md5 = out.method == "PUT" ? md5_base64(request.body) : ""; !md5.empty()) {
    out.headers["content-md5"] = std::move(md5);
  }
  return out;
}

base::Result<S3Reply> S3Requester::send_signed(HttpRequest& request,
                                               const S3Credentials& credentials) const {
  sign(request, credentials, settings_.region, now_().as_milliseconds() / 1000);
  OSTRAKA_ASSIGN(HttpReply received, http_->send(request));
  S3Reply reply{.http = std::move(received)};
  reply.error = error_in(request, reply.http);
  return reply;
}

base::Result<S3Reply> S3Requester::send_authenticated(HttpRequest& request) const {
  OSTRAKA_ASSIGN(const S3Credentials used, credentials_.get());
  OSTRAKA_ASSIGN(S3Reply reply, send_signed(request, used));
  if (!rejects_credentials(reply)) {
    return reply;
  }
  const base::Result<S3Credentials> renewed = credentials_.replace(used);
  if (!renewed.has_value()) {
    return base::fail(renewed.error().code,
                      fmt::format("{}; {}", describe(reply), renewed.error().context));
  }
  return renewed->has_same_keys(used) ? std::move(reply) : send_signed(request, *renewed);
}

base::Result<S3Reply> S3Requester::send(const S3Request& request) const {
  HttpRequest prepared = prepare(request);
  std::string problem;
  std::int64_t pause_ms = kFirstPauseMs;
  for (int attempt = 0; attempt < settings_.attempts; ++attempt) {
    if (attempt > 0) {
      sleep_(jittered(pause_ms));
      pause_ms = std::min(2 * pause_ms, kLongestPauseMs);
    }
    base::Result<S3Reply> received = send_authenticated(prepared);
    if (!received.has_value()) {
      problem = printable_text(received.error().context);
      if (received.error().code != base::ErrorCode::connection_closed) {
        return base::fail(received.error().code, url_of(request.key) + ": " + problem);
      }
      continue;
    }
    if (!is_transient(prepared, *received)) {
      return received;
    }
    problem = describe(*received);
  }
  return base::fail(base::ErrorCode::deadline_exceeded,
                    fmt::format("{} is unavailable after {} attempts at {}: {}", url_of({}),
                                settings_.attempts, prepared.origin, problem));
}

std::unexpected<base::Error> S3Requester::failure(const std::string& key,
                                                  const S3Reply& reply) const {
  const std::string code = reply.error.value_or(S3Error()).code;
  const std::string url = url_of(key);
  // Not any status 404: a missing bucket or a wrong endpoint must not look like a missing object.
  if (code == "NoSuchKey") {
    return base::fail(base::ErrorCode::not_found, url + " does not exist");
  }
  if (reply.http.status == 412) {
    return base::fail(base::ErrorCode::already_exists, url + " already exists");
  }
  if (const std::string region = reply.http.header("x-amz-bucket-region");
      !region.empty() && region != settings_.region) {
    return base::fail(
        base::ErrorCode::invalid_argument,
        fmt::format("{} is in another region: set AWS_REGION={}", url, printable_text(region)));
  }
  const bool is_denied = reply.http.status == 401 || reply.http.status == 403;
  return base::fail(is_denied                ? base::ErrorCode::permission_denied
                    : code == "NoSuchBucket" ? base::ErrorCode::invalid_argument
                                             : base::ErrorCode::io_error,
                    url + ": " + describe(reply));
}

}  // namespace ostraka::object_store
