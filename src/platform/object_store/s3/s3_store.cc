#include "platform/object_store/s3/s3_store.h"

#include "base/assert.h"

#include <fmt/format.h>

#include <chrono>
#include <thread>
#include <utility>
#include <vector>

namespace ostraka::object_store {
namespace {

constexpr std::size_t kUploadPartsMax = 10'000;
constexpr int kUploadAttemptsMax = 3;
// The cheaper classes bill each object as at least this size for a month or more, which would make
// a lock that is rewritten every two seconds expensive.
constexpr std::size_t kStorageClassBytesMin = std::size_t{128} << 10;

HttpHeaders condition_of(port::PutMode mode) {
  return mode == port::PutMode::create_new ? HttpHeaders{{"if-none-match", "*"}} : HttpHeaders();
}

class S3Store final : public port::ObjectStore {
 public:
  S3Store(S3Settings settings, std::unique_ptr<HttpClient> http, Sleep sleep, Clock now)
      : s3_(std::move(settings), std::move(http), std::move(sleep), std::move(now)) {}

  void abort() override { s3_.abort(); }

  base::Status put(const std::string& key, base::ByteView data, port::PutMode mode) override {
    OSTRAKA_TRY(port::check_object_key(key));
    if (data.size() > s3_.settings().part_bytes) {
      return put_in_parts(key, data, mode);
    }
    HttpHeaders headers = condition_of(mode);
    headers.merge(attributes_of(data));
    OSTRAKA_ASSIGN(const S3Reply reply,
                   s3_.send({.method = "PUT", .key = key, .headers = headers, .body = data}));
    return reply.error.has_value() ? refused_put(key, data, reply) : base::Status();
  }

  base::Result<std::string> get(const std::string& key, std::uint64_t offset,
                                std::size_t length) override {
    OSTRAKA_ASSERT(length > 0, "HTTP has no empty range");
    OSTRAKA_TRY(port::check_object_key(key));
    const HttpHeaders range{{"range", fmt::format("bytes={}-{}", offset, offset + length - 1)}};
    OSTRAKA_ASSIGN(S3Reply reply, s3_.send({.key = key, .headers = range, .object_bytes = length}));
    std::string& body = reply.http.body;
    if (reply.http.status == 416) {  // the range begins after the last byte
      return std::string();
    }
    // Some services send a part with the status 200, so only the header tells it from the whole.
    const std::string sent = reply.http.header("content-range");
    if (reply.http.status == 200 &&
        (sent.empty() || sent.ends_with(fmt::format("/{}", body.size())))) {
      return body.substr(std::min<std::uint64_t>(offset, body.size()), length);
    }
    // A short reply must end at the end of the object, or the caller would take it for that.
    const std::uint64_t end = offset + body.size();
    if (reply.error.has_value() || body.size() > length ||
        !sent.starts_with(fmt::format("bytes {}-{}/", offset, end - 1)) ||
        (body.size() < length && !sent.ends_with(fmt::format("/{}", end)))) {
      return s3_.failure(key, reply);
    }
    return std::move(body);
  }

  base::Result<port::ObjectPage> list(const std::string& prefix,
                                      const std::string& token) override {
    const std::string& own = s3_.settings().prefix;
    Query query{{"list-type", "2"}, {"prefix", own + prefix}};
    if (!token.empty()) {
      query["continuation-token"] = token;
    }
    OSTRAKA_ASSIGN(const S3Reply reply, s3_.send({.query = query}));
    std::optional<port::ObjectPage> page = parse_listing(reply.http.body);
    if (reply.error.has_value() || !page.has_value()) {
      return s3_.failure({}, reply);
    }
    // Other programs may have stored other names, such as a marker for a folder.
    std::erase_if(page->objects, [&](const port::ObjectInfo& object) {
      return !object.key.starts_with(own + prefix) ||
             !port::check_object_key(object.key.substr(own.size())).has_value();
    });
    for (port::ObjectInfo& object : page->objects) {
      object.key.erase(0, own.size());
    }
    return *std::move(page);
  }

  base::Status remove(const std::string& key) override {
    OSTRAKA_TRY(port::check_object_key(key));
    OSTRAKA_ASSIGN(const S3Reply reply, s3_.send({.method = "DELETE", .key = key}));
    return reply.error.has_value() && reply.error->code != "NoSuchKey" ? s3_.failure(key, reply)
                                                                       : base::Status();
  }

  [[nodiscard]] std::string url() const override { return s3_.url_of({}); }

 private:
  // S3 refuses these headers on the parts and the completion of an upload.
  [[nodiscard]] HttpHeaders attributes_of(base::ByteView data) const {
    HttpHeaders headers = s3_.settings().encryption;
    if (!s3_.settings().storage_class.empty() && data.size() >= kStorageClassBytesMin) {
      headers["x-amz-storage-class"] = s3_.settings().storage_class;
    }
    return headers;
  }

  base::Status put_in_parts(const std::string& key, base::ByteView data, port::PutMode mode) {
    if (data.size() > kUploadPartsMax * s3_.settings().part_bytes) {
      return base::fail(base::ErrorCode::too_large, s3_.url_of(key) + " needs too many parts");
    }
    for (int attempt = 1;; ++attempt) {
      base::Status status = upload(key, data, mode);
      if (status.has_value() || status.error().code != base::ErrorCode::conflict) {
        return status;
      }
      if (attempt == kUploadAttemptsMax) {
        return base::fail(base::ErrorCode::io_error, status.error().context);
      }
    }
  }

  // The error `conflict` means that a new upload may succeed.
  base::Status upload(const std::string& key, base::ByteView data, port::PutMode mode) {
    OSTRAKA_ASSIGN(const S3Reply begun, s3_.send({.method = "POST",
                                                  .key = key,
                                                  .query = {{"uploads", ""}},
                                                  .headers = attributes_of(data)}));
    const std::optional<std::string> id = parse_upload_id(begun.http.body);
    if (begun.error.has_value() || !id.has_value()) {
      return s3_.failure(key, begun);
    }
    base::Status status = upload_parts(key, *id, data, mode);
    // Parts are invisible but billed. If they cannot be removed, a lifecycle rule must do it.
    if (!status.has_value() && status.error().code != base::ErrorCode::deadline_exceeded) {
      static_cast<void>(s3_.send({.method = "DELETE", .key = key, .query = {{"uploadId", *id}}}));
    }
    return status;
  }

  base::Status upload_parts(const std::string& key, const std::string& id, base::ByteView data,
                            port::PutMode mode) {
    const std::size_t part_bytes = s3_.settings().part_bytes;
    std::vector<std::string> etags;
    for (std::size_t at = 0; at < data.size(); at += part_bytes) {
      const Query part{{"partNumber", std::to_string(etags.size() + 1)}, {"uploadId", id}};
      OSTRAKA_ASSIGN(
          const S3Reply reply,
          s3_.send(
              {.method = "PUT", .key = key, .query = part, .body = data.substr(at, part_bytes)}));
      if (reply.error.has_value() || etags.emplace_back(reply.http.header("etag")).empty()) {
        return s3_.failure(key, reply);
      }
    }
    const std::string parts = format_parts(etags);
    HttpHeaders headers = condition_of(mode);
    headers["content-type"] = "application/xml";
    OSTRAKA_ASSIGN(const S3Reply reply, s3_.send({.method = "POST",
                                                  .key = key,
                                                  .query = {{"uploadId", id}},
                                                  .headers = headers,
                                                  .body = parts}));
    return reply.error.has_value() ? refused_put(key, data, reply) : base::Status();
  }

  // If a reply was lost, the repeated request is refused because of the first one's effect, and
  // the put has succeeded. Any request may be such a repetition: libcurl and proxies resend without
  // notice.
  base::Status refused_put(const std::string& key, base::ByteView data, const S3Reply& reply) {
    const bool is_upload_gone =
        reply.error->code == "NoSuchUpload" || reply.error->code == kConditionalConflict;
    if (reply.http.status == 412 || is_upload_gone) {
      OSTRAKA_ASSIGN(const bool is_own, has_content(key, data));
      if (is_own) {
        return {};
      }
    }
    const base::Error error = s3_.failure(key, reply).error();
    return base::fail(is_upload_gone ? base::ErrorCode::conflict : error.code, error.context);
  }

  base::Result<bool> has_content(const std::string& key, base::ByteView data) {
    const std::size_t step = s3_.settings().part_bytes;
    for (std::size_t at = 0; at <= data.size(); at += step) {
      const base::Result<std::string> stored = get(key, at, step);
      if (!stored.has_value() && stored.error().code != base::ErrorCode::not_found) {
        return std::unexpected(stored.error());
      }
      if (stored != data.substr(at, step)) {
        return false;
      }
    }
    return true;
  }

  const S3Requester s3_;
};

}  // namespace

std::unique_ptr<port::ObjectStore> make_s3_store(S3Settings settings,
                                                 std::unique_ptr<HttpClient> http, Sleep sleep,
                                                 Clock now) {
  return std::make_unique<S3Store>(std::move(settings), std::move(http), std::move(sleep),
                                   std::move(now));
}

base::Result<std::unique_ptr<port::ObjectStore>> open_s3_store(std::string_view url, StoreUse use) {
  const S3Environment environment =
      process_environment(base::Duration::seconds(use == StoreUse::tables ? 10 : 60));
  OSTRAKA_ASSIGN(S3Settings settings, resolve_s3_settings(url, environment, use));
  OSTRAKA_ASSIGN(std::unique_ptr<HttpClient> http, make_curl_client(settings.ca_bundle, use));
  if (use == StoreUse::tables) {
    settings.attempts = std::min(settings.attempts, 3);
  }
  const auto sleep = [](base::Duration pause) {
    std::this_thread::sleep_for(std::chrono::milliseconds(pause.as_milliseconds()));
  };
  return make_s3_store(std::move(settings), std::move(http), sleep, environment.now);
}

}  // namespace ostraka::object_store
